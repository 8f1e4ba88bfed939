/** Saves the networking of a VM in its backup, and recreates it in a restore. */

export { withoutNetworking } from './index.ts'
export { type RestoreContext, restoreNetworks, restoreRouting } from './restore.ts'
export { type SavedObject, type SavedVm, saveVm, toSavedObject } from './save.ts'
