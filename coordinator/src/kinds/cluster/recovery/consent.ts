/** Lets a deletion that a user requests after a restore proceed without a second confirmation. */
import { contentUidOf } from '@keelson/shared/model'
import { createDraft, type StateView, type Write } from '../../../state/index.ts'
import type { Command, Decision } from '../../common/command.ts'
import { includeDecision } from '../../common/compose.ts'
import { withProtectedData } from './protected-data.ts'

/** Commands that name the data to delete. Cancelling an operation does not, so is not consent. */
const DELETIONS: ReadonlySet<Command['type']> = new Set([
  'DeleteVolume',
  'DeleteSnapshot',
  'DeletePool',
] as const)

/**
 * After a cluster restore, the data found on nodes is protected until its deletion is confirmed. A
 * user's explicit delete command is such a confirmation, so this extends the command's decision to
 * lift the protection of the data that it deletes. Other decisions are returned unchanged.
 */
export function withDeletionConsent(
  state: StateView,
  command: Command,
  decision: Decision,
): Decision {
  if (!DELETIONS.has(command.type)) return decision

  const deleted = decision.writes.flatMap(dataDeletedBy).filter(({ node }) => {
    const record = state.table('node').get(node)
    return record?.awaitsReport || record?.protectedData
  })
  if (deleted.length === 0) return decision

  const draft = createDraft(state, command.stamp)
  const outcome = includeDecision(draft, () => decision)

  for (const { id, node } of deleted) {
    const record = draft.get('node', node)!
    const { awaitsReport, deletedData = [], protectedData = [] } = record
    if (awaitsReport) {
      // The node's data becomes protected when the node first reports. Exempt this ID in advance.
      draft.put('node', node, { ...record, deletedData: [...deletedData, id] })
    } else {
      const stillProtected = protectedData.filter((other) => other !== id)
      draft.put('node', node, withProtectedData(record, stillProtected))
    }
  }

  return draft.decision(outcome)
}

/**
 * If the write marks a volume, snapshot or pool for deletion, returns the ID of its data once for
 * each node that stores it. Returns an empty list for any other write.
 */
function dataDeletedBy({
  kind,
  value,
}: Write): readonly { readonly node: string; readonly id: string }[] {
  if (kind === 'volume' && value?.meta.deletionRequestedAt !== undefined) {
    return value.status.replicas.map(({ node }) => ({ node, id: contentUidOf(value) }))
  }

  if (kind === 'snapshot' && value?.meta.deletionRequestedAt !== undefined) {
    return value.status.replicas.map(({ node }) => ({ node, id: value.meta.uid }))
  }

  if (kind === 'pool' && value?.status.phase === 'Deleting') {
    return [{ node: value.spec.node, id: value.meta.uid }]
  }

  return []
}
