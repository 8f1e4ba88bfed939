/** ZFS and ZFS_THIN pools: volumes are ZFS volumes below a dataset of ours. */
export { createZfsStorage } from './zfs-storage.ts'
