/**
 * Stops the operations that would destroy data in a recovered state. No archive shows that it has
 * the leader's last transactions. One of those may have cancelled or failed the operation, and its
 * user then counts on the data.
 */
import type { Operation, OperationKind } from '@keelson/shared/model'
import { tryFailOperation } from '../../../operations/index.ts'
import { createDraft, type Stamp, type StateView, type Write } from '../../../state/index.ts'

/** Whether an operation discards content that exists nowhere else afterward. */
const DESTROYS_DATA: Readonly<Record<OperationKind, boolean | 'IfOverwriting'>> = {
  BackupBrowse: false,
  BackupCreate: false,
  BackupRestore: 'IfOverwriting',
  BackupVerify: false,
  DiskWipe: true,
  NodeDrain: false,
  PoolDrain: false,
  Rebalance: false,
  ReplicaAdd: false,
  SnapshotCreate: false,
  SnapshotRestore: false,
  TenantDelete: true,
  VirtualMachineClone: false,
  VirtualMachineImport: false,
  VirtualMachineMove: false,
  VirtualMachineReinstall: true,
  VirtualMachineRescue: false,
  VirtualMachineRollback: true,
  VolumeClone: false,
  VolumeExport: false,
  VolumeMigration: false,
  VolumeMove: false,
  VolumeResize: false,
  VolumeRollback: true,
  VolumeVerify: false,
}

const MESSAGE = 'the cluster state was recovered, and may lack the end of this operation; repeat it'

/** The running operations that a recovery fails, if they can still be undone. */
export function destructiveOperations(state: StateView): readonly Operation[] {
  return state.runningOperations().filter(({ kind, meta }) => {
    const rule = DESTROYS_DATA[kind]
    if (rule !== 'IfOverwriting') return rule
    return state.table('dataBackupRestore').get(meta.name)?.overwrites !== undefined
  })
}

/** Yields one transaction at a time. Each must be applied to `state` before the next is taken. */
export function* unsureOperationWrites(
  state: StateView,
  stamp: Stamp,
): Generator<readonly Write[]> {
  for (const { meta } of destructiveOperations(state)) {
    const draft = createDraft(state, stamp)

    // It may have ended with its parent. Nobody can have cancelled one that cannot be undone.
    const operation = state.operations.get(meta.name)!
    if (operation.phase === 'Running' && tryFailOperation(draft, operation, MESSAGE)) {
      yield draft.decision({}).writes
    }
  }
}
