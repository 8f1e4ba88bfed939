# Recorded from Talos v1.11.6 by real-api.test.ts.
- metadata:
    namespace: runtime
    type: Disks.block.talos.dev
    id: vda
  spec:
    dev_path: /dev/vda
    size: 12884901888
    pretty_size: 13 GB
    io_size: 512
    sector_size: 512
    readonly: false
    cdrom: false
    modalias: virtio:d00000002v00001AF4
    bus_path: /pci0000:00/0000:00:04.0/virtio2
    sub_system: /sys/class/block
    transport: virtio
    rotational: true
    symlinks:
      - /dev/disk/by-diskseq/1
      - /dev/disk/by-path/pci-0000:00:04.0
      - /dev/disk/by-path/virtio-pci-0000:00:04.0
- metadata:
    namespace: runtime
    type: Disks.block.talos.dev
    id: vdb
  spec:
    dev_path: /dev/vdb
    size: 1073741824
    pretty_size: 1.1 GB
    io_size: 512
    sector_size: 512
    readonly: false
    cdrom: false
    modalias: virtio:d00000002v00001AF4
    bus_path: /pci0000:00/0000:00:05.0/virtio3
    sub_system: /sys/class/block
    transport: virtio
    rotational: true
    symlinks:
      - /dev/disk/by-diskseq/2
      - /dev/disk/by-path/pci-0000:00:05.0
      - /dev/disk/by-path/virtio-pci-0000:00:05.0
- metadata:
    namespace: runtime
    type: DiscoveredVolumes.block.talos.dev
    id: vda
  spec:
    dev_path: /dev/vda
    type: disk
    device_path: /sys/devices/pci0000:00/0000:00:04.0/virtio2/block/vda
    size: 12884901888
    pretty_size: 13 GB
    sector_size: 512
    io_size: 512
    name: gpt
    uuid: 9878ccf2-6e1e-4044-b237-d8554be305a9
    block_size: 512
    probed_size: 12883836416
- metadata:
    namespace: runtime
    type: DiscoveredVolumes.block.talos.dev
    id: vda1
  spec:
    dev_path: /dev/vda1
    type: partition
    device_path: /sys/devices/pci0000:00/0000:00:04.0/virtio2/block/vda/vda1
    parent: vda
    parent_dev_path: /dev/vda
    size: 335544320
    pretty_size: 336 MB
    sector_size: 512
    io_size: 512
    name: xfs
    uuid: c3f40da9-83f3-4a0e-a333-05b125e4721f
    block_size: 512
    filesystem_block_size: 4096
    probed_size: 268435456
    partition_uuid: 2a2bc446-2734-a349-a6c0-58252deeced7
    partition_type: 0fc63daf-8483-4772-8e79-3d69d8477de4
    partition_label: BOOT
    partition_index: 1
- metadata:
    namespace: runtime
    type: DiscoveredVolumes.block.talos.dev
    id: vda2
  spec:
    dev_path: /dev/vda2
    type: partition
    device_path: /sys/devices/pci0000:00/0000:00:04.0/virtio2/block/vda/vda2
    parent: vda
    parent_dev_path: /dev/vda
    size: 1048576
    pretty_size: 1.0 MB
    sector_size: 512
    io_size: 512
    name: talosmeta
    probed_size: 524288
    partition_uuid: e986b259-d64d-fd47-88e2-76da1ccc5699
    partition_type: 0fc63daf-8483-4772-8e79-3d69d8477de4
    partition_label: META
    partition_index: 2
- metadata:
    namespace: runtime
    type: DiscoveredVolumes.block.talos.dev
    id: vda3
  spec:
    dev_path: /dev/vda3
    type: partition
    device_path: /sys/devices/pci0000:00/0000:00:04.0/virtio2/block/vda/vda3
    parent: vda
    parent_dev_path: /dev/vda
    size: 104857600
    pretty_size: 105 MB
    sector_size: 512
    io_size: 512
    name: xfs
    uuid: e6f5d4c0-7cf4-4907-b1ee-20e46aeeaa2f
    label: STATE
    block_size: 512
    filesystem_block_size: 4096
    probed_size: 99254272
    partition_uuid: e3b1364b-1cdf-4d29-9bdc-dae642f5ad4d
    partition_type: 0fc63daf-8483-4772-8e79-3d69d8477de4
    partition_label: STATE
    partition_index: 3
