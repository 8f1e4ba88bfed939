/**
 * Detects settings of existing resource types that an older coordinator would mishandle, and that
 * therefore need a newer schema version.
 */
import { isSnapshotRepair } from '@keelson/shared/model'
import type { RecordKind, RecordTypes } from './records.ts'

/** By kind, names what a record has that an older coordinator would mishandle, if anything. */
export type NewFeatures = {
  readonly [K in RecordKind]?: (record: RecordTypes[K]) => string | undefined
}

/** Features that need schema version 26. */
export const NEW_IN_SCHEMA_26: NewFeatures = {
  dataBackupJob: ({ spec }) =>
    spec.task.type === 'Relay' ? 'state backup to a directory' : undefined,
  network: ({ speakerAddresses }) => speakerAddresses && 'address of a BGP speaker',
  volume: ({ status }) => (isSnapshotRepair(status.move) ? 'repair of snapshot copies' : undefined),
}

/** Features that need schema version 27. Earlier coordinators would leave their replicas behind. */
export const NEW_IN_SCHEMA_27: NewFeatures = {
  virtualMachine: ({ diskMoves }) => diskMoves?.sources && 'migration that takes disks along',
  volume: ({ status: { migration, move } }) =>
    migration?.isStaged || move?.followsVm ? 'staging replica' : undefined,
}

/** Features that need schema version 32. */
export const NEW_IN_SCHEMA_32: NewFeatures = {
  dataBackupJob: ({ spec }) => (spec.task.type === 'Browse' ? 'open backup' : undefined),
  operation: ({ kind }) => (kind === 'BackupBrowse' ? 'open backup' : undefined),
}
