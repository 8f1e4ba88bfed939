/** Checks whether a node can attach a replicated volume, with a local or a diskless replica. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  type Attachment,
  isDiskful,
  needsLocalReplica,
  type Replica,
  type Volume,
} from '@keelson/shared/model'
import {
  type Draft,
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
import { type NewerReplica, obstaclesToUse } from '../replica/newer-data.ts'
import { writesNeedQuorum } from '../replica/possible-writers.ts'
import { dataReplicas, hasSynced } from '../replica/preconditions.ts'
import { acceptAsCurrent, findWriter } from '../replica/safety-rule.ts'
import { withStatus } from '../replica/volume-record.ts'

/** Maximum nodes per volume, including those that have not released it yet. */
const MAXIMUM_NODES = 12

/**
 * Prepares a volume for an attach on `node`, and adds a diskless client if the node has no replica.
 * Raises FAILED_PRECONDITION unless the node has up-to-date data or can reach it; `force` accepts
 * an outdated local replica. `fencedWriters` are offline nodes whose unreplicated writes are given
 * up.
 */
export function withUsableReplica(
  draft: Draft,
  volume: Volume,
  { force, node }: Pick<CommandOf<'AttachVolume'>, 'force' | 'node'>,
  fencedWriters: readonly string[],
): Volume {
  const { discardingNode, move, replicas } = volume.status
  const localReplica = replicas.find((replica) => replica.node === node)
  const hasLocalData = localReplica !== undefined && isDiskful(localReplica)

  // A node without data reads from its peers, so refuse the attach if one of those may be stale.
  if (!hasLocalData) {
    refuseStaleDataSource(draft.state, volume, node)
    refuseDivergedDataSource(draft.state, volume, node, fencedWriters)
  }

  // A move can still be running after its source replica is gone. It knows that replica only by its
  // node, and would take a new diskless client there for it. A move of snapshots alone (empty
  // `toNode`) has no source replica.
  const isLeaving = localReplica
    ? localReplica.phase === 'Deleting'
    : move?.fromNode === node && move.toNode !== ''
  if (isLeaving) refuseVolume(volume, `is still being removed from ${node}`)

  if (!localReplica) {
    requireDisklessSupport(draft.state, volume, node)
    return addDisklessClient(draft.state, volume, node)
  }

  // The node already has a diskless replica, such as a tiebreaker, but cannot do I/O through it.
  if (!hasLocalData && needsLocalReplica(draft.state.nodes.get(node))) {
    requireDisklessSupport(draft.state, volume, node)
  }

  // On DRBD 8.4, the source of a move is disconnected ("parked") until the move ends.
  if (parkedNode(draft.state, volume) === node) {
    refuseVolume(
      volume,
      `cannot be used on ${node}: another replica is taking its place`,
      `wait for operation ${move?.operation}, or cancel it`,
    )
  }

  // The node has been told to discard its changes, and has not finished doing so.
  if (discardingNode === node && !force) {
    refuseVolume(
      volume,
      `is outdated on ${node}; wait for that replica to resync`,
      ...forceHint(draft.state, volume, node, dataReplicas(volume)),
    )
  }

  if (!hasLocalData) return volume

  const newerPeers = requireLocalDataUsable(draft.state, volume, localReplica, force)
  return withNewerWritesDiscarded(volume, localReplica, newerPeers, fencedWriters)
}

/**
 * Raises FAILED_PRECONDITION if the attaching node's own replica is not ready or, without `force`,
 * may be outdated. Returns the peers that may have newer data, which a forced attach overrules.
 */
function requireLocalDataUsable(
  state: StateView,
  volume: Volume,
  localReplica: Replica,
  force: boolean,
): readonly NewerReplica[] {
  const { node } = localReplica
  const isOutdated = isOutdatedAndDisconnected(localReplica)

  // A replica that is not Ready is still usable if it is already open. One that is merely Outdated
  // is refused further down, unless the attach is forced.
  if (localReplica.phase !== 'Ready' && !isOutdated && !isStillPrimary(localReplica)) {
    refuseUnready(volume, localReplica)
  }

  const newer = obstaclesToUse(state, volume, localReplica)
  const mayLackWrites = newer.length > 0 || isOutdated
  if (!mayLackWrites || force) return newer

  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `the data of volume "${volume.meta.name}" on ${node} may be outdated`,
    {
      reason: 'breaks-redundancy',
      details: [
        ...new Set(newer.map(({ description }) => description)),
        ...newer.slice(0, 1).map((peer) => `attach it on ${peer.node}, or bring that node back`),
        ...forceHint(state, volume, node, newer),
      ],
    },
  )
}

