/** Checks the existing volumes that a VM names, and creates its new ones. */

import { KeelsonError } from '@keelson/shared/errors'
import {
  formatSize,
  type NewVolume,
  type Replica,
  type VirtualMachineDisk,
  type VirtualMachineDiskStatus,
  type VirtualMachineSpec,
  type VirtualMachineStatus,
} from '@keelson/shared/model'
import { requireNoConflict } from '../../../operations/index.ts'
import type { PoolLocation } from '../../../placement/index.ts'
import { type Draft, MAXIMUM_WRITES, rescueDisks, type StateView } from '../../../state/index.ts'
import type { Stamp } from '../../common/command.ts'
import {
  findVolume,
  newMeta,
  type ResourceOrigin,
  refuseStillDeleting,
} from '../../common/lookup.ts'
import { refusePrecondition, refuseVolumeInUse } from '../../common/refuse.ts'
import {
  isImageCopy,
  prepareVolumeFromImage,
  requireImage,
} from '../../storage/image-copy/index.ts'
import {
  alwaysReplicates,
  describeReplicaLocations,
  newReplicas,
  usedNumbersIncluding,
} from '../../storage/replica/allocation.ts'
import { completeVolumeSpec, putVolume } from '../../storage/replica/volume-record.ts'
import { volumeOf } from '../../storage/volume/writers.ts'

/** The volumes a spec asks to be made, in the order of the disks. */
export function newVolumesOf({ disks }: Pick<VirtualMachineSpec, 'disks'>): NewVolume[] {
  return disks.flatMap(({ source }) => (source.type === 'NewVolume' ? source.newVolume : []))
}

/** The spec with the rules of classes in its new volumes; NOT_FOUND for what does not exist. */
export function completeDisks(state: StateView, spec: VirtualMachineSpec): VirtualMachineSpec {
  const disks = spec.disks.map((disk): VirtualMachineDisk => {
    const { source } = disk
    if (source.type === 'Volume') return disk

    const { newVolume } = source
    const wanted = completeVolumeSpec(state, newVolume.spec)
    return { ...disk, source: { type: 'NewVolume', newVolume: { ...newVolume, spec: wanted } } }
  })

  return { ...spec, disks }
}

/**
 * Checks that a VM may use these volumes: they exist, are not being deleted, and no other user
 * reads or writes one that it writes. Raises NOT_FOUND and FAILED_PRECONDITION.
 */
export function checkAttachable(
  state: StateView,
  vm: string,
  disks: readonly VirtualMachineDisk[],
): void {
  for (const disk of disks) {
    const name = volumeOf(disk)
    const volume = findVolume(state, name)
    if (volume.meta.deletionRequestedAt !== undefined) refuseStillDeleting('volume', name)

    if (isImageCopy(name)) {
      refusePrecondition(
        `volume "${name}" is a cached image; create a volume from the image instead`,
      )
    }

    for (const user of state.nodeIndex.vmsOf(name)) {
      if (state.virtualMachines.get(user)?.status.rescue?.volume === name) {
        refuseVolumeInUse(volume, `is the rescue disk of VM "${user}"`)
      }
    }

    if (!state.nodeIndex.vmsOf(name).has(vm)) {
      requireNoConflict(state, `volume/${name}`, 'add-disk', `cannot be attached to VM "${vm}"`)
    }

    if (disk.readOnly) continue

    const writer = [...state.nodeIndex.vmsOf(name)].sort().find((other) => {
      if (other === vm) return false

      const used = state.virtualMachines.get(other)!.spec.disks
      return used.some((one) => volumeOf(one) === name && !one.readOnly)
    })
    if (writer !== undefined) {
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `volume "${name}" is attached read-write to VM "${writer}"`,
        { reason: 'in-use', details: ['only one VM can write to a volume'] },
      )
    }
  }
}

/** FAILED_PRECONDITION if a volume of a VM on `node` is attached elsewhere. */
export function refuseAttachedElsewhere(
  state: StateView,
  node: string,
  { disks }: VirtualMachineSpec,
): void {
  for (const disk of disks) {
    const volume = state.volumes.get(volumeOf(disk))
    const other = volume?.status.attachments?.find((one) => one.node !== node)
    if (!volume || !other) continue

    const { name } = volume.meta
    refuseVolumeInUse(
      volume,
      `is attached on ${other.node}, and the VM would run on ${node}`,
      `keelson volume detach ${name} --node ${other.node}`,
    )
  }
}

/** ALREADY_EXISTS if a volume to be made has the name of another; its image has to be there. */
export function checkNewNames(state: StateView, spec: VirtualMachineSpec): void {
  for (const { name, spec: wanted } of newVolumesOf(spec)) {
    if (wanted.image !== undefined) requireImage(state, wanted.image, wanted.sizeBytes)

    if (state.volumes.has(name)) {
      throw new KeelsonError('ALREADY_EXISTS', `volume "${name}" exists`, {
        details: ['use it as an existing volume, or give the new one another name'],
      })
    }
  }
}

/** How new volumes are made. */
export interface VmVolumeCreation {
  readonly spec: VirtualMachineSpec
  /** The VM's origin. */
  readonly origin: ResourceOrigin
  /** One for each. */
  readonly uids: readonly string[]
  /** For each the places of its replicas. */
  readonly places: readonly (readonly PoolLocation[])[]
  /** The tiebreaker node of each volume; empty for none. */
  readonly tiebreakers: readonly string[]
}

/** Makes the volumes of a VM. Together they get DRBD numbers as one after the other would. */
export function createVmVolumes(draft: Draft, volumes: VmVolumeCreation): void {
  const { origin, places, spec, tiebreakers, uids } = volumes
  const made: Replica[] = []
  for (const [index, { name, spec: wanted }] of newVolumesOf(spec).entries()) {
    requireSpaceForDisk(draft, places[index]!.length)
    const stamp: Stamp = { ...draft.stamp, uid: uids[index]! }
    const taken = usedNumbersIncluding(draft.state, made)
    const always = alwaysReplicates(draft.state, wanted)
    const replicas = newReplicas(taken, places[index]!, tiebreakers[index]!, always)
    made.push(...replicas)

    const meta = newMeta(name, {}, stamp, origin)
    putVolume(draft, {
      meta,
      spec: prepareVolumeFromImage(draft, { meta, spec: wanted }, places[index]![0]!),
      status: { phase: 'Pending', conditions: [], replicas, actualSizeBytes: 0 },
    })
    for (const { node } of replicas) draft.touchNode(node)
    const placed = `${formatSize(wanted.sizeBytes)} placed on ${describeReplicaLocations(replicas)}`
    draft.event('Normal', 'VolumeCreated', `volume/${name}`, placed)
  }
}

/** The records of one volume and its tiebreaker's node, and those of the VM. */
const RESERVED_WRITES = 12

/** FAILED_PRECONDITION if the transaction cannot take another new volume. */
export function requireSpaceForDisk(draft: Draft, replicas: number): void {
  if (draft.decision({}).writes.length + replicas + RESERVED_WRITES > MAXIMUM_WRITES) {
    refusePrecondition(
      'the VM has too many disks and replicas for one request',
      'use fewer replicas, or create some of the volumes first',
    )
  }
}

/** Disks as their volumes are known; whether they are local follows from the volumes. */
export function diskStatuses(
  { disks }: VirtualMachineSpec,
  status?: VirtualMachineStatus,
): VirtualMachineDiskStatus[] {
  return disks.concat(status ? rescueDisks(status) : []).map((disk) => ({
    name: disk.name,
    volume: volumeOf(disk),
    local: false,
    message: '',
  }))
}
