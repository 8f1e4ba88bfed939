/** Checks whether a node can attach a replicated volume, with a local or a diskless replica. */
import { KeelsonError } from '@keelson/shared/errors'
import { type Attachment, isDiskful, type Replica, type Volume } from '@keelson/shared/model'
import {
  type Draft,
  needsLocalReplica,
  needsQuorum,
  parkedNode,
  replicationAddressProblem,
  replicationProfileOf,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf } from '../../common/command.ts'
import { isOnline } from '../../common/lookup.ts'
import { refuseVolume, refuseVolumeInUse } from '../../common/refuse.ts'
import { freeDrbdNodeId, newReplica } from '../replica/allocation.ts'
import { isConnected, isOutdatedAndDisconnected } from '../replica/connections.ts'
import { obstaclesToUse } from '../replica/newer-data.ts'
import { dataReplicas, hasSynced } from '../replica/preconditions.ts'
import { acceptAsCurrent } from '../replica/safety-rule.ts'
import { withStatus } from '../replica/volume-record.ts'

/** Maximum nodes per volume, including those that have not released it yet. */
const MAXIMUM_NODES = 12

/**
 * The volume with a usable replica on the node: one that is up to date or reaches a peer's data.
 * Nodes whose newer changes are discarded are recorded, so that they discard them when they return.
 */
export function withUsableReplica(
  draft: Draft,
  volume: Volume,
  { force, node }: Pick<CommandOf<'AttachVolume'>, 'force' | 'node'>,
  silenced: readonly string[],
): Volume {
  const { discardingNode, move, replicas } = volume.status
  const own = replicas.find((replica) => replica.node === node)
  if (!own || !isDiskful(own)) refuseOldSource(draft.state, volume, node)

  // A move that still removes snapshots would take a new client on its source for the old replica.
  const isLeaving = own ? own.phase === 'Deleting' : move?.fromNode === node && move.toNode !== ''
  if (isLeaving) refuseVolume(volume, `is still being removed from ${node}`)

  if (!own || (!isDiskful(own) && needsLocalReplica(draft.state.nodes.get(node)))) {
    requireDisklessSupport(draft.state, volume, node)
  }

  if (!own) return addClient(draft.state, volume, node)

  if (parkedNode(draft.state, volume) === node) {
    refuseVolume(
      volume,
      `cannot be used on ${node}: another replica is taking its place`,
      `wait for operation ${move?.operation}, or cancel it`,
    )
  }

  if (discardingNode === node && !force) {
    refuseVolume(
      volume,
      `is outdated on ${node}; wait for that replica to resync`,
      ...forceHint(draft.state, volume, node, dataReplicas(volume)),
    )
  }

  if (!isDiskful(own)) return volume

  if (own.phase !== 'Ready' && !isOutdatedAndDisconnected(own) && !isInUse(own)) {
    refuseUnready(volume, own)
  }

  const newer = obstaclesToUse(draft.state, volume, own)
  if ((newer.length > 0 || isOutdatedAndDisconnected(own)) && !force) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `the data of volume "${volume.meta.name}" on ${node} may be outdated`,
      {
        reason: 'breaks-redundancy',
        details: [
          ...new Set(newer.map(({ words }) => words)),
          ...newer.slice(0, 1).map((one) => `attach it on ${one.node}, or bring that node back`),
          ...forceHint(draft.state, volume, node, newer),
        ],
      },
    )
  }

  const lost = new Set([
    ...silenced,
    ...newer.flatMap((one) => (one.evidence === 'Reported' ? one.node : [])),
  ])

  const losers = replicas.filter((one) => isDiskful(one) && lost.has(one.node))
  if (losers.length > 1) {
    refuseVolume(volume, `has newer data on ${losers.length} nodes; attach it on one of them`)
  }

  const loser = losers[0] ?? newer.find((one) => !isConnected(own, one.node))
  const accepted = newer.length > 0 ? acceptAsCurrent(volume, own) : volume
  if (!loser && discardingNode !== node) return accepted
  return withStatus(accepted, { discardingNode: loser?.node })
}

/**
 * A diskless node reads from any replica that it reaches, so none may lack data that another has,
 * except for discarded changes.
 */
