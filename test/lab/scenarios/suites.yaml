# What the lab scenarios cover. test/README.md explains the fields.
# After a change, run `make test-status`.

- integration: Pools
  suites: [lab, lvm, lvm-thick, zfs, moves, zeroing, guest-disks, autoactivation]
  real: LVM, ZFS
  versions: [lab/linux, lab/lvm2, lab/zfsutils-linux, drbd8]
  leavesOut: Volatile disk caches; zeroing with DRBD peers

- integration: Two replicas
  suites: [drbd, replicated, faults, new-volumes, suspend, unsent-writes, pods, adopt]
  real: DRBD 8.4, LVM, ZFS, kubelet
  versions: [lab/linux, drbd8, lab/lvm2, lab/zfsutils-linux]
  leavesOut: Resync on fast links

- integration: Quorum, failover
  suites:
    [
      quorum,
      failover,
      failed-disks,
      generations,
      connection-gate,
      replica-safety,
      dual-primary,
      interrupted-moves,
      random-faults,
      tiebreaker-upgrade,
      transitions,
    ]
  real: DRBD 9
  versions: [lab/linux, drbd9]
  leavesOut: Failover with the default ping timeout; losing the writer during a move; migration between diskless nodes with quorum on

- integration: Lost etcd under running guests
  suites: [cluster-restore]
  real: DRBD 9, LVM, libvirt and OVN; systemd, sshd and etcd in containers
  versions: [lab/linux, drbd9, systemd-container]
  leavesOut: Coordinators on the nodes; copying the archives over SSH; traffic to the floating IP

- integration: Resync under a diskless writer
  suites: [diskless-resync]
  real: DRBD 9, LINBIT's drbd-utils
  versions: [drbd9, linbit/drbd-utils]
  leavesOut: Debian's drbd-utils; a third replica

- integration: Storage migration
  suites: [storage-migration]
  real: DRBD 9, LVM, ZFS, libvirt
  versions: [drbd9, lab/lvm2, lab/zfsutils-linux, machines/libvirt-daemon]
  leavesOut: Three replicas, node loss

- integration: Thin storage migration
  suites: [thin-migration]
  real: DRBD 9, LVM, ZFS, libvirt, AppArmor
  versions: [drbd9, lab/lvm2, lab/zfsutils-linux, machines/libvirt-daemon]
  leavesOut: DRBD peers, LUKS, a pool that fills up

- integration: Encryption
  suites: [luks-crashes, luks-pools, luks-replicated, wireguard]
  real: LUKS, Tang, WireGuard, DRBD 8.4
  simulated: TPM
  versions: [lab/linux, drbd8, lab/zfsutils-linux]
  leavesOut: DRBD 9, Talos, throughput

- integration: Volume backups
  suites: [backups, replicated-backups]
  real: restic, SeaweedFS, LVM, ZFS, DRBD 8.4
  versions: [seaweedfs, drbd8, lab/lvm2, lab/zfsutils-linux]
  leavesOut: DRBD 9; attached replicas on thick LVM or without reflinks

- integration: Disaster recovery
  suites: [disaster-recovery, firmware-restore]
  real: restic, libvirt, OVMF, swtpm
  versions: [restic, libvirt-daemon]
  leavesOut: Several nodes

- integration: VMs on DRBD
  suites: [machines, debian, kvm, replicated-vm-snapshots, import-replicated]
  real: libvirt, AppArmor, nested KVM, DRBD 8.4
  versions: [machines/libvirt-daemon, machines/qemu-system-x86, drbd8, lab/zfsutils-linux]
  leavesOut: Linux guests on KVM; migration from Debian 12 to 13

- integration: Guests
  suites: [cloud-guest, cloud-migration, vm-snapshots, vm-repair, import-libvirt, web-console]
  real: libvirt, cloud-init, UEFI
  simulated: DRBD
  versions: [libvirt-daemon, qemu-system-x86]
  leavesOut: Windows, Secure Boot; rescue with UEFI or cloud-init

- integration: Guest agent installation
  suites: [guest-agent]
  real: cloud-init, APT and systemd in a Debian 13 container
  versions: [systemd-container]
  leavesOut: The official images, DNF, the virtio channel

