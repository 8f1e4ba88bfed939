/**
 * Describes a backed-up VM or volume, so that an empty cluster can recreate it. This is stored as
 * the manifest's `record`, so fields can only be added, as optional ones.
 */
import type { VirtualMachine, Volume, VolumeSpec } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import type { BackupRecord } from '../backup-job/records.ts'
import { type SavedObject, type SavedVm, saveVm, toSavedObject } from './networks/index.ts'

/** The source of a backup. */
export type BackupSource = {
  readonly uid: string
  readonly tenant: string
  /** In the order of the backup's disks. */
  readonly volumes: readonly SavedObject<VolumeSpec>[]
  readonly vm?: SavedVm
}

/** The source of a backup. An imported one was checked by `importBackup`. */
export function sourceOf({ source }: Pick<BackupRecord, 'source'>): BackupSource {
  return source as BackupSource
}

/** Describes one volume, or a VM with the volumes of its disks. */
export function describeSource(
  state: StateView,
  volumes: readonly Volume[],
  vm: VirtualMachine | undefined,
): BackupSource {
  const { tenant = '', uid } = (vm ?? volumes[0]!).meta
  return { uid, tenant, volumes: volumes.map(toSavedObject), ...(vm && { vm: saveVm(state, vm) }) }
}
