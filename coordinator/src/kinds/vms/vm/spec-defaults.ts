/** Fills in the defaults of a VM's spec that depend on the cluster. */
import type {
  VirtualMachine,
  VirtualMachineDisk,
  VirtualMachineSpec,
  VolumeSpec,
} from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { withKeptFields } from '../../common/kept-fields.ts'
import { findVolume, type ResourceOrigin } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { type NewVolumeOwner, withDefaultStorage } from '../../storage/volume/default-storage.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { isAgentEngine } from './agent-engine.ts'
import { resolveCpuModel } from './cpu-model.ts'
import { withKnownDisks, withReturningDisks } from './detached-disks.ts'
import { LIBVIRT } from './libvirt.ts'
import { freeVolumeName, withReinstalledNames } from './volume-names.ts'

const FIRMWARE_BYTES = 2 ** 22

/**
 * Resolves the CPU model, and adds a disk for TPM and UEFI state. An existing VM keeps its earlier
 * values, so that a request can be repeated. Raises FAILED_PRECONDITION if there is no baseline
 * model, or if a TPM is added to a libvirt VM that has no firmware disk. `omitsBus` says for each
 * disk whether the request named no bus.
 */
export function completeVmSpec(
  state: StateView,
  name: string,
  requested: VirtualMachineSpec,
  origin: ResourceOrigin = {},
  omitsBus: readonly boolean[] = [],
): VirtualMachineSpec {
  const existing = state.virtualMachines.get(name)

  // Fill in omitted fields from the stored spec, and from the default storage class.
  const known = existing && withKnownDisks(state, existing)
  const stored = known?.spec
  let spec = existing ? withReturningDisks(state, existing, requested, omitsBus) : requested
  spec = withStoredFields(spec, stored)
  spec = withReinstalledNames(spec, known)

  const tenant = (existing?.meta ?? origin).tenant ?? ''
  spec = withDefaultDiskStorage(state, { name, tenant }, spec, stored)

  const { compute, disks } = spec
  const cpuModel = resolveCpuModel(state, spec, existing, origin)
  const completed = { ...spec, compute: { ...compute, cpuModel } }

  // TPM state and UEFI variables are stored on a small firmware disk. Add it if the spec has none.
  const hasFirmwareState = compute.tpm || (compute.firmware !== undefined && disks.length > 0)
  if (!hasFirmwareState || disks.some(isFirmware)) return completed

  if (existing) return withStoredFirmwareDisk(name, completed, existing)

  const willRunOnLibvirt = !origin.kubernetes && isAgentEngine(state)
  if (!willRunOnLibvirt) return completed

  const withFirmware = withDisk(completed, firmwareDisk(state, name, spec))
  const hasDiskToFollow = disks.length > 0
  return hasDiskToFollow
    ? withFirmware
    : withDefaultDiskStorage(state, { name, tenant }, withFirmware)
}

/**
 * Adds the existing VM's firmware disk, if it has one, to a spec that omits it. An existing VM gets
 * no new firmware disk, so adding a TPM to a libvirt VM without one is refused.
 */
function withStoredFirmwareDisk(
  name: string,
  spec: VirtualMachineSpec,
  existing: VirtualMachine,
): VirtualMachineSpec {
  const existingFirmwareDisk = existing.spec.disks.find(isFirmware)
  const addsTpm = spec.compute.tpm && !existing.spec.compute.tpm
  if (!existingFirmwareDisk && addsTpm && existing.status.engine?.name === LIBVIRT) {
    refusePrecondition(
      `VM "${name}" has no disk for its TPM state`,
      'create a volume of 4MiB, and add it to the spec as a disk with the bus FIRMWARE',
    )
  }

  return existingFirmwareDisk ? withDisk(spec, existingFirmwareDisk) : spec
}

/**
 * Fills in the fields that are `kept_if_omitted`. A default value is left out unless the stored
 * spec has the field: a client that sends the result as an update must still reset that field.
 */
