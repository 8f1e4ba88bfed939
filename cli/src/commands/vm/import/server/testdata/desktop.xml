<domain type='kvm'>
  <name>R&amp;D</name>
  <uuid>0b6e7f0c-31a5-4a53-8d5e-6f2c9b7a4e10</uuid>
  <memory unit='KiB'>4194304</memory>
  <currentMemory unit='KiB'>4194304</currentMemory>
  <vcpu placement='static' current='2'>8</vcpu>
  <os firmware='efi'>
    <type arch='x86_64' machine='pc-i440fx-7.2'>hvm</type>
  </os>
  <clock offset='localtime'/>
  <devices>
    <disk type='file' device='cdrom'>
      <target dev='hda' bus='ide'/>
      <readonly/>
    </disk>
    <disk type='volume' device='disk'>
      <driver name='qemu' type='qcow2'/>
      <source pool='default' volume='data.qcow2'/>
      <target dev='hdb' bus='ide'/>
      <shareable/>
    </disk>
    <disk type='file' device='disk'>
      <driver name='qemu' type='qcow2'/>
      <source file='/srv/top.qcow2'/>
      <backingStore type='block'>
        <format type='raw'/>
        <source dev='/dev/vg/base'/>
        <backingStore/>
      </backingStore>
      <target dev='vda' bus='virtio'/>
      <boot order='1'/>
    </disk>
    <disk type='network' device='disk'>
      <source protocol='rbd' name='pool/logs'/>
      <target dev='vdb' bus='virtio'/>
    </disk>
    <interface type='bridge'>
      <mac address='52:54:00:00:00:01'/>
      <source bridge='ovs0'/>
      <vlan>
        <tag id='20'/>
      </vlan>
      <model type='virtio-transitional'/>
    </interface>
    <interface type='network'>
      <mac address='52:54:00:00:00:02'/>
      <source network='lan'/>
      <model type='e1000e'/>
      <filterref filter='clean-traffic'/>
    </interface>
    <tpm model='tpm-crb'>
      <backend type='emulator' version='2.0'/>
    </tpm>
    <graphics type='spice' autoport='yes'/>
    <sound model='ich6'/>
  </devices>
</domain>
