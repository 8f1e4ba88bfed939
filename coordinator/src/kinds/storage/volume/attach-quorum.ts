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

  const hasNone = ({ replication }: Replica): boolean => replication?.quorum === false
  const own = volume.status.replicas.find((one) => one.node === node)
  if (own && isDiskful(own)) return hasNone(own)
  return dataReplicas(volume).every((one) => hasNone(one) || !isOnline(state, one.node))
}

/** Whether the node has an attachment that DRBD will not promote unless quorum is overridden. */
export function awaitsQuorumOverride(state: StateView, volume: Volume, node: string): boolean {
  const attachment = volume.status.attachments?.find((one) => one.node === node)
  const own = dataReplicas(volume).find((one) => one.node === node)
  if (!attachment || attachment.overridesQuorum) return false

  return own?.replication?.role === 'Secondary' && lacksQuorumOn(state, volume, node)
}

/**
 * Raises FAILED_PRECONDITION unless a node without quorum may be promoted. Every replica that it
 * does not reach must be offline. Without `force`, they must be fenced and the node current.
 */
export function requireQuorumOverride(
  state: StateView,
  volume: Volume,
  node: string,
  force: boolean,
): void {
  const { name } = volume.meta
  const problem = `has no quorum on node ${node}`
  const copies = dataReplicas(volume)
  const own = copies.find((one) => one.node === node)
  if (!own) refuseVolume(volume, problem, `no replica has quorum; see keelson volume show ${name}`)

  const missing = copies.filter((one) => one !== own && !isConnected(own, one.node))
  const nodes = missing.map((one) => one.node).join(', ')
  const quorate = missing.find((one) => isQuorate(state, one))
  const repair = `restore the replication link to ${nodes}`
  if (quorate) refuseVolume(volume, problem, `${repair}, or use ${quorate.node}, which has quorum`)
  if (missing.some((one) => isOnline(state, one.node))) refuseVolume(volume, problem, repair)

  const isPrimary = own.replication?.role === 'Primary'
  if (force && !isPrimary) return

  // Quorum guards against stale data and a second writer. Fencing rules out the second.
  if (!isPrimary && needsOnlyFencing(state, volume, own, missing)) {
    const unfenced = missing.find((one) => !isConfirmedOff(state, volume, one.node))?.node
    if (unfenced === undefined) return

    const confirm = `if ${unfenced} is powered off: keelson node confirm-off ${unfenced}`
    refuseVolume(volume, problem, `bring ${nodes} back online`, confirm)
  }

  const detach = isPrimary ? `keelson volume detach ${name}, then ` : ''
  refuseVolume(
    volume,
    problem,
    `bring ${nodes} back online`,
    `if that is impossible, continue with the data on ${node}, which may lack recent writes: ${detach}keelson volume attach ${name} --node ${node} --force`,
  )
}

function needsOnlyFencing(
  state: StateView,
  volume: Volume,
  own: Replica,
  missing: readonly Replica[],
): boolean {
  // A majority could return with a quorum of its own.
  if (missing.length === 0 || isMajority(missing.length, dataReplicas(volume).length)) return false

  // A restored cluster state does not know what such a node has written since the backup.
  if (missing.some(({ node }) => state.table('node').get(node)?.awaitsReport)) return false

  return replicasNewerThan(state, volume, own).length === 0
}
