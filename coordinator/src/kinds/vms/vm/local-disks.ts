/**
 * Takes disks along in a migration. First each one gets a replica on the target node: by a replica
 * move if it has local access, and otherwise by a storage migration. The VM then migrates as usual,
 * so a disk and its guest never change nodes in the same step.
 */

import { KeelsonError } from '@keelson/shared/errors'
import type { Operation, VirtualMachine, Volume } from '@keelson/shared/model'
import { subjectName } from '@keelson/shared/model'
import { findConflict, recordProgress } from '../../../operations/index.ts'
import { sharedVolumeCheck } from '../../../placement/index.ts'
import {
  createDraft,
  createTrialState,
  type Draft,
  dataBytesOf,
  dataReplicas,
  hasLocalAccess,
  type ReservedSpace,
  replicaNodes,
  replicationProfileOf,
  reservedSpaceOf,
  type Stamp,
  type StateView,
  type VmRecord,
  type Write,
} from '../../../state/index.ts'
import { includeDecision, stateWithVm } from '../../common/compose.ts'
import { describeLeftSnapshots } from '../../storage/migration/snapshots.ts'
import { beginMigration, type MigrationPlan, planMigration } from '../../storage/migration/start.ts'
import { isComplete } from '../../storage/replica/completion.ts'
import { expendableNodes, planFirstMove } from '../../storage/replica/follow.ts'
import { moveReplica } from '../../storage/replica/move-start.ts'
import { findReplica } from '../../storage/replica/status.ts'
import { LIBVIRT } from './libvirt.ts'
import { whyNotLiveMigratable } from './migratability.ts'

/** The VM's volumes whose only replica is on its node. */
export function localVolumesOf(state: StateView, { status }: VirtualMachine): readonly Volume[] {
  return status.disks
    .flatMap(({ volume }) => state.volumes.get(volume) ?? [])
    .filter((volume) => dataReplicas(volume).every(({ node }) => node === status.node))
}

/** Which disks a migration may take along. */
export interface DiskMoveOptions {
  /** Single replicas of any class. Volumes with local access always follow. */
  readonly withLocalDisks?: boolean | undefined
  /** The replicas on the VM's node have to leave anyway, so they are the ones that move. */
  readonly vacatesNode?: boolean | undefined
}

/**
 * The VM's volumes that need a replica on whichever node it migrates to, and can follow it
 * because no other VM keeps them in place.
 */
export function followingVolumes(
  state: StateView,
  vm: VirtualMachine,
  { withLocalDisks }: DiskMoveOptions = {},
): readonly Volume[] {
  const singles = withLocalDisks ? localVolumesOf(state, vm) : []
  return vm.status.disks
    .flatMap(({ volume }) => state.volumes.get(volume) ?? [])
    .filter((volume) => singles.includes(volume) || hasLocalAccess(state, volume))
    .filter(({ meta }) => !sharedVolumeCheck(state, vm.meta.name, meta.name))
}

/** The VM without these disks, so that they do not tie its placement to their present nodes. */
export function withoutDisks(vm: VirtualMachine, volumes: readonly Volume[]): VirtualMachine {
  const names = volumes.map(({ meta }) => meta.name)
  const disks = vm.status.disks.filter(({ volume }) => !names.includes(volume))
  return { ...vm, status: { ...vm.status, disks } }
}

/** Why the VM's disks cannot migrate with it to any target; undefined if they can. */
export function whyDisksCannotFollow(
  state: StateView,
  { status }: VirtualMachine,
): string | undefined {
  const node = state.nodes.get(status.node)
  if (status.engine?.name !== LIBVIRT) return 'only libvirt VMs can take their disks along'

  return replicationProfileOf(node) ? undefined : `taking disks along needs DRBD on ${status.node}`
}

/** Whether only unreplicated disks prevent a live migration, and they can follow the VM. */
export function needsDiskMoves(state: StateView, vm: VirtualMachine): boolean {
  return whyNotLiveMigratable(state, vm)?.reason === 'Volumes' && !whyDisksCannotFollow(state, vm)
}

/** Plans a storage migration that moves the volume to `toNode` with its current settings. */
function planDiskMove(
  state: StateView,
  stamp: Stamp,
  volume: Volume,
  toNode: string,
): MigrationPlan {
  return planMigration(state, volume, volume.spec, {
    stamp,
    volume: volume.meta.name,
    nodes: [toNode],
  })
}