function withStoredFields(
  { deletionProtection, smbiosUuid, ...spec }: VirtualMachineSpec,
  stored: VirtualMachineSpec | undefined,
): VirtualMachineSpec {
  // The sector size belongs to the data, so disks are matched by volume. The disk name is the
  // fallback, because a request need not name a volume that was created with the VM.
  const storedDisks = spec.disks.map((disk) =>
    stored?.disks.find((one) =>
      volumeOf(disk) ? volumeOf(one) === volumeOf(disk) : one.name === disk.name,
    ),
  )

  const disks = spec.disks.map(({ sectorSizeBytes, ...disk }, index) => {
    const isImplicit = sectorSizeBytes === 512 && !storedDisks[index]?.sectorSizeBytes
    return sectorSizeBytes && !isImplicit ? { ...disk, sectorSizeBytes } : disk
  })

  const requested = {
    ...spec,
    disks,
    ...(isExplicit(deletionProtection, stored?.deletionProtection) && { deletionProtection }),
    ...(isExplicit(smbiosUuid, stored?.smbiosUuid) && { smbiosUuid: smbiosUuid.toLowerCase() }),
  }

  return withKeptFields('VirtualMachine', requested, { ...stored, disks: storedDisks })
}

function isExplicit<T>(requested: T | undefined, stored: T | undefined): requested is T {
  return requested !== undefined && (Boolean(requested) || stored !== undefined)
}

/** Applies the storage defaults to each new volume, or what the `stored` spec has for its disk. */
function withDefaultDiskStorage(
  state: StateView,
  owner: NewVolumeOwner,
  spec: VirtualMachineSpec,
  stored?: VirtualMachineSpec,
): VirtualMachineSpec {
  const disks = spec.disks.map((disk): VirtualMachineDisk => {
    const { source } = disk
    if (source.type === 'Volume') return disk

    const storedSource = stored?.disks.find(({ name }) => name === disk.name)?.source
    const storedSpec = storedSource?.type === 'NewVolume' ? storedSource.newVolume.spec : undefined
    const volumeSpec = withDefaultStorage(state, owner, source.newVolume.spec, storedSpec)
    const newVolume = { ...source.newVolume, spec: volumeSpec }
    return { ...disk, source: { ...source, newVolume } }
  })

  return { ...spec, disks }
}

const isFirmware = ({ bus }: VirtualMachineDisk) => bus === 'Firmware'

function withDisk(spec: VirtualMachineSpec, disk: VirtualMachineDisk): VirtualMachineSpec {
  return { ...spec, disks: [...spec.disks, disk] }
}

/**
 * Builds the small disk that stores a VM's UEFI variables and TPM state. Its volume gets the
 * storage settings of the VM's first disk, so the VM can start wherever that disk is usable.
 */
function firmwareDisk(
  state: StateView,
  vmName: string,
  { compute: { tpm }, disks }: VirtualMachineSpec,
): VirtualMachineDisk {
  const source = disks[0]?.source
  const firstDiskSpec: Partial<VolumeSpec> =
    source?.type === 'Volume'
      ? findVolume(state, source.volume).spec
      : (source?.newVolume.spec ?? {})

  const { nodes = [], pool = '', replicas = 0, storageClass = '' } = firstDiskSpec
  const spec = {
    sizeBytes: FIRMWARE_BYTES,
    nodes,
    pool,
    replicas,
    storageClass,
    sourceSnapshot: '',
  }

  // If the first disk outlives the VM, so must the TPM state: it may hold the disk's keys.
  const keepsFirstDisk = source !== undefined && (source.type === 'Volume' || source.newVolume.keep)
  const keep = tpm && keepsFirstDisk

  // With a TPM, the name is left empty, and later becomes the fixed default "VM-DISK". Without a
  // TPM, the volume gets a name that is still free.
  const newVolume = { name: tpm ? '' : freeVolumeName(state, vmName, 'firmware'), keep, spec }
  return {
    name: disks.some(({ name }) => name === 'firmware') ? 'firmware-state' : 'firmware',
    source: { type: 'NewVolume', newVolume },
    bus: 'Firmware',
    readOnly: false,
  }
}
