/** The kernel modules that the inventory checks on every node. */

/** Modules whose presence and version determine a node's capabilities. */
export const INVENTORY_KERNEL_MODULES = [
  'dm_thin_pool',
  'drbd',
  'drbd_transport_tcp',
  'kvm',
  'kvm_amd',
  'kvm_intel',
  'loop',
  'nbd',
  'openvswitch',
  'vfio_pci',
  'zfs',
] as const
