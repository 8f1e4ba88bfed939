# What the parts of both tiers and the long runs cover. test/README.md explains the fields.
# After a change, run `make test-status`.

# Proxmox's configurations, qm and storage library follow the source of qemu-server 9.2. Automatic
# rebalancing, reserved floating IPs, traffic counters, tenant suspension and CA rotation run with
# simulated nodes. Notifications are not sent through a proxy or without TLS. Volume exports are
# compared only on file pools.
- integration: API, CLI, file pools
  suites: [checks, units, programs]
  real: etcd, restic, loop devices
  simulated: DRBD, VMs, Proxmox, hardware tools, image publishers
  versions: [node, etcd-server, restic]
  leavesOut: SMTPS; audit entries and idempotency keys after `kill -9`

- integration: Web console
  suites: [browser, console]
  real: Chromium
  simulated: nodes
  versions: [chromium]
  leavesOut: Other browsers

# QEMU reports multiqueue and the VM generation ID, but no guest uses them. IOMMU groups and guests
# above 960 GiB are tested only in placement and in the generated XML.
- integration: VMs, live migration
  suites: [guests]
  real: libvirt, QEMU
  simulated: DRBD
  versions: [libvirt-daemon, qemu-system-x86]
  leavesOut: Windows, PCI passthrough, huge pages, multiple NUMA nodes, real vSphere and its exports

- integration: Networks
  suites: ["lab: private-dns", switches]
  real: Open vSwitch, OVN, BIRD, FRR
  versions: [openvswitch-switch, ovn-central]
  leavesOut: Kernel datapath

- integration: Pools
  suites: ["lab: lvm"]
  real: LVM
  versions: [lab/linux, lab/lvm2]
  leavesOut: Crashes, full pools

- integration: Replication
  suites: ["lab: drbd", "lab: replicated"]
  real: DRBD 8.4, ZFS
  versions: [lab/linux, drbd8, lab/zfsutils-linux]
  leavesOut: Resync on fast links

- integration: Backups
  suites: [backups to S3]
  real: restic, SeaweedFS
  versions: [restic, seaweedfs]
  leavesOut: NFS, HTTPS, other S3 servers, Btrfs

- integration: Notifications
  suites: [ntfy]
  real: ntfy
  leavesOut: Slack, Discord, Teams, PagerDuty

- integration: Power fencing
  suites: [fencing]
  real: Fence agents
  simulated: BMCs
  versions: [fence-agents]
  leavesOut: Physical BMCs

- integration: CSI, Kubernetes layer
  suites: [kubernetes, real pods, long/csi-chaos]
  real: Kubernetes, CSI sidecars
  simulated: KubeVirt
  versions: [kubernetes]
  leavesOut: Real pods on several nodes

- integration: Talos
  suites: [talos]
  real: talosctl, one machined
  simulated: further nodes
  versions: [talosctl]
  leavesOut: Talos' kernel, extensions, installer and Kubernetes

- integration: Provider, examples
  suites: [Go checks, opentofu, examples]
  real: OpenTofu 1.11, Go, Python
  simulated: nodes
  leavesOut: Terraform

- integration: Packages
  suites: [packages]
  real: apt, npm, systemd
  versions: [server/systemd]
  leavesOut: Ubuntu, Vagrant

- integration: Control plane faults
  suites: [torture, chaos, etcd network faults, long/torture, long/chaos]
  real: Coordinators, etcd
  versions: [etcd-server]
  leavesOut: Real DRBD

- integration: Node loss
  suites:
    [
      simulation,
      overlapping-faults,
      storage-faults,
      failure-forecast,
      long/simulation-1,
      long/simulation-2,
      long/simulation-3,
      long/simulation-4,
      long/simulation-5,
      long/simulation-6,
      long/new-seeds,
      long/storage-simulation,
      long/recovery-simulation,
      long/no-log-simulation,
      long/mutants,
      long/status-simulation,
      long/operation-matrix,
    ]
  real: Keelson's logic
  simulated: DRBD, disks, network, time
  versions: [node]
  leavesOut: Kernel behavior outside the recordings

- integration: Operations in pairs
  suites: [long/operation-pairs]
  real: Coordinator
  simulated: agents, time
  versions: [node]
  leavesOut: Node failures, KubeVirt