/**
 * Makes `localReplica` the valid copy for an attach, and records which node, if any, must discard
 * its own changes when it reconnects (the victim). `newer` are the peers that may have newer data,
 * and `fencedWriters` are offline nodes that may have written alone. Only one victim can be
 * recorded, so this raises FAILED_PRECONDITION if there are several.
 */
function withNewerWritesDiscarded(
  volume: Volume,
  localReplica: Replica,
  newer: readonly NewerReplica[],
  fencedWriters: readonly string[],
): Volume {
  const { node } = localReplica
  const { discardingNode, replicas } = volume.status
  const provenNewer = newer.filter(({ evidence }) => evidence === 'Reported')
  const nodesToDiscard = new Set([...fencedWriters, ...provenNewer.map((peer) => peer.node)])

  const victims = replicas.filter((peer) => isDiskful(peer) && nodesToDiscard.has(peer.node))
  if (victims.length > 1) {
    refuseVolume(volume, `has newer data on ${victims.length} nodes; attach it on one of them`)
  }

  // Without a definite victim, choose a disconnected peer that only might have newer data.
  const victim = victims[0] ?? newer.find((peer) => !isConnected(localReplica, peer.node))
  const accepted = newer.length > 0 ? acceptAsCurrent(volume, localReplica) : volume
  if (victim) return withStatus(accepted, { discardingNode: victim.node })

  // The attaching node's data now wins, so cancel an earlier order to discard it.
  return discardingNode === node ? withStatus(accepted, { discardingNode: undefined }) : accepted
}

/**
 * Raises FAILED_PRECONDITION if a diskless node could read stale data. It reads from any replica
 * that it reaches, so none may lack another replica's writes, except for discarded writes.
 */
export function refuseStaleDataSource(state: StateView, volume: Volume, node: string): void {
  const { discardingNode } = volume.status
  const isNotDiscarded = (replica: { readonly node: string }) => replica.node !== discardingNode
  const replicas = dataReplicas(volume).filter(isNotDiscarded)
  const ready = replicas.filter(
    (replica) => replica.phase === 'Ready' && isOnline(state, replica.node),
  )

  // With quorum, a replica that returns later cannot serve the node alone, so it is enough to check
  // those that are Ready. Otherwise, any replica with data could be the first to connect.
  const isGuardedByQuorum = ready.length > 0 && needsQuorum(state, volume)
  for (const source of isGuardedByQuorum ? ready : replicas.filter(hasSynced)) {
    const [newer] = obstaclesToUse(state, volume, source).filter(isNotDiscarded)
    if (!newer) continue

    refuseDisklessAttach(volume, node, `the replica on ${source.node} may be outdated`, [
      newer.description,
      `attach it on ${newer.node}, or wait for the resync`,
      ...forceHint(state, volume, source.node, [newer]),
    ])
  }
}

/**
 * Raises FAILED_PRECONDITION if a diskless node could read from a replica whose writes are given
 * up. DRBD keeps a client away from older data, but not from data that has diverged.
 */
function refuseDivergedDataSource(
  state: StateView,
  volume: Volume,
  node: string,
  fencedWriters: readonly string[],
): void {
  const mayHaveDiverged = (replica: Replica): boolean => {
    // With quorum, a replica that awaits its discard cannot serve the client alone.
    if (replica.node === volume.status.discardingNode) return !needsQuorum(state, volume)

    const writer = fencedWriters.includes(replica.node) && findWriter(volume, replica.node)
    return writer ? !writesNeedQuorum(state, volume, writer) : false
  }

  const replicas = dataReplicas(volume)
  const diverged = replicas.find(mayHaveDiverged)
  const survivor = replicas.find((replica) => hasSynced(replica) && !mayHaveDiverged(replica))

  // Without a second copy, nothing can diverge, and the client waits for the fenced node.
  if (!diverged || !survivor) return

  refuseDisklessAttach(volume, node, `the replica on ${diverged.node} may have diverged`, [
    `attach it on ${survivor.node}, or wait until the replica on ${diverged.node} is resynced or replaced`,
  ])
}

