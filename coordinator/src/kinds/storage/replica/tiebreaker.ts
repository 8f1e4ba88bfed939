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

/**
 * Adds a tiebreaker for an even number of data replicas, if a node is available, and removes it for
 * an odd number.
 */
export function reconcileTiebreaker(draft: Draft, volume: Volume): Volume {
  const { replicas } = volume.status
  const dataNodes = dataReplicas(volume).map(({ node }) => node)
  const dataCount = dataNodes.length
  const tiebreaker = replicas.find(
    ({ phase, role }) => role === 'TieBreaker' && phase !== 'Deleting',
  )

  const isNeeded = dataCount > 0 && dataCount % 2 === 0
  const hasTiebreaker = tiebreaker !== undefined

  // If the voters cannot change safely now, healing makes the change later.
  if (isNeeded === hasTiebreaker || whyMembershipFrozen(draft.state, volume)) {
    return volume
  }

  // From here on, an existing tiebreaker is superfluous, and a missing tiebreaker is needed.
  if (tiebreaker && !isUsedOn(volume, tiebreaker.node)) {
    return retireReplica(draft, volume, tiebreaker)
  }

  if (tiebreaker) {
    // The volume is in use on that node, so the device stays as a non-voting diskless client.
    const client: Replica = { ...tiebreaker, role: 'Diskless' }
    return withStatus(volume, {
      replicas: replicas.map((replica) => (replica === tiebreaker ? client : replica)),
    })
  }

  return withTiebreaker(draft, volume, dataNodes)
}

/**
 * Adds a tiebreaker to a volume whose data replicas are on `dataNodes`. Returns the volume
 * unchanged if no node is suitable.
 */
function withTiebreaker(
  { stamp, state }: Draft,
  volume: Volume,
  dataNodes: readonly string[],
): Volume {
  const { replicas } = volume.status
  const demand = demandOfVolume(volume)

  /** The best node for the tiebreaker, apart from those of `excluded`; empty if there is none. */
  function placeWithout(excluded: readonly Replica[]): string {
    const excludedNodes = [...demand.rules.excludedNodes, ...excluded.map(({ node }) => node)]
    const rules = { ...demand.rules, excludedNodes }
    return placeTiebreaker(
      state,
      stamp,
      { ...demand, replicas: dataNodes.length, rules },
      dataNodes,
    )
  }

  // Apart from its data replicas, the volume can have diskless clients and replicas being deleted.
  const others = replicas.filter(({ node }) => !dataNodes.includes(node))
  const deleting = others.filter(({ phase }) => phase === 'Deleting')
  const hasClients = deleting.length < others.length

  // Prefer a node that is new to the volume. Failing that, turn a client into the tiebreaker,
  // because quorum would otherwise stay off.
  const node = placeWithout(others) || (hasClients ? placeWithout(deleting) : '')
  if (node === '') return volume

  const client = others.find((replica) => replica.node === node)
  const tiebreaker: Replica = client
    ? { ...client, role: 'TieBreaker' }
    : newTiebreaker(state, node, freeDrbdNodeId(replicas))

  return withStatus(volume, {
    replicas: [...replicas.filter((replica) => replica !== client), tiebreaker],
  })
}

/**
 * The move that takes a tiebreaker out of a failure domain that it shares with data replicas.
 * Undefined if no node is better, or if the volume is busy or not Ready.
 */
export function misplacedTiebreaker(
  state: StateView,
  name: string,
): { readonly volume: string; readonly fromNode: string; readonly toNode: string } | undefined {
  const volume = state.volumes.get(name)
  const tiebreaker = volume?.status.replicas.find(
    ({ phase, role }) => role === 'TieBreaker' && phase !== 'Deleting',
  )
  if (!volume || !tiebreaker || volume.status.phase !== 'Ready') return undefined

  const toNode = betterTiebreaker(state, volume)
  const hasBetterNode = toNode !== ''
  if (!hasBetterNode) return undefined

  // This move is optional, so it must not interrupt another operation.
  const isBusy = claimsOn(state, volumeSubject(volume)).length > 0
  if (isBusy) return undefined
  return { volume: name, fromNode: tiebreaker.node, toNode }
}
