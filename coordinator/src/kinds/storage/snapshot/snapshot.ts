/** Creates snapshots, singly or as a consistency group, and deletes them. */

import {
  formatSize,
  isConsistencyGroupOpen,
  localName,
  type Replica,
  type Snapshot,
  type SnapshotMoment,
  type Volume,
} from '@keelson/shared/model'
import { requireNoConflict, startOperation } from '../../../operations/index.ts'
import {
  createDraft,
  type Draft,
  dataReplicas,
  MAXIMUM_WRITES,
  poolId,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { idFor } from '../../common/ids.ts'
import { findSnapshot, findVolume, newMeta, requireUnusedName } from '../../common/lookup.ts'
import { refuseInvalid, refuseOccupied, refuseVolume } from '../../common/refuse.ts'
import { requireSnapshotCapacity } from '../replica/allocation.ts'
import { disconnectedFromWriter, disconnectedReplicaPair } from '../replica/connections.ts'
import { refuseWhileOutOfSync } from '../replica/out-of-sync.ts'
import { requireAvailable } from '../replica/volume-record.ts'
import { abortSnapshot, writerNodes } from './consistency-group.ts'
import { unprovenSources } from './sources.ts'

/** Takes a snapshot on every node with data of the volume. */
export function decideCreateSnapshot(
  state: StateView,
  command: CommandOf<'CreateSnapshot'>,
): Decision {
  const { labels, name, stamp } = command
  const volume = findVolume(state, command.volume)
  const draft = createDraft(state, stamp)
  requireUnusedName('snapshot', state.snapshots.get(name), stamp)

  const sources = snapshotSourceReplicas(state, volume)
  const requested = { name, uid: stamp.uid, volume, sources }

  // The snapshots of several replicas must be taken at the same point in time, as a group.
  const isGroup = sources.length > 1
  const operation = takeSnapshots(draft, [requested], labels, isGroup)
  return draft.decision({ name, operation })
}

/** Takes snapshots of several volumes at a single point in time. */
export function decideCreateSnapshotGroup(
  state: StateView,
  command: CommandOf<'CreateSnapshotGroup'>,
): Decision {
  const { labels, name, stamp, uids, volumes: names } = command
  const volumes = names.map((volume) => findVolume(state, volume))
  const draft = createDraft(state, stamp)
  const requested = volumes.map((volume) => ({ volume, name: groupMemberId(state, name, volume) }))
  const snapshots = requested.map((member) => member.name)
  for (const id of snapshots) requireUnusedName('snapshot', state.snapshots.get(id), stamp)

  const items = requested.map(({ volume, ...member }, index) => {
    if (volume.status.replicas.some(({ drbdNodeId }) => drbdNodeId === undefined)) {
      refuseVolume(
        volume,
        'is not replicated, so its writes cannot be suspended for a group snapshot',
        'snapshot it separately, or use a storage class that always replicates',
      )
    }

    return { ...member, uid: uids[index]!, volume, sources: snapshotSourceReplicas(state, volume) }
  })

  const isGroup = true
  return draft.decision({
    name,
    snapshots,
    operation: takeSnapshots(draft, items, labels, isGroup),
  })
}

/** The ID of a volume's snapshot in a group. It is in the volume's tenant. */
function groupMemberId(state: StateView, group: string, { meta }: Volume): string {
  return idFor(state, 'snapshot', meta.tenant ?? '', `${group}-${localName(meta.name)}`)
}

/**
 * The replicas to snapshot: all data replicas, or just `only`, which is enough for a backup. Raises
 * an error if no snapshot can be taken now.
 */
export function snapshotSourceReplicas(
  state: StateView,
  volume: Volume,
  only?: Replica,
): readonly Replica[] {
  requireAvailable(state, volume, 'snapshot', 'cannot have a snapshot taken')

  const sources = only ? [only] : dataReplicas(volume)
  if (sources.some(({ phase }) => phase !== 'Ready')) {
    refuseVolume(volume, `is ${volume.status.phase}, a snapshot needs every replica Ready`)
  }

  refuseWhileOutOfSync(state, volume)

  // `only` needs just its connection to the writer. Otherwise all replicas must be connected.
  const disconnected = only
    ? disconnectedFromWriter(volume, only.node)
    : disconnectedReplicaPair(volume)
  if (disconnected) {
    refuseVolume(
      volume,
      `may have diverging replicas: ${disconnected[0]} is not connected to ${disconnected[1]}`,
    )
  }

  // A DRBD Primary without an attachment could still write, but would not be told to suspend I/O.
  const detaching = volume.status.replicas.find(
    ({ node, replication }) =>
      replication?.role === 'Primary' && !writerNodes(volume).includes(node),
  )
  if (detaching) {
    refuseVolume(volume, `is still primary on ${detaching.node}, being detached`, 'try again')
  }

  const { sizeBytes } = volume.spec
  const growth = `${formatSize(volume.status.actualSizeBytes)} to ${formatSize(sizeBytes)}`
  if (volume.status.actualSizeBytes !== sizeBytes) {
    refuseVolume(volume, `is growing from ${growth}; its replicas differ in size until then`)
  }

  for (const replica of sources) requireSnapshotCapacity(state, replica, sizeBytes)
  return sources
}

export interface SnapshotToTake {
  readonly name: string
  readonly uid: string
  readonly volume: Volume
  readonly sources: readonly Replica[]
}

/**
 * Whether the snapshots must be taken as a consistency group, with writes suspended. That applies
 * to several copies, and to a single copy of a replicated volume unless it is taken on the only
 * writing node, where it is atomic by itself.
 */
export function needsCoordination(items: readonly SnapshotToTake[]): boolean {
  if (items.flatMap(({ sources }) => sources).length > 1) return true

  return items.some(({ sources, volume }) => {
    if (dataReplicas(volume).length <= 1) return false

    const writers = writerNodes(volume)
    const isOnOnlyWriter = writers.length === 1 && writers[0] === sources[0]?.node
    return !isOnOnlyWriter
  })
}

/** A snapshot belongs to the tenant of its volume. */
function ownerOf({ meta: { tenant } }: Volume) {
  return tenant === undefined ? {} : { tenant }
}

/** Maximum nodes in one consistent snapshot, so that each step fits in one transaction. */
const MAXIMUM_NODES = MAXIMUM_WRITES - 24

/**
 * Stores a Pending snapshot for each item, starts the operation that takes them, and returns its
 * name. With `isGroup`, all are taken at one point in time, while the writing nodes suspend I/O.
 * Volumes without DRBD cannot be suspended, so their VM is paused instead, on `pausedNode`.
 */
export function takeSnapshots(
  draft: Draft,
  items: readonly SnapshotToTake[],
  labels: Readonly<Record<string, string>>,
  isGroup: boolean,
  pausedNode?: string,
): string {
  const { state, stamp } = draft
  const writers = isGroup ? items.flatMap(({ volume }) => writerNodes(volume)) : []
  if (pausedNode !== undefined) writers.push(pausedNode)

  const nodes = new Set([
    ...writers,
    ...items.flatMap(({ sources }) => sources.map((source) => source.node)),
  ])
  if (nodes.size > MAXIMUM_NODES) {
    refuseInvalid(
      `the volumes are on ${nodes.size} nodes, but a snapshot group can span at most ${MAXIMUM_NODES}`,
    )
  }

  if (writers.length > 0) requireSuspendable(state, items)

  // `moment` is the group's shared progress. Holding suspends writes and awaits current sources.
  const first = items[0]!
  const isProven = items.every(
    (one) => unprovenSources(state, one.volume, one.sources).length === 0,
  )

  const moment: SnapshotMoment = {
    uid: first.uid,
    stage: writers.length > 0 || !isProven ? 'Holding' : 'Taking',
    snapshots: items.map(({ name }) => name),
    heldMs: {},
    ...(pausedNode !== undefined && { pausedNode }),
  }

  for (const { name, sources, uid, volume } of items) {
    const { contentUid } = volume.status
    draft.put('snapshot', name, {
      meta: newMeta(name, labels, { ...stamp, uid }, ownerOf(volume)),
      spec: { volume: volume.meta.name },
      status: {
        phase: 'Pending',
        conditions: [],
        replicas: sources.map(newSnapshotReplica),
        sizeBytes: volume.spec.sizeBytes,
        ...(isGroup && { moment }),
        ...(contentUid !== undefined && { contentUid }),
      },
    })
  }

  for (const node of nodes) draft.touchNode(node)

  const volumeNames = items.map(({ volume }) => volume.meta.name).join(', ')
  const sizeBytes = items.reduce((sum, { volume }) => sum + volume.spec.sizeBytes, 0)
  const message = `taking a snapshot of ${volumeNames} (${formatSize(sizeBytes)})`
  return startOperation(draft, 'SnapshotCreate', `snapshot/${first.name}`, message, first.uid)
}

/**
 * Raises FAILED_PRECONDITION unless writes to the volumes can be suspended for a snapshot. No other
 * snapshot may be suspending them, the writing nodes must be online, and every pool must take
 * instant snapshots (`reflink`) instead of full copies.
 */
function requireSuspendable(state: StateView, items: readonly SnapshotToTake[]): void {
  for (const { sources, volume } of items) {
    const { name } = volume.meta
    const writers = writerNodes(volume)
    if (writers.length > 0) {
      requireAvailable(state, volume, 'freeze', 'cannot have a snapshot taken')
    }

    const offlineWriter = writers.find((node) => state.nodes.get(node)?.status.phase !== 'Online')
    if (offlineWriter !== undefined) {
      refuseVolume(
        volume,
        `is attached on ${offlineWriter}, which is offline: writes cannot be suspended`,
      )
    }

    const withoutReflink = sources.find(
      ({ node, pool }) => !state.pools.get(poolId(node, pool))?.status.reflink,
    )
    if (withoutReflink) {
      refuseOccupied(
        `pool ${withoutReflink.node}/${withoutReflink.pool} takes snapshots as full copies, and writes to ` +
          `volume "${name}" cannot be suspended that long`,
        'detach the volume first',
      )
    }
  }
}

function newSnapshotReplica({ node, pool }: Replica): Snapshot['status']['replicas'][number] {
  return { node, pool, phase: 'Pending', allocatedBytes: 0, copiedBytes: 0, message: '' }
}

/** Marks a snapshot for deletion. */
export function decideDeleteSnapshot(
  state: StateView,
  command: CommandOf<'DeleteSnapshot'>,
): Decision {
  const { name, stamp } = command
  const snapshot = findSnapshot(state, name)
  const draft = createDraft(state, stamp)
  if (snapshot.meta.deletionRequestedAt !== undefined) return draft.decision({ name })

  const { vmSnapshot } = snapshot.status
  if (vmSnapshot !== undefined) {
    refuseOccupied(
      `snapshot "${name}" is part of VM snapshot "${vmSnapshot}"`,
      `keelson vm snapshot delete ${vmSnapshot}`,
    )
  }

  refuseWhileGroupIsBeingTaken(snapshot)
  refuseWhileRead(state, snapshot)

  // Mark the snapshot for deletion and, if it is still being taken, cancel that operation.
  abortSnapshot(draft, snapshot, 'the snapshot was deleted')
  draft.event('Normal', 'SnapshotDeleting', `snapshot/${name}`, 'deletion requested')
  return draft.decision({ name })
}

/** Raises FAILED_PRECONDITION while a transfer, restore or rollback reads the snapshot. */
export function refuseWhileRead(state: StateView, snapshot: Snapshot): void {
  const { name } = snapshot.meta
  requireNoConflict(state, `snapshot/${name}`, 'delete', 'cannot be deleted')
}

/** A snapshot cannot be deleted alone while the rest of its consistency group is being taken. */
function refuseWhileGroupIsBeingTaken(snapshot: Snapshot): void {
  const { snapshots = [] } = snapshot.status.moment ?? {}
  if (snapshots.length < 2 || !isConsistencyGroupOpen(snapshot)) return

  refuseOccupied(
    `snapshot "${snapshot.meta.name}" is being taken together with ${snapshots.length - 1} more`,
    'wait for the snapshots, or cancel their operation',
  )
}