- metadata:
    namespace: runtime
    type: DiscoveredVolumes.block.talos.dev
    id: vda4
  spec:
    dev_path: /dev/vda4
    type: partition
    device_path: /sys/devices/pci0000:00/0000:00:04.0/virtio2/block/vda/vda4
    parent: vda
    parent_dev_path: /dev/vda
    size: 12441354240
    pretty_size: 12 GB
    sector_size: 512
    io_size: 512
    name: xfs
    uuid: 6b0c72d0-127b-431a-a1bd-7305f9e81abd
    label: EPHEMERAL
    block_size: 512
    filesystem_block_size: 4096
    probed_size: 12374245376
    partition_uuid: 1f77d898-b2cb-4048-9cb8-c25e5f6cf1e5
    partition_type: 0fc63daf-8483-4772-8e79-3d69d8477de4
    partition_label: EPHEMERAL
    partition_index: 4
- metadata:
    namespace: runtime
    type: DiscoveredVolumes.block.talos.dev
    id: vdb
  spec:
    dev_path: /dev/vdb
    type: disk
    device_path: /sys/devices/pci0000:00/0000:00:05.0/virtio3/block/vdb
    size: 1073741824
    pretty_size: 1.1 GB
    sector_size: 512
    io_size: 512
    name: ""
- metadata:
    namespace: runtime
    type: SystemDisks.block.talos.dev
    id: system-disk
  spec:
    diskID: vda
    devPath: /dev/vda
- metadata:
    namespace: hardware
    type: SystemInformations.hardware.talos.dev
    id: systeminformation
  spec:
    manufacturer: QEMU
    productName: Standard PC (i440FX + PIIX, 1996)
    version: pc-i440fx-7.2
    uuid: 00000000-0000-0000-0000-000000000000
    wakeUpType: Power Switch
- metadata:
    namespace: hardware
    type: Processors.hardware.talos.dev
    id: CPU-0
  spec:
    socket: CPU 0
    manufacturer: QEMU
    productName: pc-i440fx-7.2
    maxSpeedMhz: 2000
    bootSpeedMhz: 2000
    status: 65
    coreCount: 1
    coreEnabled: 1
    threadCount: 1
- metadata:
    namespace: hardware
    type: MemoryModules.hardware.talos.dev
    id: DIMM-0
  spec:
    sizeMiB: 2560
    deviceLocator: DIMM 0
    manufacturer: QEMU
- metadata:
    namespace: hardware
    type: PCIDevices.hardware.talos.dev
    id: 0000:00:00.0
  spec:
    class: Bridge
    subclass: Host bridge
    vendor: Intel Corporation
    product: 440FX - 82441FX PMC [Natoma]
    class_id: "0x06"
    subclass_id: "0x00"
    vendor_id: "0x8086"
    product_id: "0x1237"
- metadata:
    namespace: hardware
    type: PCIDevices.hardware.talos.dev
    id: 0000:00:01.0
  spec:
    class: Bridge
    subclass: ISA bridge
    vendor: Intel Corporation
    product: 82371SB PIIX3 ISA [Natoma/Triton II]
    class_id: "0x06"
    subclass_id: "0x01"
    vendor_id: "0x8086"
    product_id: "0x7000"
- metadata:
    namespace: hardware
    type: PCIDevices.hardware.talos.dev
    id: 0000:00:01.1
  spec:
    class: Mass storage controller
    subclass: IDE interface
    vendor: Intel Corporation
    product: 82371SB PIIX3 IDE [Natoma/Triton II]
    class_id: "0x01"
    subclass_id: "0x01"
    vendor_id: "0x8086"
    product_id: "0x7010"
- metadata:
    namespace: hardware
    type: PCIDevices.hardware.talos.dev
    id: 0000:00:01.3
  spec:
    class: Bridge
    subclass: Bridge
    vendor: Intel Corporation
    product: 82371AB/EB/MB PIIX4 ACPI
    class_id: "0x06"
    subclass_id: "0x80"
    vendor_id: "0x8086"
    product_id: "0x7113"
- metadata:
    namespace: hardware
    type: PCIDevices.hardware.talos.dev
    id: 0000:00:02.0
  spec:
    class: Network controller
    subclass: Ethernet controller
    vendor: Red Hat, Inc.
    product: Virtio network device
    class_id: "0x02"
    subclass_id: "0x00"
    vendor_id: "0x1af4"
    product_id: "0x1000"
    driver: virtio-pci
- metadata:
    namespace: hardware
    type: PCIDevices.hardware.talos.dev
    id: 0000:00:03.0
  spec:
    class: Unclassified device
    vendor: Red Hat, Inc.
    product: Virtio RNG
    class_id: "0x00"
    subclass_id: "0xff"
    vendor_id: "0x1af4"
    product_id: "0x1005"
    driver: virtio-pci
