/**
 * Works out the volumes and snapshots that a request deletes, at once or through the operations
 * that it starts. It reads the request's own writes, so a dry run names what the real run deletes.
 */
import {
  isExpendable,
  isHidden,
  isImageCopy,
  type Move,
  type Operation,
  type OperationKind,
  type Replica,
  snapshotCopies,
  subjectName,
  type Volume,
} from '@keelson/shared/model'
import { recordOfOperation } from '../../operations/index.ts'
import type { Draft, StateView, Write } from '../../state/index.ts'
import { hasReplicaAt } from '../backups/backup/base.ts'
import { keepsScheduledCopy } from '../backups/backup/sweep.ts'
import type { Decision } from '../common/command.ts'
import { withStatus } from '../storage/replica/status.ts'
import { whyOldVolumeIsKept } from '../vms/boot-disk/volumes.ts'
import { volumesDeletedWithVm } from '../vms/vm/delete.ts'
import { pendingDiskMoves } from '../vms/vm/local-disks.ts'

/** A volume that is deleted, or that leaves some of its pools. */
interface Removal {
  readonly volume: string
  /** Absent if the whole volume is deleted. */
  readonly keeps?: (replica: Replica) => boolean
  /** The replicas that a storage migration gives it instead. */
  readonly gains?: readonly Replica[]
}

/** The state before the request, and the records after it. */
type After = Pick<Draft, 'get' | 'state'>

type RemovalsOf = (after: After, operation: Operation) => readonly Removal[]

const nothing: RemovalsOf = () => []

/** What each kind of operation will remove, apart from its own unfinished copies. */
const REMOVALS: Readonly<Record<OperationKind, RemovalsOf>> = {
  BackupCreate: nothing,
  BackupRestore: nothing,
  BackupVerify: nothing,
  BackupBrowse: nothing,
  DiskWipe: nothing,
  NodeDrain: byPlan,
  PoolDrain: byPlan,
  Rebalance: byPlan,
  ReplicaAdd: nothing,
  SnapshotCreate: nothing,
  SnapshotRestore: nothing,
  // Its response has the whole inventory that the operation works through.
  TenantDelete: nothing,
  VirtualMachineClone: nothing,
  VirtualMachineImport: nothing,
  VirtualMachineMove: byVmMigration,
  VirtualMachineReinstall: byBootChange,
  VirtualMachineRescue: byBootChange,
  VirtualMachineRollback: nothing,
  VolumeClone: nothing,
  VolumeExport: nothing,
  VolumeMigration: byStorageMigration,
  VolumeMove: byReplicaMove,
  VolumeResize: nothing,
  VolumeRollback: nothing,
  VolumeVerify: nothing,
}

/** Adds `deletions` to the outcome, unless the request deletes no volume or snapshot. */
export function withDeletions(state: StateView, decision: Decision): Decision {
  const { outcome, writes } = decision
  const after: After = {
    state,
    get(kind, id) {
      const write = writes.find((one) => one.kind === kind && one.id === id)
      return write ? (write.value as never) : state.table(kind).get(id)
    },
  }

  // A drain stores its moves only after the pods have left.
  const removals = [
    ...writes.flatMap((write) => removalsBy(after, write)),
    ...byMoves(outcome.drain?.moves ?? []),
  ]

  const volumes: string[] = []
  const snapshots = writes.filter((write) => deletesSnapshot(state, write)).map(({ id }) => id)

  // A snapshot can lose one copy to this request, and its other one to earlier work.
  const pending = Map.groupBy(
    removals.length > 0 ? pendingRemovals(after) : [],
    ({ volume }) => volume,
  )

  for (const [name, own] of Map.groupBy(removals, ({ volume }) => volume)) {
    const volume = state.volumes.get(name)
    if (!volume || volume.meta.deletionRequestedAt !== undefined) continue
    if (volume.status.temporaryFor !== undefined || isImageCopy(name)) continue

    const all = [...own, ...leavingReplicas(volume), ...(pending.get(name) ?? [])]
    const kept = volume.status.replicas.filter((one) => all.every(({ keeps }) => keeps?.(one)))
    if (own.some(({ keeps }) => !keeps)) volumes.push(name)

    const isDeleted = all.some(({ keeps }) => !keeps)
    const replicas = [...kept, ...all.flatMap(({ gains = [] }) => gains)]
    snapshots.push(...sweptSnapshots(state, withStatus(volume, { replicas }), isDeleted))
  }

  const visible = [...new Set(snapshots)].filter((name) => !isHidden(name))
  if (volumes.length + visible.length === 0) return decision

  return {
    writes,
    outcome: { ...outcome, deletions: { volumes: volumes.sort(), snapshots: visible.sort() } },
  }
}