/** A volume's record after its move, with a warning if the copy is not thin. */
export type DiskMove = Write & {
  readonly value: Volume
  /** The node whose replica moves. */
  readonly fromNode: string
  readonly isReplicaMove: boolean
  readonly warning: string | undefined
  readonly reservedSpace: readonly ReservedSpace[]
}

/** Plans a move for each volume that has to follow the VM. Raises if any of them cannot. */
export function planDiskMoves(
  state: StateView,
  stamp: Stamp,
  vm: VirtualMachine,
  toNode: string,
  options: DiskMoveOptions,
): readonly DiskMove[] {
  const lacking = followingVolumes(state, vm, options).filter(
    (volume) => !replicaNodes(volume).includes(toNode),
  )

  const trial = createTrialState(state)
  const reservedSoFar: ReservedSpace[] = []

  // Each move is planned on a state in which the earlier ones have taken their pool space.
  return lacking.map((volume) => {
    if (hasLocalAccess(state, volume)) {
      const move = planReplicaMove(trial, stamp, vm, volume, { ...options, toNode })
      trial.apply([move], trial.revision)
      return move
    }

    const move = planCopy(trial, stamp, vm, volume, toNode)
    reservedSoFar.push(...move.reservedSpace)

    // The bandwidth is only a placeholder here.
    const diskMoves = { bandwidthBytesPerSecond: 0, reservedSpace: [...reservedSoFar] }
    const value: VmRecord = { ...vm, diskMoves }
    trial.apply([{ kind: 'virtualMachine', id: vm.meta.name, value }], trial.revision)
    return move
  })
}

/** The VM's node keeps its replica if it can, so that the VM can return or fail over there. */
function planReplicaMove(
  state: StateView,
  stamp: Stamp,
  vm: VirtualMachine,
  volume: Volume,
  { toNode, vacatesNode }: DiskMoveOptions & { readonly toNode: string },
): DiskMove {
  const rank = (node: string): number => Number(!vacatesNode || node !== vm.status.node)
  const routes = expendableNodes(state, volume)
    .toSorted((a, b) => rank(a) - rank(b))
    .map((fromNode) => routeOf(vm, fromNode, toNode))

  const { moved, request } = planFirstMove(state, stamp, volume, routes)
  return {
    kind: 'volume',
    id: volume.meta.name,
    value: moved,
    fromNode: request.fromNode,
    isReplicaMove: true,
    warning: undefined,
    reservedSpace: [spaceFor(volume, findReplica(moved, toNode)!, dataBytesOf(volume))],
  }
}

function routeOf({ meta, status }: VirtualMachine, fromNode: string, toNode: string) {
  return { fromNode, toNode, ...(fromNode === status.node && { followsVm: meta.name }) }
}

function planCopy(
  state: StateView,
  stamp: Stamp,
  vm: VirtualMachine,
  volume: Volume,
  toNode: string,
): DiskMove {
  const { migrated, space } = planDiskMove(state, stamp, volume, toNode)
  return {
    kind: 'volume',
    id: volume.meta.name,
    value: migrated,
    fromNode: vm.status.node,
    isReplicaMove: false,
    warning: space.warning,
    reservedSpace: dataReplicas(migrated).map((one) => spaceFor(volume, one, space.neededBytes)),
  }
}

function spaceFor(
  { meta, spec }: Volume,
  { node, pool }: Pick<ReservedSpace, 'node' | 'pool'>,
  copyBytes: number,
): ReservedSpace {
  return { volume: meta.name, sizeBytes: spec.sizeBytes, copyBytes, node, pool }
}

/** Names the snapshots that cannot follow the disks of `planDiskMoves`. */
export function describeSnapshotsLeftBy(state: StateView, moves: readonly DiskMove[]): string[] {
  return moves.flatMap(({ isReplicaMove, value }) =>
    isReplicaMove ? [] : describeLeftSnapshots(state, value),
  )
}

