/**
 * Records a node's observed state. A report is never a command: unknown items are ignored (the
 * agent lists them as orphans), failures are recorded, and a record is removed only after a
 * requested deletion is confirmed. A newly created item becomes `provisioned` in the node's desired
 * state, so that an agent starting without a coordinator never recreates lost data. The coordinator
 * sets that mark because, with one writer, a generation always has the same content. It costs one
 * small write in the same transaction, and one more batched update.
 */
import type { ObservedState } from '@keelson/shared/model'
import { createDraft, type StateView } from '../../state/index.ts'
import { recordItems } from '../assignments/index.ts'
import { revokeOffConfirmations } from '../cluster/node/confirm-off.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { recordDiskTask } from '../storage/disk/task.ts'
import { recordPool } from '../storage/pool/report.ts'
import { recordIoSuspension } from '../storage/snapshot/consistency-group.ts'
import { recordSnapshot } from '../storage/snapshot/report.ts'
import { recordReplica } from '../storage/volume/report.ts'

declare module '../common/command.ts' {
  interface Commands {
    readonly RecordObserved: { readonly node: string; readonly observed: ObservedState }
  }
}

/**
 * The most report items per transaction. A replica writes at most 19 records: itself, its event, a
 * split brain event, two finished operations with an event each, and the generations of 12 other
 * nodes (seven replicas, one move target and diskless clients). The reporting node's
 * generation is written once for all items. Each revoked off confirmation adds two records.
 */
export const MAX_REPORT_ITEMS = 6

/** Records the items of a report; unchanged items write nothing. */
export function decideRecordObserved(
  state: StateView,
  command: CommandOf<'RecordObserved'>,
): Decision {
  const { node, observed, stamp } = command
  const draft = createDraft(state, stamp)
  for (const item of observed.pools) recordPool(draft, node, item)

  for (const item of observed.replicas) {
    revokeOffConfirmations(draft, node, item)
    recordReplica(draft, node, item)
  }

  for (const item of observed.snapshots) recordSnapshot(draft, node, item)
  for (const item of observed.holds ?? []) recordIoSuspension(draft, node, item)
  for (const item of observed.diskTasks ?? []) recordDiskTask(draft, node, item)
  recordItems(draft, node, observed.items ?? [])
  return draft.decision({ name: node })
}
