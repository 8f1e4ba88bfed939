/** Fills in the defaults of a VM's spec that depend on the cluster. */
import type { VirtualMachineDisk, VirtualMachineSpec, VolumeSpec } from '@keelson/shared/model'
import { defaultClassOf, type StateView } from '../../../state/index.ts'
import { findVolume, type ResourceOrigin } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { isAgentEngine } from './agent-engine.ts'
import { resolveCpuModel } from './cpu-model.ts'
import { withDescription } from './description.ts'
import { withImportedHardware } from './imported-hardware.ts'
import { LIBVIRT } from './libvirt.ts'
import { freeVolumeName, withReinstalledNames } from './volume-names.ts'

const FIRMWARE_BYTES = 2 ** 22

/**
 * The spec with a CPU model for "baseline", and with a disk for TPM and UEFI state. A VM that is
 * there keeps what it got, so that a request can be repeated. FAILED_PRECONDITION where there is no
 * such model, or no such disk can be had.
 */
export function completeVmSpec(
  state: StateView,
  name: string,
  asked: VirtualMachineSpec,
  origin: ResourceOrigin = {},
): VirtualMachineSpec {
  const existing = state.virtualMachines.get(name)
  const described = withImportedHardware(withDescription(asked, existing?.spec), existing?.spec)
  const spec = withDefaultClass(
    withProtection(withReinstalledNames(described, existing), existing?.spec),
    defaultClassOf(state, (existing?.meta ?? origin).tenant ?? ''),
    existing?.spec,
  )

  const { compute, disks } = spec
  const cpuModel = resolveCpuModel(state, spec, existing, origin)
  const completed = { ...spec, compute: { ...compute, cpuModel } }
  const hasState = compute.tpm || (compute.firmware !== undefined && disks.length > 0)
  if (!hasState || disks.some(isFirmware)) return completed

  if (!existing) {
    return !origin.kubernetes && isAgentEngine(state)
      ? withDisk(completed, firmwareDisk(state, name, spec))
      : completed
  }

  const own = existing.spec.disks.find(isFirmware)
  if (
    !own &&
    compute.tpm &&
    !existing.spec.compute.tpm &&
    existing.status.engine?.name === LIBVIRT
  ) {
    refusePrecondition(
      `VM "${name}" has no disk for its TPM state`,
      'create a volume of 4MiB, and add it to the spec as a disk with the bus FIRMWARE',
    )
  }

  return own ? withDisk(completed, own) : completed
}

/** An omitted setting is kept, so that an update from an older client does not turn it off. */
function withProtection(
  { deletionProtection: asked, ...spec }: VirtualMachineSpec,
  stored: VirtualMachineSpec | undefined,
): VirtualMachineSpec {
  if (!asked && stored?.deletionProtection === undefined) return spec
  return { ...spec, deletionProtection: asked ?? stored?.deletionProtection ?? false }
}

/** Gives new volumes the tenant's only class, unless the VM was created with none for that disk. */
function withDefaultClass(
  spec: VirtualMachineSpec,
  storageClass: string,
  stored: VirtualMachineSpec | undefined,
): VirtualMachineSpec {
  const disks = spec.disks.map((disk): VirtualMachineDisk => {
    const { source } = disk
    if (source.type === 'Volume' || source.newVolume.spec.storageClass !== '') return disk

    const had = stored?.disks.find(({ name }) => name === disk.name)?.source
    if (had?.type === 'NewVolume' && had.newVolume.spec.storageClass === '') return disk

    const newVolume = { ...source.newVolume, spec: { ...source.newVolume.spec, storageClass } }
    return { ...disk, source: { ...source, newVolume } }
  })

  return { ...spec, disks }
}

const isFirmware = ({ bus }: VirtualMachineDisk) => bus === 'Firmware'

function withDisk(spec: VirtualMachineSpec, disk: VirtualMachineDisk): VirtualMachineSpec {
  return { ...spec, disks: [...spec.disks, disk] }
}

/** Stored like the first disk, so the VM can start wherever that disk is usable. */
function firmwareDisk(
  state: StateView,
  vm: string,
  { compute: { tpm }, disks }: VirtualMachineSpec,
): VirtualMachineDisk {
  const source = disks[0]?.source
  const like: Partial<VolumeSpec> =
    source?.type === 'Volume'
      ? findVolume(state, source.volume).spec
      : (source?.newVolume.spec ?? {})

  const { nodes = [], pool = '', replicas = 0, storageClass = '' } = like
  const spec = {
    sizeBytes: FIRMWARE_BYTES,
    nodes,
    pool,
    replicas,
    storageClass,
    sourceSnapshot: '',
  }

  // What the TPM has sealed on a volume that stays is of no use without it.
  const keep = tpm && source !== undefined && (source.type === 'Volume' || source.newVolume.keep)
  const newVolume = { name: tpm ? '' : freeVolumeName(state, vm, 'firmware'), keep, spec }
  return {
    name: disks.some(({ name }) => name === 'firmware') ? 'firmware-state' : 'firmware',
    source: { type: 'NewVolume', newVolume },
    bus: 'Firmware',
    readOnly: false,
  }
}
