/**
 * Stops the copies into a thin pool that has reached its reserve. They fitted when they began, but
 * the pool's other volumes have grown since. Storage migrations and imports make the same check in
 * their own steps.
 */
import {
  type Operation,
  type OperationKind,
  type Replica,
  subjectName,
  type Volume,
} from '@keelson/shared/model'
import { tryFailOperation } from '../../../operations/index.ts'
import {
  type Draft,
  dataReplicas,
  firstReplica,
  incomingBytesOf,
  incomingSnapshotBytes,
  type StateView,
} from '../../../state/index.ts'
import { imageCacheVolumeIn, pendingImageWrites } from '../image-copy/index.ts'
import { whyReserveIsUsed } from '../replica/pool-space.ts'
import { withStatus } from '../replica/status.ts'
import { markDeleting } from '../volume/volume.ts'

/** A volume with those of its replicas whose pools still receive data from an operation. */
type Receiver = readonly [volume: Volume | undefined, replicas: readonly Replica[]]

type FindReceivers = (state: StateView, operation: Operation) => readonly Receiver[]

const RECEIVERS: Partial<Record<OperationKind, FindReceivers>> = {
  VolumeClone: newVolume,
  SnapshotRestore: newVolume,
  BackupRestore: (state, { meta }) =>
    (state.table('dataBackupRestore').get(meta.name)?.volumes ?? []).map(({ name }) =>
      unfilledReplicas(state.volumes.get(name)),
    ),
  // A new replica is the last one. The others may be leaving a full pool.
  ReplicaAdd: (state, operation) => [newestReplica(state.volumes.get(subjectName(operation)))],
  VolumeMove(state, operation) {
    const volume = state.volumes.get(subjectName(operation))
    const snapshots = state.nodeIndex.snapshotsOf(subjectName(operation))
    return [newestReplica(volume), ...[...snapshots].map((name) => unfilledCopies(state, name))]
  },
  SnapshotCreate: (state, operation) => [unfilledCopies(state, subjectName(operation))],
}

/** Fails and undoes an operation whose copy has reached a reserve. Returns whether it has. */
export function stopAtReserve(draft: Draft, operation: Operation): boolean {
  const { state } = draft
  for (const [volume, replicas] of RECEIVERS[operation.kind]?.(state, operation) ?? []) {
    if (!volume || replicas.length === 0) continue

    const shortage = whyReserveIsUsed(state, withStatus(volume, { replicas }))
    if (shortage === undefined) continue

    dropUnwrittenImage(draft, volume)
    return tryFailOperation(draft, operation, shortage)
  }

  return false
}

function newVolume(state: StateView, operation: Operation): readonly Receiver[] {
  return [unfilledReplicas(state.volumes.get(subjectName(operation)))]
}

function unfilledReplicas(volume: Volume | undefined): Receiver {
  return [
    volume,
    volume ? dataReplicas(volume).filter((one) => incomingBytesOf(volume, one) > 0) : [],
  ]
}

function newestReplica(volume: Volume | undefined): Receiver {
  const newest = volume && dataReplicas(volume).at(-1)
  return [volume, unfilledReplicas(volume)[1].filter((one) => one === newest)]
}

function unfilledCopies(state: StateView, name: string): Receiver {
  const snapshot = state.snapshots.get(name)
  const volume = snapshot && state.volumes.get(snapshot.spec.volume)
  if (!volume) return [undefined, []]

  const copies = snapshot.status.replicas.filter((one) => incomingSnapshotBytes(snapshot, one) > 0)
  return [
    volume,
    dataReplicas(volume).filter(({ node }) => copies.some((one) => one.node === node)),
  ]
}

/** The node writes an image to its cache volume even if no volume waits for it. */
function dropUnwrittenImage(draft: Draft, volume: Volume): void {
  const { state } = draft
  const image = state.table('image').get(volume.spec.image ?? '')
  const first = firstReplica(volume)
  if (
    !image ||
    !first ||
    whyReserveIsUsed(state, withStatus(volume, { replicas: [first] })) === undefined
  ) {
    return
  }

  const name = imageCacheVolumeIn(state, image, first)
  const cache = pendingImageWrites(state, image, first.node).find(({ meta }) => meta.name === name)
  if (cache) markDeleting(draft, cache)
}