function deletesSnapshot(state: StateView, { id, kind, value }: Write): boolean {
  if (kind !== 'snapshot' || state.snapshots.get(id)?.meta.deletionRequestedAt !== undefined) {
    return false
  }

  return !value || value.meta.deletionRequestedAt !== undefined
}

/** The scheduled snapshots that the sweep deletes once the volume has only these replicas. */
function sweptSnapshots(state: StateView, volume: Volume, isDeleted: boolean): string[] {
  return [...state.nodeIndex.snapshotsOf(volume.meta.name)].filter((name) => {
    const snapshot = state.snapshots.get(name)!
    if (!isExpendable(snapshot) || snapshot.meta.deletionRequestedAt !== undefined) return false

    return (
      isDeleted ||
      !snapshotCopies(snapshot).some((copy) => keepsScheduledCopy(volume, snapshot, copy))
    )
  })
}

function removalsBy(after: After, { id, kind, value }: Write): readonly Removal[] {
  if (kind === 'volume') {
    const isDeleted = !value || value.meta.deletionRequestedAt !== undefined
    return isDeleted ? [{ volume: id }] : leavingReplicas(value)
  }

  if (kind === 'virtualMachine' && value?.meta.deletionRequestedAt !== undefined) {
    return volumesDeletedWithVm(value).map((volume) => ({ volume }))
  }

  if (kind !== 'operation' || !value) return []
  if (!after.state.operations.has(id)) return REMOVALS[value.kind](after, value)

  // A cancelled restore is cleaned up in a later transaction.
  const restore = value.phase === 'Cancelled' && after.get('dataBackupRestore', id)
  return restore && !restore.isInterrupted && !restore.overwrites && !restore.app?.isDue
    ? restore.volumes.map(({ name }) => ({ volume: name }))
    : []
}

/** What the operations of earlier requests have yet to remove. */
function pendingRemovals({ get, state }: After): readonly Removal[] {
  const before: After = { state, get: (kind, id) => state.table(kind).get(id) }

  return state
    .runningOperations()
    .filter((one) => REMOVALS[one.kind] !== nothing && recordOfOperation(state, one))
    .filter(({ meta }) => get('operation', meta.name)?.phase === 'Running')
    .flatMap((one) => REMOVALS[one.kind](before, one))
}

function leavingReplicas({ meta, status: { replicas, rollback } }: Volume): readonly Removal[] {
  // A rollback deletes the replicas only to recreate them in the same pools.
  const leaving = rollback ? [] : replicas.filter(({ phase }) => phase === 'Deleting')
  return leaving.map(({ node }) => leaves(meta.name, node))
}

function leaves(volume: string, node: string): Removal {
  return { volume, keeps: (replica) => replica.node !== node }
}

function byPlan({ get }: After, { meta }: Operation): readonly Removal[] {
  const { moves, plan } = get('rebalance', meta.name)!
  return byMoves(
    plan.moves.filter((_, index) => ['Waiting', 'Running'].includes(moves[index]!.phase)),
  )
}

/** A plan does not take disks along with a running VM if that would cost a snapshot. */
function byMoves(moves: readonly Move[]): readonly Removal[] {
  return moves
    .filter(({ kind }) => kind === 'Replica')
    .map((move) => leaves(subjectName(move), move.fromNode))
}

function byReplicaMove({ get }: After, operation: Operation): readonly Removal[] {
  const name = subjectName(operation)
  const move = get('volume', name)?.status.move
  return move ? [leaves(name, move.fromNode)] : []
}

function byStorageMigration({ get }: After, operation: Operation): readonly Removal[] {
  const volume = subjectName(operation)
  const migration = get('volume', volume)?.status.migration
  const target = migration && get('volume', migration.temporaryVolume)
  // After the switch, the temporary volume has the old replicas.
  if (!target || migration.stage === 'Cleaning') return []

  const stays = ({ node }: { node: string }) => !migration.isStaged || node !== migration.node
  const gains = target.status.replicas.filter(stays)
  return [{ volume, keeps: (replica) => stays(replica) && hasReplicaAt(target, replica), gains }]
}

function byVmMigration({ get, state }: After, operation: Operation): readonly Removal[] {
  const vm = get('virtualMachine', subjectName(operation))!
  return pendingDiskMoves(state, vm).map(({ node, volume }) => leaves(volume, node))
}

function byBootChange({ get, state }: After, operation: Operation): readonly Removal[] {
  const vm = get('virtualMachine', subjectName(operation))!
  const goal = vm.bootChange?.goal
  if (!goal || goal.type === 'Rescue') return []
  if (goal.type === 'Unrescue') return [{ volume: vm.status.rescue!.volume }]

  return whyOldVolumeIsKept(state, vm, goal) ? [] : [{ volume: goal.oldVolume.name }]
}
