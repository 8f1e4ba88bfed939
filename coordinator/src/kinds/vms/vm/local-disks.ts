/**
 * Takes single-replica disks along in a live migration. A storage migration first moves each one to
 * the target node, where the guest reaches it as a diskless DRBD client. The VM then migrates as
 * usual, so a disk and its guest never change nodes in the same step.
 */

import { KeelsonError } from '@keelson/shared/errors'
import {
  needsLocalReplica,
  type Operation,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/model'
import { findConflict, recordProgress } from '../../../operations/index.ts'
import {
  type Draft,
  type ReservedSpace,
  replicationProfileOf,
  reservedSpaceOf,
  type Stamp,
  type StateView,
  type VmRecord,
  type Write,
} from '../../../state/index.ts'
import { stateWithVm } from '../../common/compose.ts'
import { describeLeftSnapshots } from '../../storage/migration/snapshots.ts'
import { beginMigration, type MigrationPlan, planMigration } from '../../storage/migration/start.ts'
import { dataReplicas } from '../../storage/replica/preconditions.ts'
import { LIBVIRT } from './libvirt.ts'
import { whyNotLiveMigratable } from './migratability.ts'

/** The VM's volumes whose only replica is on its node. */
export function localVolumesOf(state: StateView, { status }: VirtualMachine): readonly Volume[] {
  return status.disks
    .flatMap(({ volume }) => state.volumes.get(volume) ?? [])
    .filter((volume) => dataReplicas(volume).every(({ node }) => node === status.node))
}

/**
 * The VM without the disks whose only replica is on its node. When these disks migrate with the VM,
 * they must not tie its placement to the current node.
 */
export function withoutLocalDisks(state: StateView, vm: VirtualMachine): VirtualMachine {
  const local = localVolumesOf(state, vm).map(({ meta }) => meta.name)
  const disks = vm.status.disks.filter(({ volume }) => !local.includes(volume))
  return { ...vm, status: { ...vm.status, disks } }
}

/** Why the VM's disks cannot migrate with it to any target; undefined if they can. */
export function whyDisksCannotFollow(
  state: StateView,
  { status }: VirtualMachine,
): string | undefined {
  const node = state.nodes.get(status.node)
  if (status.engine?.name !== LIBVIRT) return 'only libvirt VMs can take their disks along'

  if (!node || !replicationProfileOf(node) || needsLocalReplica(node)) {
    return `taking disks along needs DRBD 9 with diskless clients on ${status.node}`
  }

  return undefined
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
  readonly warning: string | undefined
  readonly reservedSpace: readonly ReservedSpace[]
}

/** Plans the move of each local volume to the node. Raises if any of them cannot move. */
export function planDiskMoves(
  state: StateView,
  stamp: Stamp,
  vm: VirtualMachine,
  toNode: string,
): readonly DiskMove[] {
  const reservedSoFar: ReservedSpace[] = []

  return localVolumesOf(state, vm).map((volume) => {
    // Plan against a trial state in which the earlier disks have already reserved their pool space.
    // The bandwidth is only a placeholder here.
    const diskMoves = { bandwidthBytesPerSecond: 0, reservedSpace: [...reservedSoFar] }
    const trial = stateWithVm(state, { ...vm, diskMoves })
    const { migrated, space } = planDiskMove(trial, stamp, volume, toNode)
    const write: Write = { kind: 'volume', id: volume.meta.name, value: migrated }

    const reservedSpace = dataReplicas(migrated).map(({ node, pool }) => ({
      volume: write.id,
      sizeBytes: volume.spec.sizeBytes,
      copyBytes: space.neededBytes,
      node,
      pool,
    }))

    reservedSoFar.push(...reservedSpace)
    return { ...write, warning: space.warning, reservedSpace }
  })
}

/** Names the snapshots that cannot follow the disks of `planDiskMoves`. */
export function describeSnapshotsLeftBy(state: StateView, moves: readonly Write[]): string[] {
  return moves.flatMap((move) =>
    move.kind === 'volume' && move.value ? describeLeftSnapshots(state, move.value) : [],
  )
}

/**
 * The operation that a VM migration with local disks is waiting for. This is normally the storage
 * migration that it started last. Before the first disk and between disks, it is the operation that
 * blocks the next disk's move, if there is one.
 */
export function currentDiskMove(state: StateView, vm: VmRecord): Operation | undefined {
  const lastMove = state.operations.get(vm.diskMoves?.operation ?? '')
  const [nextVolume] = localVolumesOf(state, vm)
  const isLastMoveRunningOrAborted = lastMove && lastMove.phase !== 'Succeeded'
  if (!nextVolume || isLastMoveRunningOrAborted) return lastMove

  return (
    findConflict(state, `volume/${nextVolume.meta.name}`, 'move-replica')?.operation ?? lastMove
  )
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
  const [nextVolume] = localVolumesOf(state, vm)
  const { message, phase, progressPercent, subject } = currentDiskMove(state, vm) ?? {}
  if (phase === 'Running') {
    return recordProgress(draft, meta.name, {
      message: `${subject}: ${message}, ${progressPercent} %`,
    })
  }

  if (nextVolume) startDiskMove(draft, vm, nextVolume)
}

/**
 * Starts to migrate one local volume to the VM's target node. Records in `vm.diskMoves` either the
 * new operation, or the error if the migration is refused.
 */
function startDiskMove(draft: Draft, vm: VmRecord, volume: Volume): void {
  const { stamp, state } = draft

  // Release the pool space reserved for this disk, so that its storage migration can use the space.
  const reservedSpace = reservedSpaceOf(vm).filter(
    (reservation) => reservation.volume !== volume.meta.name,
  )

  let diskMoves = { ...vm.diskMoves!, reservedSpace }
  const released = stateWithVm(state, { ...vm, diskMoves })

  try {
    const plan = planDiskMove(released, stamp, volume, vm.status.targetNode)

    // `beginMigration` takes only the bandwidth limit from `diskMoves`.
    diskMoves = { ...diskMoves, operation: beginMigration(draft, volume, plan, diskMoves) }
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error

    diskMoves = { ...diskMoves, error: error.message }
  }

  draft.put('virtualMachine', vm.meta.name, { ...vm, diskMoves })
}
