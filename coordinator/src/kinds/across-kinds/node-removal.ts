/** Removal of a node, with the resources of all kinds that are assigned to it. */

import { KeelsonError } from '@keelson/shared/errors'
import { createDraft, MAXIMUM_WRITES, type StateView, type Write } from '../../state/index.ts'
import {
  desiredItems,
  removeDirectAssignments,
  removeOneTrackedAssignment,
} from '../assignments/index.ts'
import { decideDeleteNode } from '../cluster/node/node.ts'
import { decideForgetNode } from '../cluster/node/remove-lost.ts'
import type { CommandOf, Decision } from '../common/command.ts'

/** Items that a node has only because it is a member, and that nobody can delete. */
const OF_EVERY_NODE: ReadonlySet<string> = new Set(['revokedPeers', 'wireguard'])

/** Deletes a node that has no resources of any kind. */
export function decideDeleteEmptyNode(
  state: StateView,
  command: CommandOf<'DeleteNode'>,
): Decision {
  const decision = decideDeleteNode(state, command)
  const { node } = command
  const items = desiredItems(state, node).filter(({ kind }) => !OF_EVERY_NODE.has(kind))
  const things = Map.groupBy(items, ({ kind }) => kind)
  if (things.size === 0) return withoutReferences(state, node, decision)

  const carried = [...things].map(
    ([kind, { length }]) =>
      `${length} ${kind === 'bgp' ? 'BGP speaker' : kind}${length > 1 ? 's' : ''}`,
  )

  const speakerHint = "a BGP speaker ends with the node's bridge, or the label that selects it"
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `node "${node}" still has ${carried.join(' and ')}`,
    {
      reason: 'in-use',
      details: [
        'delete them first, while its agent runs',
        ...(things.has('bgp') ? [speakerHint] : []),
      ],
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
  if (!decision.writes.some(({ kind, value }) => kind === 'node' && value === undefined)) {
    return decision
  }

  const draft = createDraft(state, command.stamp)
  // A node can carry more than one transaction holds, so these go first, one at a time.
  if (removeOneTrackedAssignment(draft, command.node)) return draft.decision(decision.outcome)

  removeDirectAssignments(draft, command.node)

  const writes = [...decision.writes, ...draft.decision(decision.outcome).writes]
  return withoutReferences(state, command.node, { ...decision, writes })
}

/**
 * The old server could take the name again with its join token, and stopped VMs would return to a
 * new node of that name. The latter is only a preference, so VMs that do not fit in the
 * transaction keep it.
 */
function withoutReferences(state: StateView, node: string, decision: Decision): Decision {
  const writes = [...state.virtualMachines.entries()].flatMap(([id, vm]): Write | [] => {
    const { lastNode, ...status } = vm.status
    return lastNode === node ? { kind: 'virtualMachine', id, value: { ...vm, status } } : []
  })

  const token = state.joinTokens.get(state.hostKeys.get(node)?.joinTokenId ?? '')
  if (token) writes.unshift({ kind: 'joinToken', id: token.id, value: undefined })

  const space = Math.max(0, MAXIMUM_WRITES - decision.writes.length)
  return { ...decision, writes: [...decision.writes, ...writes.slice(0, space)] }
}
