/**
 * What a host reports becomes state here. A report is a fact about the host, never an order: an
 * item nobody knows is ignored (the agent shows it as an orphan), an item that is not well is
 * recorded as such, and a record goes away only when its removal was asked for and is confirmed.
 *
 * What a host has made for the first time is marked `provisioned` in its document from then on, so
 * the report touches the host: its ledger must know by the time it starts with no coordinator in
 * sight, or it would replace lost data. The host could note it by itself; but as long as one side
 * alone writes documents, those of one generation are the same. The price is one small record in a
 * transaction that is written anyway, and one more document, gathered and held like any other.
 */
import type { ObservedState } from '@keelson/shared/model'
import { createDraft, type StateView } from '../state/index.ts'
import { recordItems } from './assignments/index.ts'
import type { CommandOf, Decision } from './common/command.ts'
import { recordDiskTask } from './disk/task.ts'
import { recordPool } from './pool/report.ts'
import { recordHold } from './snapshot/moment.ts'
import { recordSnapshot } from './snapshot/report.ts'
import { recordReplica } from './volume/report.ts'

declare module './common/command.ts' {
  interface Commands {
    readonly RecordObserved: { readonly node: string; readonly observed: ObservedState }
  }
}

/**
 * Most items of a report that fit one transaction. A replica writes at most nineteen records:
 * itself, an event about it and one about a split brain, the ends of two operations with an event
 * for each, and the documents of twelve other hosts: seven copies, one on the move, votes, and
 * those that only use it. The document of the reporting host is written once for all items.
 */
export const MAXIMUM_ITEMS = 6

/** Records the items of a report; unchanged items write nothing. */
export function decideRecordObserved(
  state: StateView,
  command: CommandOf<'RecordObserved'>,
): Decision {
  const { node, observed, stamp } = command
  const draft = createDraft(state, stamp)
  for (const item of observed.pools) recordPool(draft, node, item)
  for (const item of observed.replicas) recordReplica(draft, node, item)
  for (const item of observed.snapshots) recordSnapshot(draft, node, item)
  for (const item of observed.holds ?? []) recordHold(draft, node, item)
  for (const item of observed.diskTasks ?? []) recordDiskTask(draft, node, item)
  recordItems(draft, node, observed.items ?? [])
  return draft.decision({ name: node })
}
