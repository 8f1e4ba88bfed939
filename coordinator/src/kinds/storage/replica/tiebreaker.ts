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
  const tiebreaker = replicas.find(
    ({ phase, role }) => role === 'TieBreaker' && phase !== 'Deleting',
  )

  const isWanted = copies > 0 && copies % 2 === 0
  // Healing makes up for a change that has to wait.
  if (isWanted === (tiebreaker !== undefined) || whyMembershipFrozen(draft.state, volume)) {
    return volume
  }

  if (tiebreaker && !isUsedOn(volume, tiebreaker.node)) {
    return retireReplica(draft, volume, tiebreaker)
  }

  if (tiebreaker) {
    // Where the volume is used, the device stays until it is detached; it only votes no more.
    const leaving: Replica = { ...tiebreaker, role: 'Diskless' }
    return withStatus(volume, {
      replicas: replicas.map((one) => (one === tiebreaker ? leaving : one)),
    })
  }

  return withTiebreaker(draft, volume, beside)
}

function withTiebreaker(
  { stamp, state }: Draft,
  volume: Volume,
  beside: readonly string[],
): Volume {
  const { replicas } = volume.status
  const demand = demandOfVolume(volume)

  function placeWithout(excluded: readonly Replica[]): string {
    const excludedNodes = [...demand.rules.excludedNodes, ...excluded.map(({ node }) => node)]
    const rules = { ...demand.rules, excludedNodes }
    return placeTiebreaker(state, stamp, { ...demand, replicas: beside.length, rules }, beside)
  }

  // If no other node is left, a diskless client gets the vote. Without it, quorum would stay off.
  const others = replicas.filter(({ node }) => !beside.includes(node))
  const leaving = others.filter(({ phase }) => phase === 'Deleting')
  const node = placeWithout(others) || (leaving.length < others.length ? placeWithout(leaving) : '')
  if (node === '') return volume

  const client = others.find((one) => one.node === node)
  const vote: Replica = client
    ? { ...client, role: 'TieBreaker' }
    : newTiebreaker(state, node, freeDrbdNodeId(replicas))

  return withStatus(volume, { replicas: [...replicas.filter((one) => one !== client), vote] })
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
