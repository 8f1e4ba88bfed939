/** Treats a store that was rolled back by hand like a backup that was restored without a log. */
import { createDraft, MAXIMUM_WRITES, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { awaitingReport, withRetentionHeld } from './restored.ts'

/** A record that cannot be trusted as it is. */
export interface OldRecord {
  readonly kind: 'joinToken' | 'node' | 'schedule' | 'userToken'
  readonly id: string
}

const BATCH = MAXIMUM_WRITES - 2

/**
 * The transactions that note a rollback. The last one records that, so an interrupted series is
 * repeated. A node that is ahead holds the cluster by itself, so that only the tokens are left.
 */
export function planRollback(
  state: StateView,
  shownBy: 'coordinator' | 'node',
): readonly { readonly records: readonly OldRecord[]; readonly isLast: boolean }[] {
  const tokens = ['userToken', 'joinToken'] as const
  const kinds = shownBy === 'node' ? tokens : (['node', ...tokens, 'schedule'] as const)
  const records = kinds.flatMap((kind) =>
    state
      .table(kind)
      .sortedIds()
      .map((id) => ({ kind, id })),
  )

  const count = Math.max(1, Math.ceil(records.length / BATCH))
  return Array.from({ length: count }, (_, index) => ({
    records: records.slice(index * BATCH, (index + 1) * BATCH),
    isLast: index === count - 1,
  }))
}

/** Takes one step of `planRollback`. Any token may have been deleted in the lost changes. */
export function decideNoteRollback(
  state: StateView,
  { isLast, records, stamp }: CommandOf<'NoteRollback'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const { id, kind } of records) {
    if (kind === 'node') draft.put(kind, id, awaitingReport(draft.get(kind, id)!))
    else if (kind === 'schedule') draft.put(kind, id, withRetentionHeld(draft.get(kind, id)!))
    else draft.remove(kind, id)
  }

  if (isLast) {
    draft.put('cluster', 'info', { ...draft.get('cluster', 'info')!, rolledBackAt: stamp.now })

    const message = 'the store has lost changes, so all of its tokens are invalid'
    draft.event('Warning', 'StoreRolledBack', 'cluster/info', message)
  }

  return draft.decision({ name: 'info' })
}