- metadata:
    namespace: hardware
    type: PCIDevices.hardware.talos.dev
    id: 0000:00:04.0
  spec:
    class: Mass storage controller
    subclass: SCSI storage controller
    vendor: Red Hat, Inc.
    product: Virtio block device
    class_id: "0x01"
    subclass_id: "0x00"
    vendor_id: "0x1af4"
    product_id: "0x1001"
    driver: virtio-pci
- metadata:
    namespace: hardware
    type: PCIDevices.hardware.talos.dev
    id: 0000:00:05.0
  spec:
    class: Mass storage controller
    subclass: SCSI storage controller
    vendor: Red Hat, Inc.
    product: Virtio block device
    class_id: "0x01"
    subclass_id: "0x00"
    vendor_id: "0x1af4"
    product_id: "0x1001"
    driver: virtio-pci
- metadata:
    namespace: network
    type: HostnameStatuses.net.talos.dev
    id: hostname
  spec:
    hostname: guest
    domainname: ""
- metadata:
    namespace: network
    type: LinkStatuses.net.talos.dev
    id: eth0
  spec:
    index: 2
    type: ether
    linkIndex: 0
    flags: UP,BROADCAST,RUNNING,MULTICAST,LOWER_UP
    hardwareAddr: 52:54:00:12:34:56
    permanentAddr: 52:54:00:12:34:56
    broadcastAddr: ff:ff:ff:ff:ff:ff
    mtu: 1500
    queueDisc: fq_codel
    operationalState: up
    kind: ""
    slaveKind: ""
    busPath: 0000:00:02.0
    driver: virtio_net
    driverVersion: 1.0.0
    productID: "0x1000"
    vendorID: "0x1af4"
    product: Virtio network device
    vendor: Red Hat, Inc.
    linkState: true
    speedMbit: 4294967295
    port: Other
    duplex: Unknown
- metadata:
    namespace: network
    type: LinkStatuses.net.talos.dev
    id: lo
  spec:
    index: 1
    type: loopback
    linkIndex: 0
    flags: UP,LOOPBACK,RUNNING,LOWER_UP
    hardwareAddr: 00:00:00:00:00:00
    permanentAddr: ""
    broadcastAddr: 00:00:00:00:00:00
    mtu: 65536
    queueDisc: noqueue
    operationalState: unknown
    kind: ""
    slaveKind: ""
    linkState: true
    port: Other
    duplex: Unknown
- metadata:
    namespace: runtime
    type: Versions.runtime.talos.dev
    id: version
  spec:
    version: v1.11.6
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: br_netfilter
  spec:
    size: 36864
    referenceCount: 0
    state: Live
    address: "0xffffffffc0586000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: bridge
  spec:
    size: 372736
    referenceCount: 1
    dependencies:
      - br_netfilter
    state: Live
    address: "0xffffffffc0527000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: configfs
  spec:
    size: 69632
    referenceCount: 0
    state: Live
    address: "0xffffffffc0505000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: crc32c_intel
  spec:
    size: 16384
    referenceCount: 1
    state: Live
    address: "0xffffffffc0243000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: dm_bio_prison
  spec:
    size: 28672
    referenceCount: 1
    dependencies:
      - dm_thin_pool
    state: Live
    address: "0xffffffffc062f000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: dm_bufio
  spec:
    size: 57344
    referenceCount: 1
    dependencies:
      - dm_persistent_data
    state: Live
    address: "0xffffffffc0639000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: dm_mod
  spec:
    size: 212992
    referenceCount: 2
    dependencies:
      - dm_thin_pool
      - dm_bufio
    state: Live
    address: "0xffffffffc05f7000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: dm_persistent_data
  spec:
    size: 131072
    referenceCount: 1
    dependencies:
      - dm_thin_pool
    state: Live
    address: "0xffffffffc064b000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: dm_thin_pool
  spec:
    size: 98304
    referenceCount: 0
    state: Live
    address: "0xffffffffc066e000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: failover
  spec:
    size: 12288
    referenceCount: 1
    dependencies:
      - net_failover
    state: Live
    address: "0xffffffffc020d000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: libcrc32c
  spec:
    size: 12288
    referenceCount: 6
    dependencies:
      - openvswitch
      - nf_nat
      - nf_conntrack
      - dm_persistent_data
      - nf_tables
      - xfs
    state: Live
    address: "0xffffffffc024a000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: llc
  spec:
    size: 16384
    referenceCount: 2
    dependencies:
      - bridge
      - stp
    state: Live
    address: "0xffffffffc051a000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: net_failover
  spec:
    size: 24576
    referenceCount: 1
    dependencies:
      - virtio_net
    state: Live
    address: "0xffffffffc0213000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: nf_conncount
  spec:
    size: 24576
    referenceCount: 1
    dependencies:
      - openvswitch
    state: Live
    address: "0xffffffffc06e9000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: nf_conntrack
  spec:
    size: 204800
    referenceCount: 3
    dependencies:
      - openvswitch
      - nf_conncount
      - nf_nat
    state: Live
    address: "0xffffffffc069f000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: nf_defrag_ipv4
  spec:
    size: 12288
    referenceCount: 1
    dependencies:
      - nf_conntrack
    state: Live
    address: "0xffffffffc0689000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: nf_defrag_ipv6
  spec:
    size: 24576
    referenceCount: 1
    dependencies:
      - nf_conntrack
    state: Live
    address: "0xffffffffc0697000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: nf_nat
  spec:
    size: 65536
    referenceCount: 1
    dependencies:
      - openvswitch
    state: Live
    address: "0xffffffffc06d5000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: nf_tables
  spec:
    size: 360448
    referenceCount: 0
    state: Live
    address: "0xffffffffc059b000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: nfnetlink
  spec:
    size: 20480
    referenceCount: 1
    dependencies:
      - nf_tables
    state: Live
    address: "0xffffffffc0593000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: nsh
  spec:
    size: 12288
    referenceCount: 1
    dependencies:
      - openvswitch
    state: Live
    address: "0xffffffffc0691000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: openvswitch
  spec:
    size: 217088
    referenceCount: 0
    state: Live
    address: "0xffffffffc06fb000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: overlay
  spec:
    size: 212992
    referenceCount: 7
    state: Live
    address: "0xffffffffc04cd000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: psample
  spec:
    size: 16384
    referenceCount: 1
    dependencies:
      - openvswitch
    state: Live
    address: "0xffffffffc06f1000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: stp
  spec:
    size: 12288
    referenceCount: 1
    dependencies:
      - bridge
    state: Live
    address: "0xffffffffc0521000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: virtio_blk
  spec:
    size: 32768
    referenceCount: 1
    state: Live
    address: "0xffffffffc0201000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: virtio_net
  spec:
    size: 118784
    referenceCount: 0
    state: Live
    address: "0xffffffffc021c000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: virtio_rng
  spec:
    size: 12288
    referenceCount: 0
    state: Live
    address: "0xffffffffc023d000"
