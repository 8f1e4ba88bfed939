/**
 * Derives a node's behavior in the agent model from the cluster state, for tests of long-running
 * operations: an offline node is powered off, and a replica syncs only from a current peer.
 */
import {
  type DesiredReplica,
  type ObservedState,
  type Replica,
  wasProvisioned,
} from '@keelson/shared/model'
import { isOnline } from '../../kinds/index.ts'
import { deriveDesiredState } from '../../nodes/dispatch/index.ts'
import type { StateView } from '../../state/index.ts'
import { convergedReport } from '../agent-model.ts'
import { acceptsPeer, type ReplicationFaults } from '../replicated.ts'

/** The next report of a node. It depends only on the state, so it survives a leader change. */
export function nextReport(state: StateView, node: string): ObservedState {
  const report = convergedReport(state, node, deriveDesiredState(state, node), {
    finishesTasks: true,
    replication: (replica) => drbdFaults(state, node, replica),
    hasArrived: (uid) => canMigrate(state, node, uid),
  })

  // A full report begins a session, before which the node may have rebooted.
  const hasReturned = [...state.volumes.values()].some(({ status }) =>
    status.replicas.some((one) => one.node === node && one.phase === 'Unknown'),
  )

  return { items: [], ...report, full: hasReturned }
}

/** Whether a replica last reported that it has all data. */
export function isUpToDate(replica: Replica): boolean {
  return replica.replication ? replica.replication.disk === 'UpToDate' : wasProvisioned(replica)
}

function drbdFaults(state: StateView, node: string, desired: DesiredReplica): ReplicationFaults {
  const { firstSync, parked, peers } = desired.replication!
  const volume = state.volumes.get(state.nodeIndex.volumeByUid(desired.volumeUid)!)!
  const { replicas } = volume.status
  const replicaOn = (name: string): Replica => replicas.find((one) => one.node === name)!

  const own = replicaOn(node)
  const dataPeers = peers
    .filter(({ role }) => role === 'Diskful')
    .map((peer) => replicaOn(peer.node))

  const reachable = dataPeers.filter(
    (peer) =>
      isOnline(state, peer.node) &&
      wasProvisioned(peer) &&
      acceptsPeer(desired.replication!, peer.node),
  )

  const reachesAll = reachable.length === dataPeers.length
  const hasData =
    isUpToDate(own) ||
    own.replication?.disk === 'Unconfigured' ||
    (wasProvisioned(own) && (reachable.some(isUpToDate) || (firstSync && reachesAll)))

  const isSyncing = desired.role === 'Diskful' && !parked && !hasData

  const offline = peers.filter((peer) => !isOnline(state, peer.node))
  return {
    apart: new Map(offline.map((peer) => [peer.node, 0])),
    ...(isSyncing && { disk: 'Inconsistent' }),
  }
}

/** A guest needs its source node, and its disks attached on the target. */
function canMigrate(state: StateView, target: string, uid: string): boolean {
  const status = [...state.virtualMachines.values()].find(({ meta }) => meta.uid === uid)?.status
  if (status?.targetNode !== target) return false

  const isShared = status.disks.every(({ volume }) =>
    state.volumes.get(volume)!.status.attachments?.some(({ node }) => node === target),
  )

  return isShared && isOnline(state, status.node)
}
