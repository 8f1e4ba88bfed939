/**
 * Simulates agents' reports for tests of long-running operations. Unlike `convergedReport`, a
 * replica syncs only from a reachable, current peer.
 */

import {
  type DesiredItem,
  type DesiredReplica,
  type ObservedItem,
  type ObservedReplica,
  type ObservedState,
  type Replica,
  wasProvisioned,
} from '@keelson/shared/model'
import { decodeItem, type ItemSpec } from '@keelson/shared/node-items'
import { isOnline } from '../../kinds/index.ts'
import { deriveDesiredState } from '../../nodes/dispatch/index.ts'
import type { StateView } from '../../state/index.ts'
import { replicationState } from '../replicated.ts'
import { convergedReport } from '../report.ts'

/** The next report of a node. It depends only on the state, so it survives a leader change. */
export function nextReport(state: StateView, node: string): ObservedState {
  const desired = deriveDesiredState(state, node)
  const report = convergedReport(state, node, desired)
  const hasReturned = [...state.volumes.values()].some(({ status }) =>
    status.replicas.some((one) => one.node === node && one.phase === 'Unknown'),
  )
  return {
    ...report,
    // A full report begins a session, before which the node may have rebooted.
    full: hasReturned,
    replicas: report.replicas.map((item, index) =>
      withDrbdState(state, node, desired.replicas[index]!, item),
    ),
    items: (report.items ?? []).map((item, index) =>
      withResult(state, node, desired.items![index]!, item),
    ),
    diskTasks: (desired.diskTasks ?? []).map(({ id }) => ({ id, phase: 'Ready', message: '' })),
  }
}

/** Whether a replica last reported that it has all data. */
export function isUpToDate(replica: Replica): boolean {
  return replica.replication ? replica.replication.disk === 'UpToDate' : wasProvisioned(replica)
}

function withDrbdState(
  state: StateView,
  node: string,
  desired: DesiredReplica,
  item: ObservedReplica,
): ObservedReplica {
  if (!desired.replication || desired.intent === 'Absent') return item
  const { firstSync, parked, peers } = desired.replication
  const { replicas } = state.volumes.get(state.nodeIndex.volumeByUid(desired.volumeUid)!)!.status
  const replicaOn = (name: string): Replica => replicas.find((one) => one.node === name)!
  const own = replicaOn(node)
  const dataPeers = peers
    .filter(({ role }) => role === 'Diskful')
    .map((peer) => replicaOn(peer.node))
  const reachable = dataPeers.filter((peer) => isOnline(state, peer.node) && wasProvisioned(peer))
  const reachesAll = reachable.length === dataPeers.length
  const hasData =
    isUpToDate({ ...own, ...own.lastWords }) ||
    (wasProvisioned(own) && (reachable.some(isUpToDate) || (firstSync && reachesAll)))
  const apart = new Map(
    peers.filter((peer) => !isOnline(state, peer.node)).map((peer) => [peer.node, 0]),
  )
  const isSyncing = desired.role === 'Diskful' && !parked && !hasData
  const voters = peers.filter(({ role }) => role !== 'Diskless')
  const absent = voters.filter((peer) => apart.has(peer.node))
  const replication = replicationState(desired, {
    apart,
    ...(isSyncing && { disk: 'Inconsistent' }),
    ...(desired.replication.quorum && { quorum: absent.length * 2 <= voters.length }),
  })!
  const { verifiedToken: _, ...unverified } = item
  return { ...(reachesAll ? item : unverified), replication, epoch: desired.replication.epoch ?? 0 }
}

const LAYER = { id: '0'.repeat(64), lengthBytes: 1024, sha256: '0'.repeat(64) }

function withResult(
  state: StateView,
  node: string,
  { intent, kind, spec, uid }: DesiredItem,
  item: ObservedItem,
): ObservedItem {
  if (intent === 'Absent') return item
  if (kind === 'image') {
    const written = decodeItem('image', 'spec', spec).volumes.map((volume) => volume.uid)
    return { ...item, status: { format: 'raw', sizeBytes: 2 ** 20, written } }
  }
  if (kind === 'backupJob') return { ...item, status: { layers: [LAYER], repositories: 0 } }
  const { diskCopy } = spec as ItemSpec<'machine'>
  if (diskCopy) {
    const copy = { id: diskCopy.id, state: diskCopy.isSwitching ? 'Complete' : 'Mirrored' }
    return { ...item, status: { ...item.status, diskCopy: copy } }
  }
  const vm = [...state.virtualMachines.values()].find(({ meta }) => meta.uid === uid)?.status
  if (vm?.targetNode !== node) return item
  const isShared = vm.disks.every(({ volume }) =>
    state.volumes.get(volume)!.status.attachments?.some((one) => one.node === node),
  )
  return {
    ...item,
    status: { state: isShared && isOnline(state, vm.node) ? 'Running' : 'Stopped' },
  }
}
