/**
 * Keeps each node's list of revoked peers up to date.
 *
 * The replicas of a revoked node stay in their volumes. To DRBD the node is merely unreachable, so
 * no volume's quorum shrinks, and failover needs the same evidence as after any partition.
 */
import { isLocalOnlyAddress, sameData } from '@keelson/shared/model'
import { createDraft, type StateView, tunnelAddressOf } from '../../../state/index.ts'
import { isRevoked } from '../../cluster/node/revocation.ts'
import type { CommandOf, Decision } from '../../common/command.ts'

/** Each takes two writes. */
const NODES_PER_TRANSACTION = 50

/** Updates the next nodes whose list is out of date. */
export function decideCutOffRevokedNodes(
  state: StateView,
  { stamp }: CommandOf<'CutOffRevokedNodes'>,
): Decision {
  const draft = createDraft(state, stamp)
  const revoked = revokedAddresses(state)
  const addressesFor = (node: string): readonly string[] => (isRevoked(state, node) ? [] : revoked)
  const outdated = state.hostKeys.sortedIds().filter((node) => {
    const told = state.hostKeys.get(node)!.revokedPeers?.addresses ?? []
    return !sameData(told, addressesFor(node))
  })

  for (const node of outdated.slice(0, NODES_PER_TRANSACTION)) {
    const { revokedPeers: before, ...key } = state.hostKeys.get(node)!
    const addresses = addressesFor(node)
    const revokedPeers = { failure: '', ...before, addresses }
    draft.put('machine', node, addresses.length > 0 ? { ...key, revokedPeers } : key)
    draft.touchNode(node)
  }

  return draft.decision({ name: '' })
}

/** The online nodes that still exchange data with a revoked node, and why. */
export function nodesAcceptingRevoked(
  state: StateView,
): readonly { readonly node: string; readonly problem: string }[] {
  return state.hostKeys.sortedIds().flatMap((node) => {
    const { revokedPeers } = state.hostKeys.get(node)!
    const status = state.nodes.get(node)?.status
    if (!revokedPeers || status?.phase !== 'Online' || status.simulated) return []

    const canDrop = status.capabilities.includes('revokedPeers')
    const problem = canDrop ? revokedPeers.failure : 'its agent is too old; upgrade it'
    return problem === '' ? [] : [{ node, problem }]
  })
}

/** An address that a trusted node has too, such as the revoked node's successor, is left out. */
function revokedAddresses(state: StateView): readonly string[] {
  const nodes = [...state.nodes.values()].filter(({ status }) => !status.simulated)
  const { revoked = [], trusted = [] } = Object.groupBy(nodes, ({ meta }) =>
    isRevoked(state, meta.name) ? 'revoked' : 'trusted',
  )

  const inUse = new Set(trusted.map(tunnelAddressOf))
  return [...new Set(revoked.map(tunnelAddressOf))]
    .filter((address) => address !== '' && !isLocalOnlyAddress(address) && !inUse.has(address))
    .sort()
}