- integration: Routed IPv6 in guests
  suites: [routed-ipv6]
  real: OVN; cloud-init, netplan and systemd-networkd in a Debian 13 container
  versions: [systemd-container, ovn-central]
  leavesOut: The official images, NetworkManager, Windows

- integration: Node networks
  suites: [bridges, trial, networks]
  real: Open vSwitch, OVN, kernel datapath
  versions: [lab/linux, lab/openvswitch-switch]
  leavesOut: Physical switches

- integration: DNS, SSH
  suites: [private-dns, vm-ssh]
  real: OVN, OpenSSH
  simulated: guests
  versions: [ovn-central]
  leavesOut: Kernel datapath

- integration: Power fencing
  suites: [fencing, redfish]
  real: Fence agents
  simulated: BMCs
  versions: [fence-agents]
  leavesOut: Physical BMCs

- integration: Three-server setup
  suites: [cluster-init, cluster-reinstall]
  real: Debian 13 with `sudo` and default timeouts, etcd, DRBD 9 with LINBIT's tools and units, LVM, OVN, WireGuard
  simulated: guest image
  versions: [drbd9, linbit/drbd-utils, fresh/systemd]
  leavesOut: KVM and Debian's kernel, if the nodes run User Mode Linux

- integration: DRBD 9 through DKMS
  suites: [dkms]
  real: Debian 13, APT, DKMS, Coccinelle; Debian's kernel loads the result
  simulated: package server; `uname` and `modprobe` during the setup
  versions: [linbit/drbd-dkms, linbit/drbd-utils]
  leavesOut: LINBIT's own server and signing key, `--drbd-spaas`, Secure Boot, a kernel upgrade

# Also left out: cluster reset with --force or --wipe, and a shutdown with replicated volumes.
- integration: Setup, upgrades
  suites: [setup-steps, setup-first-vm, control-plane, restore, upgrade]
  real: systemd, sshd and etcd in containers
  versions: [systemd-container]
  leavesOut: Kernel modules, IPv6, `sudo`, default election timeouts

- integration: Kubernetes installation
  suites: [platform]
  real: kubeadm, containerd, etcd, kube-router, Flux, MetalLB and CloudNativePG in containers
  simulated: the VMs' routers
  versions: [systemd-container]
  leavesOut: Upstream downloads and images, DRBD, cgroup v2, AppArmor, reboots, power cuts, Cilium

- integration: Kubernetes upgrade
  suites: [platform-upgrade]
  real: Keelson 0.5.0, kubeadm and Kubernetes 1.34 to 1.36, containerd, etcd, kube-router and PostgreSQL in a container
  versions: [systemd-container]
  leavesOut: Several servers, the bundle, upstream downloads and images, DRBD, cgroup v2

- integration: Failover of pods and VMs
  suites: [platform-power-cut]
  real: DRBD 9, kubelet, PostgreSQL, libvirt
  versions: [lab/linux, drbd9]
  leavesOut: Control planes on the nodes, CloudNativePG, the pod network, default timeouts

- integration: KubeVirt on DRBD
  suites: [kubevirt]
  real: DRBD 9, kubelet, KubeVirt 1.8.4, restic, OpenSSH
  simulated: cloud-init, the catalog's image
  versions: [lab/linux, drbd9]
  leavesOut: Keelson networks, live migration, CDI

- integration: Watchdog service
  suites: [watchdog]
  real: systemd in a container
  simulated: the agent, DRBD, QEMU
  versions: [systemd-container]
  leavesOut: Suspended I/O

- integration: Enrollment, reboots
  suites: [enroll, reboot]
  real: systemd, sshd
  simulated: server hardware
  versions: [lab/linux, server/systemd]
  leavesOut: A changed kernel

- integration: Talos
  suites: [talos-etcd, talos-pods, talos-reboots]
  real: etcd, Kubernetes' scheduler
  simulated: Talos, nodes
  versions: [etcd-server]
  leavesOut: Real Talos nodes

- integration: Clients
  suites: [api-tools, console-apps, console-backups]
  real: Ansible, openapi-python-client, Chromium
  simulated: nodes
  versions: [node]
  leavesOut: Other generators
