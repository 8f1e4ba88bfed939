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
  allowsRemoteAccess,
  dataReplicas,
  heldSource,
  isDisklessWriter,
  replicaNodes,
  replicationAddressProblem,
  replicationProfileOf,
  type StateView,
  wantedCopies,
  writesAloneByDesign,
} from '../../../state/index.ts'
import type { CommandOf } from '../../common/command.ts'
import { isOnline } from '../../common/lookup.ts'
import { refuseVolume, refuseVolumeInUse } from '../../common/refuse.ts'
import { freeDrbdNodeId, newReplica } from '../replica/allocation.ts'
import { isConnected } from '../replica/connections.ts'
import { inSyncWith, replicasWithAllWrites, showsAllWrites } from '../replica/current-replicas.ts'
import { whyNoCurrentSource, whyNoneCurrent, whyNotCurrent } from '../replica/proof.ts'
import { findReplica, withStatus } from '../replica/status.ts'
import { whyNotWritable } from '../replica/write-waits.ts'
import { findWriter, isReplaced } from '../replica/writers.ts'

/** Maximum nodes per volume, including those that have not released it yet. */
const MAXIMUM_NODES = 12

/**
 * Prepares a volume for an attach on `node`, and adds a diskless client if the node has no replica
 * and the class allows that. Every attachment passes here, so no other diskless writer can arise.
 * Raises FAILED_PRECONDITION unless the node has every write or can reach them; `force` accepts an
 * outdated local replica. These checks rest on the last reports; the promotion waits for new ones.
 */
export function withUsableReplica(
  state: StateView,
  volume: Volume,
  { force, node }: Pick<CommandOf<'AttachVolume'>, 'force' | 'node'>,
): Volume {
  const { move } = volume.status
  const localReplica = findReplica(volume, node)

  if (heldSource(volume)?.node === node) {
    refuseVolume(
      volume,
      `cannot be used on ${node}: another replica is taking its place`,
      `wait for operation ${move?.operation}, or cancel it`,
    )
  }

  // A move can still be running after its source replica is gone. It knows that replica only by its
  // node, and would take a new diskless client there for it. A move of snapshots alone (empty
  // `toNode`) has no source replica.
  const isLeaving = localReplica
    ? localReplica.phase === 'Deleting'
    : move?.fromNode === node && move.toNode !== ''
  if (isLeaving) {
    // A retired replica stays until another is proven current.
    const obstacle = whyNoneCurrent(state, volume) ?? whyNotWritable(state, volume)
    const details = obstacle ? [obstacle.problem, obstacle.remedy] : whyKept(state, volume, node)
    refuseVolume(volume, `is still being removed from ${node}`, ...details)
  }

  // Its peers refuse it until it has stepped down.
  if (isReplaced(volume, node)) refuseVolumeInUse(volume, `is still being detached from ${node}`)

  if (localReplica && isDiskful(localReplica)) {
    requireLocalData(state, volume, localReplica, force)
    return volume
  }

  if (!isDisklessWriter(volume, node)) requireRemoteAccess(state, volume, node)

  requireRemoteData(state, volume, node)
  requireDisklessSupport(state, volume, node)
  return localReplica ? volume : addDisklessClient(state, volume, node)
}

/** What a retired replica on the node waits for beside a current one; empty if there is nothing. */
function whyKept(state: StateView, volume: Volume, node: string): readonly string[] {
  const current = replicasWithAllWrites(state, volume)
  const behind = dataReplicas(volume).filter((replica) => !current.includes(replica))
  if (!volume.status.retiredNodes?.includes(node) || behind.length === 0) return []

  return [
    `it keeps its data until the replica on ${behind.map((one) => one.node).join(' or ')} is in sync`,
    ...behind.flatMap((replica) => remedyForNoSource(state, volume, replica)),
  ]
}

/** Raises FAILED_PRECONDITION unless the replica has every write, or `force` accepts its data. */
function requireLocalData(
  state: StateView,
  volume: Volume,
  replica: Replica,
  force: boolean,
): void {
  const { message, node, phase, replication } = replica
  if (showsAllWrites(state, volume, replica)) return

  const isComplete = /^(UpToDate|Consistent|Outdated)$/.test(replication?.disk ?? '')
  if (!isComplete) {
    const problem = `its replica there is ${phase}${message ? `, ${message}` : ''}`
    const remedies = [
      ...remedyForNoData(state, volume),
      ...remedyForNoSource(state, volume, replica),
    ]

    refuseVolume(volume, `cannot be used on ${node}: ${problem}`, ...remedies)
  }

  // Nobody has to give up a write that an online replica has.
  if (force && replicasWithAllWrites(state, volume).length === 0) return

  const { problem, remedy } = whyNotCurrent(state, volume, replica) ?? {
    problem: 'DRBD has marked it as outdated',
    remedy: `to accept its data: keelson volume attach ${volume.meta.name} --node ${node} --force`,
  }

  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `the data of volume "${volume.meta.name}" on ${node} may be outdated`,
    { reason: 'breaks-redundancy', details: [problem, remedy] },
  )
}

