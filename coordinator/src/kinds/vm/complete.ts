/** What a machine gets that nobody has written into its spec, by what the cluster is. */
import {
  parseSelector,
  type VirtualMachineDisk,
  type VirtualMachineSpec,
  type VolumeSpec,
} from '@keelson/shared/model'
import { commonModel, fleetView } from '../../placement/index.ts'
import { defaultClassOf, type StateView } from '../../state/index.ts'
import { findVolume, type Origin } from '../common/lookup.ts'
import { forbid } from '../common/refuse.ts'
import { isAgentEngine } from './agent-engine.ts'
import { LIBVIRT } from './libvirt.ts'

/** The CPU model that stands for the newest one that all its hosts can be. */
const BASELINE = 'baseline'
const FIRMWARE_BYTES = 2 ** 22

/**
 * The spec with a CPU model for "baseline", and with a disk for what a TPM remembers. A machine
 * that is there keeps what it got, so that a request can be repeated. FAILED_PRECONDITION where
 * there is no such model, or no such disk can be had.
 */
export function completeMachineSpec(
  state: StateView,
  name: string,
  asked: VirtualMachineSpec,
  origin: Origin = {},
): VirtualMachineSpec {
  const existing = state.virtualMachines.get(name)
  const spec = withDefaultClass(
    asked,
    defaultClassOf(state, (existing?.meta ?? origin).tenant ?? ''),
    existing?.spec,
  )
  const { compute, disks } = spec
  const had = existing?.spec.compute.cpuModel
  const isNamed = had !== undefined && !had.startsWith('host-')
  const cpuModel =
    compute.cpuModel !== BASELINE ? compute.cpuModel : isNamed ? had : baselineOf(state, spec)
  const completed = { ...spec, compute: { ...compute, cpuModel } }
  if (!compute.tpm || disks.some(isFirmware)) return completed
  if (!existing)
    return !origin.kubernetes && isAgentEngine(state)
      ? withDisk(completed, firmwareDisk(state, spec))
      : completed
  const own = existing.spec.disks.find(isFirmware)
  if (!own && !existing.spec.compute.tpm && existing.status.engine?.name === LIBVIRT)
    forbid(
      `VM "${name}" has no disk for its TPM state`,
      'create a volume of 4MiB, and add it to the spec as a disk with the bus FIRMWARE',
    )
  return own ? withDisk(completed, own) : completed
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

/** It is kept as its first disk is: the machine can start wherever that can be used. */
function firmwareDisk(
  state: StateView,
  { disks: [first] }: VirtualMachineSpec,
): VirtualMachineDisk {
  const source = first?.source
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
  const keep = source !== undefined && (source.type === 'Volume' || source.newVolume.keep)
  const newVolume = { name: '', keep, spec }
  return {
    name: 'firmware',
    source: { type: 'NewVolume', newVolume },
    bus: 'Firmware',
    readOnly: false,
  }
}

/** Hosts that are away or closed count, too: they come back. */
function baselineOf(state: StateView, { rules }: VirtualMachineSpec): string {
  const { excludedNodes, nodes, nodeSelector } = rules
  const selects = parseSelector(nodeSelector)
  const { facts, fleet } = fleetView(state)
  const hosts = [...state.nodes.values()].flatMap(({ meta: { labels, name } }) => {
    const isNamed = nodes.length === 0 || nodes.includes(name)
    if (!isNamed || excludedNodes.includes(name) || !selects(labels)) return []
    const { cpuFlags: flags, cpuVendor: vendor } = facts(fleet.hostRow(name))
    return flags ? { labels, flags, vendor } : []
  })
  const model = commonModel(hosts)
  if (model !== undefined) return model
  const vendors = [...new Set(hosts.flatMap(({ vendor }) => vendor ?? []))].sort().join(' and ')
  return forbid(
    `no CPU model is common to the VM's ${hosts.length} eligible nodes`,
    ...(vendors === '' ? [] : [`their CPUs are from ${vendors}`]),
    'select nodes of one CPU vendor with --node-selector',
  )
}
