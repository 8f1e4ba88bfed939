/**
 * Stops the operations that would destroy data in a state that may lack its last transactions. One
 * of those may have cancelled or failed the operation, and its user then counts on the data.
 */
import type { Operation, OperationKind } from '@keelson/shared/model'
import { tryFailOperation } from '../../../operations/index.ts'
import { createDraft, type Stamp, type StateView, type Write } from '../../../state/index.ts'

const DESTRUCTIVE: ReadonlySet<OperationKind> = new Set<OperationKind>([
  'DiskWipe',
  'TenantDelete',
  'VirtualMachineReinstall',
  'VirtualMachineRollback',
  'VolumeRollback',
])

const MESSAGE = 'the cluster state was recovered, and may lack the end of this operation; repeat it'

/** Yields one transaction at a time. Each must be applied to `state` before the next is taken. */
export function* unsureOperationWrites(
  state: StateView,
  stamp: Stamp,
): Generator<readonly Write[]> {
  for (const { meta } of state.runningOperations().filter((one) => destroysData(state, one))) {
    const draft = createDraft(state, stamp)

    // It may have ended with its parent. Nobody can have cancelled one that cannot be undone.
    const operation = state.operations.get(meta.name)!
    if (operation.phase === 'Running' && tryFailOperation(draft, operation, MESSAGE)) {
      yield draft.decision({}).writes
    }
  }
}

function destroysData(state: StateView, { kind, meta }: Operation): boolean {
  const restore = state.table('dataBackupRestore').get(meta.name)
  return DESTRUCTIVE.has(kind) || restore?.overwrites !== undefined
}
