/** LVM and LVM_THIN pools: volumes are logical volumes of a group, or of a thin pool in one. */
export { createLvmStorage } from './lvm-storage.ts'
