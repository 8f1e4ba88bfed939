/** Saves the networking of a VM in its backup, and recreates it in a restore. */
export { type RestoreContext, restoreNetworks, restoreRouting } from './restore.ts'
export { type Saved, type SavedVm, save, saveVm } from './save.ts'
