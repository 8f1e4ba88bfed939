/** The commands that advance and cancel operations. */

import type { ObservedState } from '@keelson/shared/model'
import { subjectName } from '@keelson/shared/model'
import { advanceOperation, cancelOperation } from '../../../operations/index.ts'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { requireFound } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { stopAtReserve } from '../../storage/pool/reserve.ts'
import { consistencyGroupOperation } from '../../storage/snapshot/consistency-group.ts'
import { NODE_LOSS_POLICY } from '../../storage/volume/heal.ts'

/** Takes the next step of an operation. Writes nothing if no step is due. */
export function decideAdvanceOperation(
  state: StateView,
  { name, stamp }: CommandOf<'AdvanceOperation'>,
): Decision {
  const draft = createDraft(state, stamp)
  const operation = state.operations.get(name)
  if (operation?.phase === 'Running' && !stopAtReserve(draft, operation)) {
    advanceOperation(draft, operation, NODE_LOSS_POLICY)
  }

  return draft.decision({ name })
}

/** Cancels a running operation and undoes it. Refused if it is too late for that. */
export function decideCancelOperation(
  state: StateView,
  { name, stamp }: CommandOf<'CancelOperation'>,
): Decision {
  const operation = requireFound(state.operations.get(name), 'operation', name)
  if (operation.phase !== 'Running') {
    refusePrecondition(`operation "${name}" has ended: ${operation.phase}`)
  }

  const draft = createDraft(state, stamp)
  cancelOperation(draft, operation)
  return draft.decision({ name })
}

/** The names of the running operations, the oldest first. */
export function runningOperationNames(state: StateView): string[] {
  return state
    .runningOperations()
    .map(({ meta }) => meta.name)
    .sort()
}

/**
 * The names of the operations that may be able to advance after a node's report, because they work
 * on a snapshot or replica that the report mentions.
 */
export function operationsDueAfterReport(
  state: StateView,
  observed: ObservedState,
): readonly string[] {
  // A lookup that finds no operation adds undefined, which is dropped at the end.
  const names = new Set<string | undefined>()

  // Group snapshots wait for nodes to suspend I/O (`holds`) and to take the snapshots.
  for (const { uid } of [...(observed.holds ?? []), ...observed.snapshots]) {
    names.add(consistencyGroupOperation(state, uid))
  }

  for (const { volumeUid } of observed.replicas) {
    const subject = `volume/${state.nodeIndex.volumeByUid(volumeUid)}`

    // A storage migration copies into a temporary volume, but is recorded on the original volume.
    const temporaryFor = state.volumes.get(subjectName({ subject }))?.status.temporaryFor
    if (temporaryFor) names.add(state.volumes.get(temporaryFor)?.status.migration?.operation)

    for (const kind of ['VolumeClone', 'VolumeRollback'] as const) {
      names.add(state.runningOperation(kind, subject)?.meta.name)
    }
  }

  return [...names].flatMap((name) => name ?? [])
}
