/** Snapshots all writable disks of a VM at one point in time. */
import type {
  Replica,
  VirtualMachine,
  VirtualMachineDisk,
  VirtualMachineSpec,
  VmSnapshot,
  VmSnapshotDisk,
  Volume,
} from '@keelson/shared/model'
import { requireNoConflict } from '../../../operations/index.ts'
import { type Draft, isReplicated, poolId, type StateView } from '../../../state/index.ts'
import type { Labels } from '../../common/command.ts'
import { derivedUid } from '../../common/compose.ts'
import { findVolume, refuseConflictingSpec, refuseStillDeleting } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { isAtRest, mayUseDisks } from '../../common/vm-holds.ts'
import { requireSnapshotCapacity } from '../../storage/replica/allocation.ts'
import { requireAvailable } from '../../storage/replica/volume-record.ts'
import {
  needsCoordination,
  type SnapshotToTake,
  snapshotSourceReplicas,
  takeSnapshots,
} from '../../storage/snapshot/snapshot.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { LIBVIRT } from '../vm/libvirt.ts'

/** The snapshots, or the rollback, of all disks must fit in one transaction. */
const MAX_DISKS = 16

/** Snapshots that are being taken. */
export interface DiskSnapshots {
  /** The SnapshotCreate operation. If it fails, all the snapshots are deleted. */
  readonly operation: string
  readonly disks: readonly VmSnapshotDisk[]
}

/** The disks that a snapshot covers, including the firmware disk. */
export function writableDisks({ disks }: VirtualMachineSpec): readonly VirtualMachineDisk[] {
  return disks.filter(({ readOnly }) => !readOnly)
}

/**
 * The snapshot's VM spec, without the read-only disks whose volumes were deleted since. A newer
 * volume of the same name has other data, and may have another owner.
 */
export function savedSpec(
  state: StateView,
  { meta, status: { vmSpec } }: VmSnapshot,
): VirtualMachineSpec {
  const disks = vmSpec.disks.filter((disk) => {
    const volume = state.volumes.get(volumeOf(disk))
    return !disk.readOnly || (volume !== undefined && volume.meta.createdAt <= meta.createdAt)
  })

  return { ...vmSpec, disks }
}

/**
 * Adds a volume snapshot of each writable disk to the draft. `nameOf` gets the snapshot's UID and
 * returns its ID. Raises FAILED_PRECONDITION and RESOURCE_EXHAUSTED. All data replicas are
 * snapshotted, unless `onlyReplica` picks a single replica of each volume.
 */
export function snapshotVmDisks(
  draft: Draft,
  vm: VirtualMachine,
  nameOf: (disk: VirtualMachineDisk, uid: string) => string,
  labels: Labels,
  onlyReplica?: (volume: Volume) => Replica,
): DiskSnapshots {
  const { stamp, state } = draft
  checkVm(state, vm)

  const items = writableDisks(vm.spec).map((disk) => {
    const volume = findVolume(state, volumeOf(disk))
    const uid = derivedUid(stamp.uid, `snapshot/${volume.meta.uid}`)
    const name = nameOf(disk, uid)
    if (draft.get('snapshot', name)) {
      refuseConflictingSpec('snapshot', name, ['it was taken earlier'])
    }

    requireAvailable(state, volume, 'freeze', 'cannot have a snapshot taken')
    return {
      disk,
      name,
      uid,
      volume,
      sources: snapshotSourceReplicas(state, volume, onlyReplica?.(volume)),
    }
  })

  // Snapshots of several disks or replicas match only if writes are suspended while they are taken.
  const isCoordinated = needsCoordination(items)
  const suspendsWrites = isCoordinated && mayUseDisks(state, vm)
  checkPools(state, vm, items, suspendsWrites)

  // DRBD suspends the writes of replicated volumes. For other volumes, the guest must be paused,
  // unless there is only one disk, whose snapshot has no others to match.
  const needsPause = items.length > 1 && !items.every(({ volume }) => isReplicated(volume))
  const pausedNode = needsPause ? nodeToPause(state, vm) : undefined
  return {
    operation: takeSnapshots(draft, items, labels, isCoordinated, pausedNode),
    disks: items.map(({ disk, name }) => ({
      name: disk.name,
      volume: volumeOf(disk),
      snapshot: name,
    })),
  }
}

function refuse({ meta }: VirtualMachine, problem: string, ...details: string[]): never {
  refusePrecondition(`cannot take a snapshot of VM "${meta.name}": ${problem}`, ...details)
}

/** Raises unless the VM's state and its number of writable disks allow a snapshot. */
function checkVm(state: StateView, vm: VirtualMachine): void {
  const { meta, spec } = vm
  if (meta.deletionRequestedAt !== undefined) refuseStillDeleting('VM', meta.name)

  requireNoConflict(state, `vm/${meta.name}`, 'snapshot', 'cannot have a snapshot taken')

  const count = writableDisks(spec).length
  if (count === 0) refuse(vm, 'it has no writable disk')
  if (count > MAX_DISKS) refuse(vm, `it has ${count} writable disks, and the limit is ${MAX_DISKS}`)
}

/**
 * Raises unless each pool has space for all the snapshots that it gets. If the guest's writes are
 * suspended meanwhile, each pool must also support copy-on-write snapshots.
 */
function checkPools(
  state: StateView,
  vm: VirtualMachine,
  items: readonly SnapshotToTake[],
  suspendsWrites: boolean,
): void {
  const neededBytes = new Map<string, number>()
  for (const { sources, volume } of items) {
    for (const source of sources) {
      const id = poolId(source.node, source.pool)
      neededBytes.set(id, (neededBytes.get(id) ?? 0) + volume.spec.sizeBytes)
      requireSnapshotCapacity(state, source, neededBytes.get(id)!)

      if (suspendsWrites && !state.pools.get(id)?.status.reflink) {
        refuse(
          vm,
          `pool ${id} takes snapshots as full copies, and writes cannot be suspended that long`,
          'stop the VM first, or use a pool with copy-on-write snapshots',
        )
      }
    }
  }
}

/**
 * The node that must pause the guest during a snapshot, which is the only way to suspend writes to
 * disks without DRBD. Undefined if no guest can be running. Raises if the guest cannot be paused.
 */
function nodeToPause(state: StateView, vm: VirtualMachine): string | undefined {
  const { engine, node, phase } = vm.status
  if (isAtRest(state, vm)) return undefined
  if (node === '' || !engine) refuse(vm, `it is ${phase}`, 'wait until it runs, or stop it')

  if (engine.name !== LIBVIRT) {
    refuse(
      vm,
      `it has unreplicated disks, and ${engine.name} guests cannot be paused for a snapshot`,
      'stop the VM first, or use replicated volumes',
    )
  }

  return node
}
