/** Saves the networking of a VM in its backup, and recreates it in a restore. */
export { type RestoreContext, restoreNetworks, restoreRouting } from './restore.ts'
export { type SavedObject, type SavedVm, saveVm, toSavedObject, withoutNetworking } from './save.ts'