/** The volumes that have no replica on the VM's target yet, each with the node that loses one. */
export function pendingDiskMoves(
  state: StateView,
  vm: VmRecord,
): readonly { readonly volume: string; readonly node: string }[] {
  const { diskMoves, status } = vm
  if (!diskMoves) return []

  const sources =
    diskMoves.sources ??
    localVolumesOf(state, vm).map(({ meta }) => ({ volume: meta.name, node: status.node }))

  return sources.filter(({ volume: name }) => {
    const volume = status.disks.some((disk) => disk.volume === name) && state.volumes.get(name)
    return volume && !replicaNodes(volume).includes(status.targetNode)
  })
}

/**
 * The running operation that a migration waits for before it moves the next disk, or the guest: the
 * one that it started last, or else one that blocks the next disk's move.
 */
export function currentDiskMove(state: StateView, vm: VmRecord): Operation | undefined {
  const last = state.operations.get(vm.diskMoves?.operation ?? '')
  if (last?.phase === 'Running' && !awaitsVm(state, vm, last)) return last

  const [next] = pendingDiskMoves(state, vm)
  const blocker = next && findConflict(state, `volume/${next.volume}`, 'move-replica')?.operation
  return blocker && !awaitsVm(state, vm, blocker) ? blocker : undefined
}

/**
 * Whether a replica move has copied the data, and ends only once the VM has left its source. The
 * migration must not wait for it, whoever has started it.
 */
function awaitsVm(state: StateView, { status }: VmRecord, operation: Operation): boolean {
  const volume = state.volumes.get(subjectName(operation))
  const move = volume?.status.move
  if (!volume || move?.operation !== operation.meta.name) return false
  if (move.fromNode !== status.node || move.offline) return false

  const target = findReplica(volume, move.toNode)
  return target !== undefined && isComplete(volume, target)
}

/** A running move of a replica that the VM's migration takes off its former node. */
export function followingMoveOf(state: StateView, name: string): Operation | undefined {
  const move = state.virtualMachines
    .get(name)
    ?.status.disks.map(({ volume }) => state.volumes.get(volume)?.status.move)
    .find((one) => one?.followsVm === name)

  return move && state.operations.get(move.operation)
}

/** Why a disk could not move to the target; undefined if no move has failed. */
export function whyDiskMoveFailed(state: StateView, vm: VmRecord): string | undefined {
  const { message, phase, subject } = state.operations.get(vm.diskMoves?.operation ?? '') ?? {}
  return phase === 'Failed' || phase === 'Cancelled'
    ? `${subject}: ${message}`
    : vm.diskMoves?.error
}

/** Shows the progress of the disk that is moving, or else starts to move the next one. */
export function advanceDiskMoves(draft: Draft, vm: VmRecord, { meta }: Operation): void {
  const { state } = draft
  const current = currentDiskMove(state, vm)
  if (current) {
    const { message, progressPercent, subject } = current
    return recordProgress(draft, meta.name, {
      message: `${subject}: ${message}, ${progressPercent} %`,
    })
  }

  const [next] = pendingDiskMoves(state, vm)
  if (next) startDiskMove(draft, vm, state.volumes.get(next.volume)!, next.node)
}

/**
 * Starts to bring one volume to the VM's target node. Records in `vm.diskMoves` either the new
 * operation, or the error if it is refused.
 */
function startDiskMove(draft: Draft, vm: VmRecord, volume: Volume, fromNode: string): void {
  const { stamp, state } = draft
  const { name } = volume.meta
  const { targetNode } = vm.status

  // Release the pool space reserved for this disk, so that its move can use the space.
  const reservedSpace = reservedSpaceOf(vm).filter((reservation) => reservation.volume !== name)

  let diskMoves = { ...vm.diskMoves!, reservedSpace }
  const released = stateWithVm(state, { ...vm, diskMoves })

  try {
    if (hasLocalAccess(state, volume)) {
      const attempt = createDraft(released, stamp)
      const route = routeOf(vm, fromNode, targetNode)
      const { operation } = moveReplica(attempt, { ...route, stamp, volume: name, toPool: '' })
      includeDecision(draft, () => attempt.decision({ name }))
      diskMoves = { ...diskMoves, operation }
    } else {
      // `beginMigration` takes only the bandwidth limit from `diskMoves`.
      const plan = planDiskMove(released, stamp, volume, targetNode)
      diskMoves = { ...diskMoves, operation: beginMigration(draft, volume, plan, diskMoves) }
    }
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error

    diskMoves = { ...diskMoves, error: error.message }
  }

  draft.put('virtualMachine', vm.meta.name, { ...vm, diskMoves })
}
