/** Adds or removes a volume's tiebreaker, which an even number of data replicas needs. */
import type { Replica, Volume } from '@keelson/shared/model'
import { claimsOn } from '../../../operations/index.ts'
import { betterTiebreaker, demandOfVolume, placeTiebreaker } from '../../../placement/index.ts'
import type { Draft, StateView } from '../../../state/index.ts'
import { freeDrbdNodeId, newTiebreaker } from './allocation.ts'
import { whyMembershipFrozen } from './membership.ts'
import { dataReplicas } from './preconditions.ts'
import { retireReplica } from './removal.ts'
import { isUsedOn } from './unreachable-node.ts'
import { volumeSubject, withStatus } from './volume-record.ts'

/** The volume with a tiebreaker where its copies want one and there is a node, else without. */
export function reconcileTiebreaker(draft: Draft, volume: Volume): Volume {
  const { replicas } = volume.status
  const beside = dataReplicas(volume).map(({ node }) => node)
  const copies = beside.length
  const witness = replicas.find(({ phase, role }) => role === 'TieBreaker' && phase !== 'Deleting')
  const isWanted = copies > 0 && copies % 2 === 0
  // Healing makes up for a change that has to wait.
  if (isWanted === (witness !== undefined) || whyMembershipFrozen(draft.state, volume))
    return volume
  if (witness && !isUsedOn(volume, witness.node)) return retireReplica(draft, volume, witness)
  if (witness) {
    // Where the volume is used, the device stays until it is detached; it only votes no more.
    const leaving: Replica = { ...witness, role: 'Diskless' }
    return withStatus(volume, {
      replicas: replicas.map((one) => (one === witness ? leaving : one)),
    })
  }
  const demand = demandOfVolume(volume)
  // Who is leaving, or holds no data, cannot vote; its failure domain is as free as any other.
  const others = replicas.map(({ node }) => node).filter((node) => !beside.includes(node))
  const excludedNodes = [...demand.rules.excludedNodes, ...others]
  const wanted = { ...demand, replicas: copies, rules: { ...demand.rules, excludedNodes } }
  const node = placeTiebreaker(draft.state, draft.stamp, wanted, beside)
  if (node === '') return volume
  const vote = newTiebreaker(draft.state, node, freeDrbdNodeId(replicas))
  return withStatus(volume, { replicas: [...replicas, vote] })
}

/**
 * A tiebreaker that shares a failure domain with copies though another node would not, and that may
 * go there now; undefined if it stands well.
 */
export function misplacedTiebreaker(
  state: StateView,
  name: string,
): { readonly volume: string; readonly fromNode: string; readonly toNode: string } | undefined {
  const volume = state.volumes.get(name)
  const vote = volume?.status.replicas.find(
    ({ phase, role }) => role === 'TieBreaker' && phase !== 'Deleting',
  )
  if (!volume || !vote || volume.status.phase !== 'Ready') return undefined
  const toNode = betterTiebreaker(state, volume)
  // This move is optional, so it preempts no operation.
  if (toNode === '' || claimsOn(state, volumeSubject(volume)).length > 0) return undefined
  return { volume: name, fromNode: vote.node, toNode }
}
