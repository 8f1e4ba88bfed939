/**
 * Describes a backed-up VM, app or volume, so that an empty cluster can recreate it. This is
 * stored as the manifest's `record`, so fields can only be added, as optional ones.
 */
import type { VirtualMachine, VolumeSpec } from '@keelson/shared/model'
import type { ReplicaChoice, StateView, VolumeRecord } from '../../../state/index.ts'
import type { AppRecord } from '../../cluster/app/records.ts'
import { type RecordedOwner, recordOwner } from '../../cluster/tenant/deleted.ts'
import { protectionOf, type VolumeProtection } from '../../copies/index.ts'
import type { BackupRecord } from '../backup-job/records.ts'
import { type SavedObject, type SavedVm, saveVm, toSavedObject } from './networks/index.ts'

/** A volume in a backup. */
export interface SavedVolume extends SavedObject<VolumeSpec>, ReplicaChoice {
  /** Absent in the backups of earlier releases. */
  readonly protection?: VolumeProtection
}

/** An app in a backup. */
export interface SavedApp {
  readonly id: string
  readonly labels: Readonly<Record<string, string>>
  readonly definition: string
  /** It keeps data, and the backup has none of it. */
  readonly lacksData: boolean
}

export type BackupSource = Readonly<RecordedOwner> & {
  readonly uid: string
  /** In the order of the backup's disks. */
  readonly volumes: readonly SavedVolume[]
  readonly vm?: SavedVm
  readonly app?: SavedApp
}

/** The source of a backup. An imported one was checked by `importBackup`. */
export function sourceOf({ source }: Pick<BackupRecord, 'source'>): BackupSource {
  return source as BackupSource
}

/** Describes one volume, or a VM or app with its volumes. */
export function describeSource(
  state: StateView,
  volumes: readonly VolumeRecord[],
  vm: VirtualMachine | undefined,
  app?: AppRecord,
): BackupSource {
  const { tenant = '', uid } = (vm ?? app ?? volumes[0]!).meta
  return {
    uid,
    ...recordOwner(state, tenant),
    volumes: volumes.map((one) => ({
      ...toSavedObject(one),
      protection: protectionOf(state, one),
      ...(one.hasChosenReplicas && { hasChosenReplicas: true as const }),
    })),
    ...(vm && { vm: saveVm(state, vm) }),
    ...(app && { app: saveApp(app) }),
  }
}

function saveApp({ definition, isStateless, meta, savesData }: AppRecord): SavedApp {
  const lacksData = !savesData && !isStateless
  return { id: meta.name, labels: meta.labels, definition, lacksData }
}