/** Raises FAILED_PRECONDITION because of a `problem` with a replica that `node` could read from. */
function refuseDisklessAttach(
  { meta }: Volume,
  node: string,
  problem: string,
  details: string[],
): never {
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `volume "${meta.name}" has no replica on ${node}, and ${problem}`,
    { reason: 'breaks-redundancy', details },
  )
}

/**
 * The error detail that suggests `attach --force` on `node`. Forcing discards the data on the
 * `newer` nodes, so the list is empty while any of them is online with a working replica.
 */
function forceHint(
  state: StateView,
  { meta, status }: Volume,
  node: string,
  newer: readonly { readonly node: string }[],
): readonly string[] {
  const usable = status.replicas.filter(
    (replica) =>
      replica.node !== node && replica.phase !== 'Failed' && isOnline(state, replica.node),
  )

  const isNewerDataAvailable = usable.some((replica) =>
    newer.some((peer) => peer.node === replica.node),
  )
  if (isNewerDataAvailable) return []

  return [
    `if the newer data is lost for good: keelson volume attach ${meta.name} --node ${node} --force`,
  ]
}

/** Whether the node still has the device open after a detach; it can then be reattached. */
function isStillPrimary({ replication }: Replica): boolean {
  return replication?.role === 'Primary' && replication.disk === 'UpToDate'
}

function refuseUnready(volume: Volume, { message, node, phase }: Replica): never {
  return refuseVolume(
    volume,
    `cannot be used on ${node}: its replica there is ${phase}${message ? `, ${message}` : ''}`,
  )
}

/** Raises FAILED_PRECONDITION unless a client or tiebreaker on the node can use the volume. */
export function requireDisklessSupport(state: StateView, volume: Volume, node: string): void {
  const dataNodes = volume.status.replicas.filter(isDiskful).map((replica) => replica.node)
  for (const name of [node, ...dataNodes]) {
    // Every node involved needs DRBD 9, which is recognized by its support for quorum.
    const profile = replicationProfileOf(state.nodes.get(name))
    const hasDrbd9 = profile?.quorum
    const cannotBeClient = name === node && needsLocalReplica(state.nodes.get(node))
    if (hasDrbd9 && !cannotBeClient) continue

    const problem = profile
      ? `DRBD ${profile.moduleVersion} on ${name} does not support diskless clients`
      : `${name} cannot replicate (no DRBD)`

    refuseVolume(
      volume,
      `has no replica on ${node}, and ${problem}`,
      `attach it on ${dataNodes.join(' or ')}, or move a replica to ${node} first`,
    )
  }
}

/** Adds a diskless client on the node. */
function addDisklessClient(state: StateView, volume: Volume, node: string): Volume {
  const { replicas } = volume.status
  const addressProblem = replicationAddressProblem(state.nodes.get(node))
  if (addressProblem) refuseVolume(volume, `cannot be used on ${node}: ${addressProblem}`)

  if (replicas.length >= MAXIMUM_NODES) {
    refuseVolume(
      volume,
      `is already configured on ${replicas.length} nodes; remove a replica or diskless client first`,
    )
  }

  const client = newReplica(state, { node, pool: '' }, freeDrbdNodeId(replicas))
  return withStatus(volume, { replicas: [...replicas, { ...client, role: 'Diskless' }] })
}

/**
 * Raises FAILED_PRECONDITION unless `node` can become a second primary for a live migration.
 * `others` are the existing attachments. There may be only one, its node must be online and
 * replicate to `node`, and replication must be synchronous.
 */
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

  // An offline node's last report is stale. Its guest may still run, so this attach could start a
  // second instance of the VM instead of migrating it.
  if (!isOnline(state, first.node)) {
    refuseVolumeInUse(volume, `cannot be shared with ${first.node}, which is offline`)
  }

  // The link can be checked only if `node` has a replica, and the source reports its DRBD state.
  const target = volume.status.replicas.find((replica) => replica.node === node)
  const source = volume.status.replicas.find((replica) => replica.node === first.node)
  if (!target || !source?.replication) return

  // Two diskless nodes have no connection to each other, and the target may read from any replica.
  const areBothDiskless = !isDiskful(source) && !isDiskful(target)
  const requiredPeers = areBothDiskless ? dataReplicas(volume) : [target]
  const missing = requiredPeers.find((peer) => !isConnected(source, peer.node))
  if (missing) {
    refuseVolume(volume, `cannot be shared: ${first.node} is not connected to ${missing.node}`)
  }
}
