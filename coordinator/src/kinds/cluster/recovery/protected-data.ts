/**
 * Records which data a node had when the cluster state was restored. The restored records can mark
 * that data as obsolete although it has been in use since the backup, so orders to destroy it are
 * withheld from the node; see `nodes/dispatch/held-deletions.ts`.
 */
import { contentUidOf, isDiskful, isHidden, type ObservedState } from '@keelson/shared/model'
import { createDraft, type NodeRecord, poolId, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findNode } from '../../common/lookup.ts'
import { tasksOf } from '../../storage/disk/task.ts'

/** The ID that protects the contents of the disks that a pool would wipe when it is created. */
export function poolWipeId(poolUid: string): string {
  return `wipe/${poolUid}`
}

/**
 * Lists the IDs to protect on a node after a cluster restore, so that outdated records cannot
 * destroy its data. They identify replicas, snapshots and pools that must not be deleted, and disk
 * wipes and other disk tasks that must not run again. `observed` is the node's first full report.
 */
export function findData(
  state: StateView,
  node: string,
  observed: ObservedState,
): readonly string[] {
  const replicas = observed.replicas.filter(({ phase }) => phase !== 'Absent')
  const snapshotsAndPools = [...observed.snapshots, ...observed.pools].filter(
    ({ phase }) => phase !== 'Absent',
  )

  const reportedUids = new Set([
    ...replicas.map(({ volumeUid }) => volumeUid),
    ...snapshotsAndPools.map(({ uid }) => uid),
  ])

  // Protect reported replicas even if they have no record. A restored operation could add a replica
  // that the node already has, and delete its data when rolling back.
  const diskful = replicas.filter(({ replication }) => replication?.disk !== 'Diskless')
  const poolUids = [...state.nodeIndex.poolsOn(node)].map((id) => state.pools.get(id)!.meta.uid)

  // Protect each recorded replica and snapshot, unless the report proves that it is gone.
  const recorded = recordedData(state, node).filter(
    (data) => reportedUids.has(data.uid) || !isAbsentFromPool(state, node, observed, data),
  )

  const ids = [
    ...diskful.map(({ volumeUid }) => volumeUid),
    ...recorded.map(({ uid }) => uid),
    // A pool that the node does not report may have been deleted after the backup, and its disks
    // reused. Creating the pool again must not wipe them.
    ...poolUids.map((uid) => (reportedUids.has(uid) ? uid : poolWipeId(uid))),
    ...unfinishedTaskIds(state, node, observed),
  ]

  return [...new Set(ids)]
}

/**
 * Whether a replica or snapshot that the node does not report is certainly gone: its pool is Ready,
 * and does not list it as an orphan either.
 */
function isAbsentFromPool(
  state: StateView,
  node: string,
  observed: ObservedState,
  { pool, uid }: RecordedData,
): boolean {
  const poolUid = state.pools.get(poolId(node, pool))?.meta.uid
  const poolReport = observed.pools.find((candidate) => candidate.uid === poolUid)
  if (poolReport?.phase !== 'Ready') return false

  // A long list of orphans ends with "and N more", and then cannot prove that the data is gone.
  const isOrphan = poolReport.orphans.some((orphan) => orphan.includes(uid))
  const isListTruncated = poolReport.orphans.some((orphan) => /^and \d+ more$/.test(orphan))
  return !isOrphan && !isListTruncated
}

/** The IDs of the node's recorded disk tasks that the node does not report as completed. */
function unfinishedTaskIds(state: StateView, node: string, observed: ObservedState): string[] {
  const finishedIds = new Set(
    observed.diskTasks?.flatMap(({ id, phase }) => (phase === 'Ready' ? id : [])),
  )

  return tasksOf(state, node).flatMap(({ id }) => (finishedIds.has(id) ? [] : id))
}

interface RecordedData {
  readonly uid: string
  readonly pool: string
}

/**
 * The pool and data UID of each replica and snapshot that the restored records place on the node.
 */
function recordedData(state: StateView, node: string): readonly RecordedData[] {
  const replicas = [...state.nodeIndex.volumesOn(node)].flatMap((name) => {
    const volume = state.volumes.get(name)!

    // A replica that missed a rollback still holds the earlier data, under `staleContentUid`.
    return volume.status.replicas
      .filter((replica) => replica.node === node && isDiskful(replica))
      .map(({ pool, staleContentUid }) => ({ pool, uid: staleContentUid ?? contentUidOf(volume) }))
  })

  const snapshots = [...state.nodeIndex.snapshotsOn(node)].flatMap((name) => {
    // Hidden snapshots only serve a clone or a backup, and no user can restore them.
    if (isHidden(name)) return []

    const { meta, status } = state.snapshots.get(name)!
    return status.replicas
      .filter((copy) => copy.node === node)
      .map(({ pool }) => ({ pool, uid: meta.uid }))
  })

  return [...replicas, ...snapshots]
}

/** Replaces the list of a node's protected data. */
export function withProtectedData(record: NodeRecord, ids: readonly string[]): NodeRecord {
  const { protectedData: _, ...node } = record
  return ids.length > 0 ? { ...node, protectedData: ids } : node
}

/**
 * Lifts the protection that a cluster restore put on the given data of a node, so that orders to
 * delete that data are sent to the node. `confirmed` names the resource whose deletion an
 * administrator has confirmed, for the event.
 */
export function decideUnprotectData(
  state: StateView,
  { confirmed, ids, node: name, stamp }: CommandOf<'UnprotectData'>,
): Decision {
  const draft = createDraft(state, stamp)
  const node: NodeRecord = findNode(state, name)
  const { protectedData = [] } = node

  const released = new Set(ids)
  const stillProtected = protectedData.filter((id) => !released.has(id))
  if (stillProtected.length === protectedData.length) return draft.decision({ name })

  draft.put('node', name, withProtectedData(node, stillProtected))
  draft.touchNode(name)
  if (confirmed) draft.event('Normal', 'DeletionConfirmed', `node/${name}`, confirmed)
  return draft.decision({ name })
}
