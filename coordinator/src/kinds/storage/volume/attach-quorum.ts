/**
 * Decides when to override quorum for an attachment, because DRBD does not promote a node without
 * it.
 */
import { isDiskful, type Replica, type Volume } from '@keelson/shared/model'
import { isMajority, needsQuorum, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { refuseVolume } from '../../common/refuse.ts'
import { isConnected, isQuorate } from '../replica/connections.ts'
import { replicasNewerThan } from '../replica/newer-data.ts'
import { dataReplicas } from '../replica/preconditions.ts'
import { isConfirmedOff } from '../replica/unreachable-node.ts'

/** Whether the node has no quorum. A diskless node takes its quorum from the diskful ones. */
export function lacksQuorumOn(state: StateView, volume: Volume, node: string): boolean {
  if (!volume.status.initialized || !needsQuorum(state, volume)) return false

  const lacksQuorum = ({ replication }: Replica): boolean => replication?.quorum === false
  const localReplica = volume.status.replicas.find((replica) => replica.node === node)
  if (localReplica && isDiskful(localReplica)) return lacksQuorum(localReplica)
  return dataReplicas(volume).every(
    (replica) => lacksQuorum(replica) || !isOnline(state, replica.node),
  )
}

/** Whether the node has an attachment that DRBD will not promote unless quorum is overridden. */
export function awaitsQuorumOverride(state: StateView, volume: Volume, node: string): boolean {
  const attachment = volume.status.attachments?.find((candidate) => candidate.node === node)
  const localReplica = dataReplicas(volume).find((replica) => replica.node === node)
  if (!attachment || attachment.overridesQuorum) return false

  return localReplica?.replication?.role === 'Secondary' && lacksQuorumOn(state, volume, node)
}

/**
 * Raises FAILED_PRECONDITION unless a node without quorum may be promoted anyway. Every data
 * replica that it does not reach must be offline. Without `force`, those replicas must also be
 * fenced, and the node must be known to have every acknowledged write.
 */
export function requireQuorumOverride(
  state: StateView,
  volume: Volume,
  node: string,
  force: boolean,
): void {
  const { name } = volume.meta
  const problem = `has no quorum on node ${node}`
  const replicas = dataReplicas(volume)
  const localReplica = replicas.find((replica) => replica.node === node)
  if (!localReplica) {
    refuseVolume(volume, problem, `no replica has quorum; see keelson volume show ${name}`)
  }

  const missing = replicas.filter(
    (replica) => replica !== localReplica && !isConnected(localReplica, replica.node),
  )

  const missingNodes = missing.map((replica) => replica.node).join(', ')
  const quorate = missing.find((replica) => isQuorate(state, replica))
  const repairHint = `restore the replication link to ${missingNodes}`
  if (quorate) {
    refuseVolume(volume, problem, `${repairHint}, or use ${quorate.node}, which has quorum`)
  }

  if (missing.some((replica) => isOnline(state, replica.node))) {
    refuseVolume(volume, problem, repairHint)
  }

  // Quorum is overridden only at a promotion, so a node that is already primary must detach first.
  const isPrimary = localReplica.replication?.role === 'Primary'
  if (force && !isPrimary) return

  // Quorum guards against stale data and a second writer. If the data is current, fencing the
  // missing nodes is enough.
  if (!isPrimary && needsOnlyFencing(state, volume, localReplica, missing)) {
    const unfenced = missing.find((replica) => !isConfirmedOff(state, volume, replica.node))?.node
    if (unfenced === undefined) return

    const confirmHint = `if ${unfenced} is powered off: keelson node confirm-off ${unfenced}`
    refuseVolume(volume, problem, `bring ${missingNodes} back online`, confirmHint)
  }

  const detachFirst = isPrimary ? `keelson volume detach ${name}, then ` : ''
  refuseVolume(
    volume,
    problem,
    `bring ${missingNodes} back online`,
    `if that is impossible, continue with the data on ${node}, which may lack recent writes: ${detachFirst}keelson volume attach ${name} --node ${node} --force`,
  )
}

/**
 * Whether `localReplica` can safely be promoted without quorum once the nodes of the `missing`
 * (disconnected) replicas are fenced.
 */
function needsOnlyFencing(
  state: StateView,
  volume: Volume,
  localReplica: Replica,
  missing: readonly Replica[],
): boolean {
  // If the missing replicas are a majority, they could return and form their own quorum.
  if (missing.length === 0 || isMajority(missing.length, dataReplicas(volume).length)) return false

  // After a restore, it is unknown what a node has written since the backup until it reports.
  if (missing.some(({ node }) => state.table('node').get(node)?.awaitsReport)) return false

  return replicasNewerThan(state, volume, localReplica).length === 0
}
