/**
 * Detects writes that only one of two connected DRBD 8.4 replicas has, and refuses changes that
 * could lose them. DRBD considers both UpToDate, and its next resync can go in either direction, so
 * an administrator has to choose.
 */
import { formatSize, OUT_OF_SYNC, type Replica, type Volume } from '@keelson/shared/model'
import { type Draft, isLimitedToTwoNodes, type StateView } from '../../../state/index.ts'
import { refuseVolume } from '../../common/refuse.ts'
import { hasCondition, withCondition, withoutConditions } from './conditions.ts'

/**
 * Describes the writes that `source` has and `target` lacks, although DRBD 8.4 shows the two as
 * connected and UpToDate. Undefined if there are none, or if the out-of-sync blocks may have
 * another cause.
 */
export function describeUnsentWrites(
  state: StateView,
  volume: Volume,
  source: Replica,
  target: Replica,
): string | undefined {
  const peer = source.replication?.peers.find(({ node }) => node === target.node)
  if (!peer?.outOfSyncBytes || peer.replication !== 'Established') return undefined

  const disks = [peer.disk, source.replication?.disk, target.replication?.disk]
  // Only on DRBD 8.4 do such blocks prove a difference. DRBD 9 also marks blocks that both replicas
  // got from a third node.
  if (disks.some((disk) => disk !== 'UpToDate') || !isLimitedToTwoNodes(state, volume)) {
    return undefined
  }

  // Unsent writes are marked on one node only, whereas a verify or resize marks blocks on both. The
  // nodes report one after the other, so also ignore the marks while either of those runs.
  const { actualSizeBytes, verification } = volume.status
  if (verification && verification.finishedAt === undefined) return undefined
  if (actualSizeBytes !== volume.spec.sizeBytes) return undefined
  if (target.replication?.peers.some(({ outOfSyncBytes }) => outOfSyncBytes > 0)) return undefined

  return `${source.node} has ${formatSize(peer.outOfSyncBytes)} of writes that ${target.node} lacks`
}

/** Sets or removes the OutOfSync condition after a report, with an event when it appears. */
export function updateOutOfSyncCondition(draft: Draft, volume: Volume): Volume {
  const message = findProblem(draft.state, volume)
  if (message === undefined) return withoutConditions(volume, (type) => type === OUT_OF_SYNC)

  const isNew = !hasCondition(volume, OUT_OF_SYNC)
  if (isNew) draft.event('Warning', OUT_OF_SYNC, `volume/${volume.meta.name}`, message)

  const condition = { type: OUT_OF_SYNC, reason: 'UnsentWrites', message }
  return withCondition(volume, condition, draft.stamp.now)
}

/** Raises FAILED_PRECONDITION for a change that could overwrite or hide unsent writes. */
export function refuseWhileOutOfSync(state: StateView, volume: Volume): void {
  const problem = findProblem(state, volume)
  if (problem !== undefined) refuseVolume(volume, 'has replicas that are out of sync', problem)
}

/**
 * Describes the first pair of connected replicas of which one has writes that the other lacks, with
 * the remedy. Undefined if there is no such pair.
 */
function findProblem(state: StateView, volume: Volume): string | undefined {
  const replicas = volume.status.replicas.filter(({ phase }) => phase !== 'Deleting')
  for (const source of replicas) {
    for (const target of replicas) {
      const writes = describeUnsentWrites(state, volume, source, target)
      if (writes === undefined) continue
      return `${writes}; to keep them, detach the volume from ${target.node} and run on that node: drbdadm invalidate ${volume.meta.name}`
    }
  }

  return undefined
}
