/** Removes a deleted network or router once no node has it, which frees its tunnel keys. */

import type { Draft } from '../../../state/index.ts'
import { type AssignedResource, assignmentRecordId } from '../../common/assignment.ts'

const REASONS = { network: 'NetworkDeleted', router: 'RouterDeleted' } as const

interface NetworkOrRouter extends AssignedResource {
  readonly kind: 'network' | 'router'
}

/** Removes the record once no node has the resource. */
export function finishNetworkDeletion(draft: Draft, one: NetworkOrRouter): void {
  const { kind, name } = one
  const record = draft.get(kind, name)
  if (record?.meta.deletionRequestedAt === undefined) return

  const { state } = draft
  if (
    state.nodes.sortedIds().some((node) => draft.get('hostItem', assignmentRecordId(node, one)))
  ) {
    return
  }

  draft.remove(kind, name)
  draft.event('Normal', REASONS[kind], `${kind}/${name}`, `segment ${record.key} is free`)
}