export function refuseOldSource(state: StateView, volume: Volume, node: string): void {
  const { discardingNode } = volume.status
  const counts = (one: { readonly node: string }) => one.node !== discardingNode
  const copies = dataReplicas(volume).filter(counts)
  const ready = copies.filter((one) => one.phase === 'Ready' && isOnline(state, one.node))

  // Any replica can be the first to connect. Only quorum keeps a returning one from serving alone.
  const isGuarded = ready.length > 0 && needsQuorum(state, volume)
  for (const copy of isGuarded ? ready : copies.filter(hasSynced)) {
    const [newer] = obstaclesToUse(state, volume, copy).filter(counts)
    if (!newer) continue

    const { name } = volume.meta
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `volume "${name}" has no replica on ${node}, and the replica on ${copy.node} may be outdated`,
      {
        reason: 'breaks-redundancy',
        details: [
          newer.words,
          `attach it on ${newer.node}, or wait for the resync`,
          ...forceHint(state, volume, copy.node, [newer]),
        ],
      },
    )
  }
}

/** `--force` discards the newer data, so it is suggested only when that data is out of reach. */
function forceHint(
  state: StateView,
  { meta, status }: Volume,
  node: string,
  newer: readonly { readonly node: string }[],
): readonly string[] {
  const usable = status.replicas.filter(
    (one) => one.node !== node && one.phase !== 'Failed' && isOnline(state, one.node),
  )
  if (usable.some((replica) => newer.some((one) => one.node === replica.node))) return []
  return [
    `if the newer data is lost for good: keelson volume attach ${meta.name} --node ${node} --force`,
  ]
}

/** Whether the node still has the device open after a detach; it can then be reattached. */
function isInUse({ replication }: Replica): boolean {
  return replication?.role === 'Primary' && replication.disk === 'UpToDate'
}

function refuseUnready(volume: Volume, { message, node, phase }: Replica): never {
  return refuseVolume(
    volume,
    `cannot be used on ${node}: its replica there is ${phase}${message ? `, ${message}` : ''}`,
  )
}

/** Applies to a tiebreaker's node too. */
export function requireDisklessSupport(state: StateView, volume: Volume, node: string): void {
  const places = volume.status.replicas.filter(isDiskful).map((one) => one.node)
  for (const name of [node, ...places]) {
    const profile = replicationProfileOf(state.nodes.get(name))
    if (profile?.quorum && (name !== node || !needsLocalReplica(state.nodes.get(node)))) continue

    const why = profile
      ? `DRBD ${profile.moduleVersion} on ${name} does not support diskless clients`
      : `${name} cannot replicate (no DRBD)`

    refuseVolume(
      volume,
      `has no replica on ${node}, and ${why}`,
      `attach it on ${places.join(' or ')}, or move a replica to ${node} first`,
    )
  }
}

/** The volume with a replica that reaches the data of others. */
function addClient(state: StateView, volume: Volume, node: string): Volume {
  const { replicas } = volume.status
  const unreachable = replicationAddressProblem(state.nodes.get(node))
  if (unreachable) refuseVolume(volume, `cannot be used on ${node}: ${unreachable}`)

  if (replicas.length >= MAXIMUM_NODES) {
    refuseVolume(
      volume,
      `is already configured on ${replicas.length} nodes; remove a replica or diskless client first`,
    )
  }

  const client = newReplica(state, { node, pool: '' }, freeDrbdNodeId(replicas))
  return withStatus(volume, { replicas: [...replicas, { ...client, role: 'Diskless' }] })
}

/** FAILED_PRECONDITION unless replication is synchronous and the two nodes are connected. */
export function requireDualPrimarySafe(
  state: StateView,
  volume: Volume,
  others: readonly Attachment[],
  node: string,
): void {
  const [first, second] = others
  if (!first) return
  if (second) refuseVolumeInUse(volume, `is attached on ${first.node} and ${second.node} already`)

  const { protocol = 'C' } = state.classes.get(volume.spec.storageClass)?.spec.replication ?? {}
  if (protocol !== 'C') {
    refuseVolume(volume, `uses DRBD protocol ${protocol}, but dual-primary requires protocol C`)
  }

  // Its last report is stale, and this may be a restart beside a running guest, not a migration.
  if (!isOnline(state, first.node)) {
    refuseVolumeInUse(volume, `cannot be shared with ${first.node}, which is offline`)
  }

  const here = volume.status.replicas.find((one) => one.node === node)
  const there = volume.status.replicas.find((one) => one.node === first.node)
  if (!here || !there?.replication || isConnected(there, node)) return

  refuseVolume(volume, `cannot be shared: ${first.node} is not connected to ${node}`)
}
