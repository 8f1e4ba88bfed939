/**
 * Copies a volume's snapshots to a replica that lacks them, because it was rebuilt or added after
 * they were taken. The copy is a move that has neither a `fromNode` nor a `toNode`, and gives way
 * to every change of the replicas.
 */
import {
  isExpendable,
  isNearReserve,
  plural,
  type Replica,
  type Snapshot,
  snapshotCopies,
  takesNewWork,
  type Volume,
  whyPoolClosed,
} from '@keelson/shared/model'
import { claimsOn, type StepResult, startOperation, type Wait } from '../../../operations/index.ts'
import {
  createTally,
  type Draft,
  dataReplicas,
  poolId,
  type StateView,
  storedSchemaVersions,
} from '../../../state/index.ts'
import { withoutMove } from './move-ends.ts'
import { putMove } from './move-start.ts'
import {
  areCopiesSettled,
  copyOn,
  isInFailingPool,
  isMovable,
  movableSnapshots,
  restoreInProgress,
} from './snapshot-copies.ts'
import { type SnapshotDelivery, totalDataBytes, whyCannotReceive } from './snapshot-target.ts'
import {
  isTransferred,
  transferProblem,
  transfersOn,
  whyUnreachable,
  withTransfer,
} from './transfer.ts'
import { volumeSubject } from './volume-record.ts'

/** The pause after a move has failed or was cancelled, so that a copy is not tried endlessly. */
const RETRY_AFTER_MS = 10 * 60_000

/** The first schema version with moves that have no source node. */
const SCHEMA = 26

/** Snapshots of one volume on the same nodes have one key, so there are few keys to check. */
const snapshotsByHolders = createTally((snapshot: Snapshot) => {
  const nodes = snapshot.status.replicas.map(({ node }) => node)
  return isMovable(snapshot) ? [snapshot.spec.volume, ...nodes].join(' ') : ''
})

/** The volumes with a replica that lacks one of their snapshots. */
export function volumesLackingSnapshots(state: StateView): readonly string[] {
  // During an upgrade, a coordinator that cannot finish such a move may still become the leader.
  if (storedSchemaVersions(state.cluster.get('info')).written < SCHEMA) return []

  const names = [...snapshotsByHolders(state.snapshots).keys()].flatMap((key) => {
    const [name = '', ...holders] = key.split(' ')
    const volume = state.volumes.get(name)
    return volume && receivers(volume).some(({ node }) => !holders.includes(node)) ? name : []
  })

  return [...new Set(names)].sort()
}

/** Starts to copy the missing snapshots to one replica, if that is possible now. */
export function repairSnapshots(draft: Draft, volume: Volume): void {
  const { state } = draft
  const subject = volumeSubject(volume)
  if (claimsOn(state, subject).length > 0 || hasJustFailed(draft, subject)) return

  const [repair] = receivers(volume).flatMap((target) => planRepair(state, volume, target) ?? [])
  if (!repair) return

  const { snapshots, source, target } = repair
  const message = `copying ${plural(snapshots.length, 'snapshot')} from ${source} to ${target.node}/${target.pool}`
  const operation = startOperation(draft, 'VolumeMove', subject, message)
  const move = { fromNode: '', toNode: '', operation }
  putMove(draft, volume, withTransfer(state, volume, move, snapshots, target, source))
}

/** Ends a repair once all its copies are permanent. */
export function finishRepair(draft: Draft, volume: Volume): StepResult<Volume> {
  const isDone =
    isTransferred(draft.state, volume) && areCopiesSettled(draft, volume, volume.status.move!)

  return isDone ? [withoutMove(draft, volume), 'copied the missing snapshots'] : undefined
}

/** A snapshot gains no copy while a volume is created from it, so a repair waits for that. */
export function restoreWaits(state: StateView, volume: Volume): readonly Wait[] {
  return movableSnapshots(state, volume)
    .flatMap((snapshot) => restoreInProgress(state, snapshot) ?? [])
    .map((name) => ({
      reason: `the restore of volume "${name}"`,
      remedy: `keelson volume show ${name}`,
    }))
}

/** The replicas that should have every snapshot. None while the volume has more urgent needs. */
function receivers(volume: Volume): readonly Replica[] {
  if (volume.status.phase !== 'Ready' || volume.status.move) return []
  return dataReplicas(volume).filter(({ leavesSnapshots }) => !leavesSnapshots)
}

function hasJustFailed({ stamp, state }: Draft, subject: string): boolean {
  return [...state.operations.values()].some(
    (operation) =>
      operation.kind === 'VolumeMove' &&
      operation.subject === subject &&
      operation.phase !== 'Succeeded' &&
      stamp.now - (operation.finishedAt ?? 0) < RETRY_AFTER_MS,
  )
}

/** The snapshots that `target` lacks and one node can send: all, or else the unscheduled ones. */
function planRepair(
  state: StateView,
  volume: Volume,
  target: Replica,
): (SnapshotDelivery & { readonly source: string }) | undefined {
  const { node } = target
  const pool = state.nodeIndex.candidate(poolId(node, target.pool))
  const isOpen = pool && !whyPoolClosed(pool.pool) && !isInFailingPool(state, target)
  if (!isOpen || !takesNewWork(state.nodes.get(node)) || !isIdle(state, node)) return undefined

  const missing = movableSnapshots(state, volume).filter(
    (snapshot) =>
      snapshot.status.replicas.every((copy) => copy.node !== node) &&
      !restoreInProgress(state, snapshot),
  )

  const source = missing
    .flatMap(snapshotCopies)
    .filter((copy) => copy.phase === 'Ready')
    .sort((a, b) => Number(isInFailingPool(state, a)) - Number(isInFailingPool(state, b)))
    .find((copy) => isIdle(state, copy.node) && !whyUnreachable(state, copy.node, node))?.node
  if (source === undefined) return undefined

  const available = missing.filter((snapshot) => copyOn(snapshot, source)?.phase === 'Ready')
  const unscheduled = available.filter((snapshot) => !isExpendable(snapshot))

  // A pool near its reserve would evict scheduled snapshots again at once.
  const freeBytes = pool.freeBytes - totalDataBytes(available)
  const wouldEvict = pool.thin && isNearReserve({ ...pool, freeBytes }, pool.promisedBytes)
  return (wouldEvict ? [unscheduled] : [available, unscheduled])
    .map((snapshots) => ({ snapshots, source, target }))
    .find((repair) => repair.snapshots.length > 0 && !whyCannotReceive(state, volume, repair))
}

/** A repair is not throttled, so a node gets a repair only while it has no other transfer. */
function isIdle(state: StateView, node: string): boolean {
  return transferProblem(state, node) === undefined && transfersOn(state, node).length === 0
}
