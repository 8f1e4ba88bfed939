/** Builds the spec and the record of a VM's copy. */
import { type CopyMode, copyFields } from '@keelson/shared/copies'
import type {
  PlacementRules,
  RunPolicy,
  VirtualMachineDisk,
  VirtualMachineSpec,
} from '@keelson/shared/model'
import type { ClosedDirections, VmRecord } from '../../state/index.ts'

type DiskSource = VirtualMachineDisk['source']

/** What a copy gets instead of its source's values. */
export interface VmRenewals {
  readonly runPolicy: RunPolicy
  readonly nodes: readonly string[]
  /** In the order of the disks. */
  readonly volumes: readonly DiskSource[]
}

/** The spec of the copy. Its cloud-init identity follows from its UID and name. */
export function copiedVmSpec(
  mode: CopyMode,
  source: VirtualMachineSpec,
  { nodes, runPolicy, volumes }: VmRenewals,
  notes: Set<string>,
): VirtualMachineSpec {
  const parts: VirtualMachineSpec = {
    ...source,
    ...(source.cloudInit && { cloudInit: copyFields('CloudInit', mode, source.cloudInit) }),
    compute: copyFields('ComputeDemand', mode, source.compute),
    rules: copyFields('PlacementRules', mode, withOwnAffinities(source, volumes), { nodes }),
    disks: source.disks.map((disk, index) =>
      copyFields('VirtualMachineDisk', mode, disk, { source: volumes[index] }),
    ),
    interfaces: source.interfaces.map((one) =>
      copyFields('VirtualMachineInterface', mode, one, { macAddress: '', ipAddresses: [] }),
    ),
  }

  const spec = copyFields('VirtualMachineSpec', mode, parts, { runPolicy })
  if (isPinned(source.rules) && !isPinned(spec.rules)) {
    notes.add('it is not pinned to the nodes of its source')
  }

  if (source.deletionProtection && !spec.deletionProtection) {
    notes.add('its deletion protection is off')
  }

  return spec
}

function isPinned({ nodes, pinned }: PlacementRules): boolean {
  return pinned || nodes.length > 0
}

/** An affinity to one of the source's disks refers to the copy of that disk. */
function withOwnAffinities(
  { disks, rules }: VirtualMachineSpec,
  volumes: readonly DiskSource[],
): PlacementRules {
  const nameOf = (one: DiskSource): string =>
    one.type === 'Volume' ? one.volume : one.newVolume.name

  const copies = new Map(
    disks.map(({ source }, index) => [nameOf(source), nameOf(volumes[index]!)]),
  )

  const affinities = rules.affinities.map((rule) =>
    rule.target === 'Volume'
      ? { ...rule, names: rule.names.map((name) => copies.get(name) ?? name) }
      : rule,
  )

  return { ...rules, affinities }
}

/** What snapshots and backups record of a VM's virtual hardware and firewall. */
export interface SavedHardware {
  /** Undefined for version 1. */
  readonly hardwareVersion?: number | undefined
  readonly machineType?: string | undefined
  readonly closed?: ClosedDirections | undefined
}

/** The newly created VM with the virtual hardware and firewall of its source. */
export function copiedVmRecord(
  mode: CopyMode,
  { closed, hardwareVersion, machineType }: SavedHardware,
  created: VmRecord,
): VmRecord {
  const status: VmRecord['status'] = { ...created.status, ...(machineType && { machineType }) }
  const source: VmRecord = {
    meta: created.meta,
    spec: created.spec,
    status: copyFields('VirtualMachineStatus', mode, status, created.status),
    ...(hardwareVersion && { hardwareVersion }),
    ...(closed && { closed }),
  }

  return copyFields('VirtualMachine', mode, source, created)
}