/** What ends the wait if no online replica is known to have every write; empty if one is. */
export function remedyForNoData(state: StateView, volume: Volume): readonly string[] {
  if (replicasWithAllWrites(state, volume).length > 0) return []

  const obstacle = whyNoneCurrent(state, volume)
  if (obstacle) return [obstacle.problem, obstacle.remedy]

  const offline = replicaNodes(volume).filter((node) => !isOnline(state, node))
  return offline.length > 0 ? [`bring ${offline.join(' or ')} back`] : []
}

/** What ends the wait of a replica that reaches none of those with every write; else empty. */
function remedyForNoSource(state: StateView, volume: Volume, replica: Replica): readonly string[] {
  const sources = replicasWithAllWrites(state, volume).map(({ node }) => node)
  if (sources.length === 0 || sources.some((node) => isConnected(replica, node))) return []

  const names = sources.join(' or ')
  return [`restore the replication link from ${replica.node} to ${names}, or use it on ${names}`]
}

/** A diskless writer borrows quorum from any peer, so it cannot keep each write on two disks. */
function requireRemoteAccess(state: StateView, volume: Volume, node: string): void {
  if (allowsRemoteAccess(state, volume.spec.storageClass)) return

  const nodes = dataReplicas(volume).map((replica) => replica.node)
  refuseVolume(
    volume,
    `has no replica on ${node}, and allows only local access`,
    `use it on ${nodes.join(' or ')}, or move a replica first: keelson volume replica migrate ${volume.meta.name} --node ${nodes.at(-1)} --to ${node}`,
    'nodes without storage need a class with --access remote',
  )
}

/** Raises FAILED_PRECONDITION unless a diskless node can read from a current replica. */
function requireRemoteData(state: StateView, volume: Volume, node: string): void {
  const { meta, status } = volume
  const { discardingNode } = status

  // DRBD keeps a client away from older data, but not from data that has diverged.
  const obstacle =
    discardingNode === undefined
      ? whyNoCurrentSource(state, volume, findReplica(volume, node))
      : {
          problem: `the replica on ${discardingNode} has diverged`,
          remedy:
            'attach it on a node with a replica, or wait until that one is resynced or replaced',
        }
  if (!obstacle) return

  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `volume "${meta.name}" has no replica on ${node}, and ${obstacle.problem}`,
    { reason: 'breaks-redundancy', details: [obstacle.remedy] },
  )
}

/** Whether the node is attached, but the last reports would not let it be promoted. */
export function awaitsCurrentReplica(state: StateView, volume: Volume, node: string): boolean {
  const writer = findWriter(volume, node)
  const replica = findReplica(volume, node)
  if (!writer || !replica || replica.replication?.role === 'Primary') return false
  if (writer.stage !== 'Waiting' && !writer.isUnconfirmed) return false

  return isDiskful(replica)
    ? !showsAllWrites(state, volume, replica)
    : whyNoCurrentSource(state, volume, replica) !== undefined
}

/** Raises FAILED_PRECONDITION unless a client on the node can use the volume. */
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

  const target = volume.status.replicas.find((replica) => replica.node === node)
  const source = volume.status.replicas.find((replica) => replica.node === first.node)
  if (!source?.replication) return

  // With fewer disks, both nodes would freeze, and neither may continue alone.
  const inSyncCount = inSyncWith(state, volume, source).length
  const needed = wantedCopies(volume)
  if (inSyncCount < needed && !writesAloneByDesign(state, volume)) {
    const problem = `${first.node} has ${inSyncCount} of the ${needed} replicas in sync that this needs`
    refuseVolume(volume, `cannot be shared: ${problem}`, 'wait for the resync')
  }

  if (!target) return

  // Two diskless nodes have no connection to each other, and the target may read from any replica.
  const areBothDiskless = !isDiskful(source) && !isDiskful(target)
  const requiredPeers = areBothDiskless ? dataReplicas(volume) : [target]
  const missing = requiredPeers.find((peer) => !isConnected(source, peer.node))
  if (missing) {
    refuseVolume(volume, `cannot be shared: ${first.node} is not connected to ${missing.node}`)
  }
}