- metadata:
    namespace: runtime
    type: LoadedKernelModules.runtime.talos.dev
    id: xfs
  spec:
    size: 2592768
    referenceCount: 1
    state: Live
    address: "0xffffffffc0250000"
- metadata:
    namespace: runtime
    type: SecurityStates.talos.dev
    id: securitystate
  spec:
    secureBoot: false
- metadata:
    namespace: runtime
    type: ExtensionStatuses.runtime.talos.dev
    id: "0"
  spec:
    image: 0.sqsh
    metadata:
      name: schematic
      version: 376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba
      author: Image Factory
      description: The schematic without extensions.
      compatibility:
        talos:
          version: ">= 1.0.0"
- metadata:
    namespace: runtime
    type: MachineStatuses.runtime.talos.dev
    id: machine
  spec:
    stage: running
    status:
      ready: true
      unmetConditions: []
- metadata:
    namespace: runtime
    type: Services.v1alpha1.talos.dev
    id: apid
  spec:
    running: true
    healthy: true
    unknown: false
- metadata:
    namespace: runtime
    type: Services.v1alpha1.talos.dev
    id: containerd
  spec:
    running: true
    healthy: true
    unknown: false
- metadata:
    namespace: runtime
    type: Services.v1alpha1.talos.dev
    id: cri
  spec:
    running: true
    healthy: true
    unknown: false
- metadata:
    namespace: runtime
    type: Services.v1alpha1.talos.dev
    id: etcd
  spec:
    running: true
    healthy: true
    unknown: false
- metadata:
    namespace: runtime
    type: Services.v1alpha1.talos.dev
    id: kubelet
  spec:
    running: true
    healthy: true
    unknown: false
- metadata:
    namespace: runtime
    type: Services.v1alpha1.talos.dev
    id: machined
  spec:
    running: true
    healthy: true
    unknown: false
- metadata:
    namespace: runtime
    type: Services.v1alpha1.talos.dev
    id: syslogd
  spec:
    running: true
    healthy: true
    unknown: false
- metadata:
    namespace: runtime
    type: Services.v1alpha1.talos.dev
    id: trustd
  spec:
    running: true
    healthy: true
    unknown: false
- metadata:
    namespace: runtime
    type: Services.v1alpha1.talos.dev
    id: udevd
  spec:
    running: true
    healthy: true
    unknown: false
- metadata:
    namespace: runtime
    type: TimeStatuses.v1alpha1.talos.dev
    id: node
  spec:
    synced: true
    epoch: 0
    syncDisabled: true
