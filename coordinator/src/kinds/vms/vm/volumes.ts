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
import {
  type Draft,
  MAXIMUM_WRITES,
  replicaChoiceOf,
  rescueDisks,
  type StateView,
} from '../../../state/index.ts'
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
  alwaysUsesDrbd,
  describeReplicaLocations,
  newReplicas,
  usedNumbersIncluding,
} from '../../storage/replica/allocation.ts'
import { completeVolumeSpec, putVolume } from '../../storage/replica/volume-record.ts'
import { volumeOf } from '../../storage/volume/writers.ts'

/** The volumes that are created with the VM, in disk order. */
export function newVolumesOf({ disks }: Pick<VirtualMachineSpec, 'disks'>): NewVolume[] {
  return disks.flatMap(({ source }) => (source.type === 'NewVolume' ? source.newVolume : []))
}

/** Applies storage classes to the spec's new volumes. Raises NOT_FOUND for an unknown class. */
export function completeDisks(state: StateView, spec: VirtualMachineSpec): VirtualMachineSpec {
  const disks = spec.disks.map((disk): VirtualMachineDisk => {
    const { source } = disk
    if (source.type === 'Volume') return disk

    const { newVolume } = source
    const volumeSpec = completeVolumeSpec(state, newVolume.spec)
    return { ...disk, source: { type: 'NewVolume', newVolume: { ...newVolume, spec: volumeSpec } } }
  })

  return { ...spec, disks }
}

/**
 * Checks that a VM may use these volumes: they exist, are not being deleted, and would have only
 * one VM writing to them. Raises NOT_FOUND and FAILED_PRECONDITION.
 */
export function checkAttachable(
  state: StateView,
  vmName: string,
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

    for (const usingVm of state.nodeIndex.vmsOf(name)) {
      if (state.virtualMachines.get(usingVm)?.status.rescue?.volume === name) {
        refuseVolumeInUse(volume, `is the rescue disk of VM "${usingVm}"`)
      }
    }

    const isAlreadyAttached = state.nodeIndex.vmsOf(name).has(vmName)
    if (!isAlreadyAttached) {
      requireNoConflict(state, `volume/${name}`, 'add-disk', `cannot be attached to VM "${vmName}"`)
    }

    if (!disk.readOnly) refuseOtherWriter(state, name, vmName)
  }
}

/** Raises FAILED_PRECONDITION if a VM other than `vmName` has the named volume read-write. */
function refuseOtherWriter(state: StateView, name: string, vmName: string): void {
  const writer = [...state.nodeIndex.vmsOf(name)].sort().find((other) => {
    if (other === vmName) return false

    const otherDisks = state.virtualMachines.get(other)!.spec.disks
    return otherDisks.some((otherDisk) => volumeOf(otherDisk) === name && !otherDisk.readOnly)
  })
  if (writer !== undefined) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `volume "${name}" is attached read-write to VM "${writer}"`,
      { reason: 'in-use', details: ['only one VM can write to a volume'] },
    )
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
    const other = volume?.status.attachments?.find((attachment) => attachment.node !== node)
    if (!volume || !other) continue

    const { name } = volume.meta
    refuseVolumeInUse(
      volume,
      `is attached on ${other.node}, and the VM would run on ${node}`,
      `keelson volume detach ${name} --node ${other.node}`,
    )
  }
}

/** Checks the image of each new volume, and raises ALREADY_EXISTS if its name is taken. */
export function checkNewVolumes(state: StateView, spec: VirtualMachineSpec): void {
  for (const { name, spec: volumeSpec } of newVolumesOf(spec)) {
    if (volumeSpec.image !== undefined) requireImage(state, volumeSpec.image, volumeSpec.sizeBytes)

    if (state.volumes.has(name)) {
      throw new KeelsonError('ALREADY_EXISTS', `volume "${name}" exists`, {
        details: ['use it as an existing volume, or give the new one another name'],
      })
    }
  }
}

/** The input of `createVmVolumes`. Each array has one entry per new volume. */
export interface VmVolumeCreation {
  readonly spec: VirtualMachineSpec
  /** The spec before `completeDisks`, which shows whether a replica count was chosen. */
  readonly requested: VirtualMachineSpec
  /** The VM's origin. */
  readonly origin: ResourceOrigin
  readonly uids: readonly string[]
  /** The pools of each volume's replicas. */
  readonly places: readonly (readonly PoolLocation[])[]
}

/** Adds the new volumes of a VM to the draft, in the pools that the scheduler has chosen. */
export function createVmVolumes(draft: Draft, volumes: VmVolumeCreation): void {
  const { origin, places, requested, spec, uids } = volumes
  const createdReplicas: Replica[] = []

  for (const [index, { name, spec: volumeSpec }] of newVolumesOf(spec).entries()) {
    requireTransactionSpace(draft, places[index]!.length)

    const stamp: Stamp = { ...draft.stamp, uid: uids[index]! }

    // The replicas created so far are not in the state yet, but their DRBD numbers are taken too.
    const usedNumbers = usedNumbersIncluding(draft.state, createdReplicas)
    const isAlwaysReplicated = alwaysUsesDrbd(draft.state, volumeSpec)
    const replicas = newReplicas(usedNumbers, places[index]!, isAlwaysReplicated)

    createdReplicas.push(...replicas)

    const noLabels = {}
    const meta = newMeta(name, noLabels, stamp, origin)
    const firstReplicaPool = places[index]![0]!
    putVolume(draft, {
      meta,
      ...replicaChoiceOf(newVolumesOf(requested)[index]!.spec),
      spec: prepareVolumeFromImage(draft, { meta, spec: volumeSpec }, firstReplicaPool),
      status: { phase: 'Pending', conditions: [], replicas, actualSizeBytes: 0 },
    })
    for (const { node } of replicas) draft.touchNode(node)

    const message = `${formatSize(volumeSpec.sizeBytes)} placed on ${describeReplicaLocations(replicas)}`
    draft.event('Normal', 'VolumeCreated', `volume/${name}`, message)
  }
}

/** Transaction space for the records of one volume and the VM. */
const RESERVED_WRITES = 12

/** FAILED_PRECONDITION if the transaction cannot take another new volume. */
export function requireTransactionSpace(draft: Draft, replicas: number): void {
  const writesSoFar = draft.decision({}).writes.length
  if (writesSoFar + replicas + RESERVED_WRITES > MAXIMUM_WRITES) {
    refusePrecondition(
      'the VM has too many disks and replicas for one request',
      'use fewer replicas, or create some of the volumes first',
    )
  }
}

/** The disk statuses to store. `local` and `message` are derived when the API reads the VM. */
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
