/** Removal of a node, with the resources of all kinds that are assigned to it. */

import { KeelsonError } from '@keelson/shared/errors'
import { createDraft, type StateView } from '../state/index.ts'
import {
  desiredItems,
  removeDirectAssignments,
  removeOneTrackedAssignment,
} from './assignments/index.ts'
import { decideDeleteNode } from './cluster/node/node.ts'
import { decideForgetNode } from './cluster/node/remove-lost.ts'
import type { CommandOf, Decision } from './common/command.ts'

/** Deletes a node that has no resources of any kind. */
export function decideDeleteEmptyNode(
  state: StateView,
  command: CommandOf<'DeleteNode'>,
): Decision {
  const decision = decideDeleteNode(state, command)
  const { node } = command
  const things = Map.groupBy(desiredItems(state, node), ({ kind }) => kind)
  if (things.size === 0) return decision
  const carried = [...things].map(
    ([kind, { length }]) => `${length} ${kind}${length > 1 ? 's' : ''}`,
  )
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `node "${node}" still has ${carried.join(' and ')}`,
    {
      reason: 'in-use',
      details: ['delete them first, while its agent runs'],
    },
  )
}

/**
 * Removes the next resources of a lost node. Those that only its agent managed go with the node.
 */
export function decideCleanUpLostNode(
  state: StateView,
  command: CommandOf<'ForgetNode'>,
): Decision {
  const decision = decideForgetNode(state, command)
  if (!decision.writes.some(({ kind, value }) => kind === 'node' && value === undefined))
    return decision
  const draft = createDraft(state, command.stamp)
  // A node can carry more than one transaction holds, so these go first, one at a time.
  if (removeOneTrackedAssignment(draft, command.node)) return draft.decision(decision.outcome)
  removeDirectAssignments(draft, command.node)
  return { ...decision, writes: [...decision.writes, ...draft.decision(decision.outcome).writes] }
}
