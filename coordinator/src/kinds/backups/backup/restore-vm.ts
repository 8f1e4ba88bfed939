/**
 * Creates the stopped VM of a restore. Under its original name it replaces the source, and gets its
 * UUID and addresses back, so cloud-init does not run again. Under another name it is a copy.
 */
import { type CopyMode, copyRule } from '@keelson/shared/copies'
import { overlaps, parseIpAddress } from '@keelson/shared/ip'
import {
  localName,
  parseSelector,
  type VirtualMachine,
  type VirtualMachineDisk,
  type VirtualMachineInterface,
  type VirtualMachineSpec,
} from '@keelson/shared/model'
import { maxPriorityOf, type StateView } from '../../../state/index.ts'
import { closedBy, closedForCopy } from '../../common/closed-vms.ts'
import { derivedUid, includeDecision } from '../../common/compose.ts'
import { idFor } from '../../common/ids.ts'
import { copiedLabels, copiedVmLabels, copiedVmRecord, copiedVmSpec } from '../../copies/index.ts'
import { assignableRanges } from '../../networks/network/subnets.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { admitVmSpec } from '../../vms/vm/admit.ts'
import { decideCreateVirtualMachine } from '../../vms/vm/create.ts'
import { asExistingVolume, withoutEncrypted } from '../../vms/vm/from-volumes.ts'
import {
  type RestoreContext,
  restoreNetworks,
  restoreRouting,
  type SavedVm,
} from './networks/index.ts'
import type { PlannedInstance } from './restore-instance.ts'
import { restoredRules, restoredVolumeSpec, restoreMode } from './restore-specs.ts'
import { sourceOf } from './source.ts'

/** Adds the VM, its empty volumes and its missing networks to the draft. */
export function createRestoredVm(
  context: RestoreContext,
  saved: SavedVm,
  name: string,
  instance: PlannedInstance | undefined,
): VirtualMachine {
  const { backup, command, draft, notes, tenant } = context
  const { sourceUid } = backup.status
  const mode = restoreMode(name, saved)
  const keepsUid = copyRule('ObjectMeta', 'uid', mode) === 'keep'
  const uid = keepsUid && isUnusedUid(draft.state, sourceUid) ? sourceUid : draft.stamp.uid
  const isRecovery = restoreNetworks(context, saved)
  const volumes = saved.spec.disks.map((disk, index) => {
    const volume = instance?.disks[index]?.record ?? freeVolumeName(context, disk, name, mode)
    return newVolume(context, disk, index, volume, mode)
  })

  const renewals = { runPolicy: 'Halted', nodes: [], volumes } as const
  const copy = copiedVmSpec(mode, availableSpec(context, saved), renewals, notes)
  const disks = copy.disks.map((disk, index) => ({
    ...disk,
    name: instance?.disks[index]?.object.name ?? disk.name,
  }))

  const spec: VirtualMachineSpec = admitVmSpec(name, {
    ...copy,
    disks,
    interfaces: copy.interfaces.map((one) => withFreeAddresses(context, one)),
  })

  const source = { ...saved, uid: sourceUid }

  // All disks count as new, so that placement finds a node that can use them together.
  includeDecision(draft, (state) =>
    decideCreateVirtualMachine(state, {
      type: 'CreateVirtualMachine',
      stamp: { ...draft.stamp, uid },
      name,
      labels: copiedVmLabels(draft.state, mode, source, command.labels, notes),
      tenant,
      spec,
      ...(instance && { kubernetes: instance.object }),
      volumeUids: disks.map((disk) => derivedUid(draft.stamp.uid, `disk/${disk.name}`)),
    }),
  )

  const created = inSavedForm(draft.get('virtualMachine', name)!, saved.spec)
  const groups = saved.securityGroups.filter(({ spec }) =>
    parseSelector(spec.machineSelector)(saved.labels),
  )

  const closed = closedForCopy(draft.state, created, {
    ...source,
    closed: saved.closed ?? closedBy(groups),
  })

  const vm = copiedVmRecord(mode, { ...saved, closed }, created)
  draft.put('virtualMachine', name, vm)
  labelVolumes(context, mode, vm, instance)
  restoreRouting(context, saved, isRecovery, mode === 'replace' ? name : undefined)
  return vm
}

/** The saved spec with the addresses that the VM had, as far as the cluster and caller allow it. */
function availableSpec(context: RestoreContext, { addresses, spec }: SavedVm): VirtualMachineSpec {
  const { command, draft, tenant } = context
  const limit = command.isTenant ? maxPriorityOf(draft.state, tenant) : spec.priority
  return {
    ...spec,
    priority: Math.min(spec.priority, limit),
    rules: restoredRules(context, spec.rules),
    interfaces: spec.interfaces.map((one, index) => ({ ...one, ...addresses[index] })),
  }
}

/** A node that was offline during a forced deletion may still have the source. */
function isUnusedUid(state: StateView, uid: string): boolean {
  return (
    ![...state.virtualMachines.values()].some(({ meta }) => meta.uid === uid) &&
    ![...state.table('hostItem').values()].some((item) => item.uid === uid)
  )
}

function freeVolumeName(
  { draft, tenant }: RestoreContext,
  disk: VirtualMachineDisk,
  vm: string,
  mode: CopyMode,
): string {
  const unique = `${derivedUid(draft.stamp.uid, disk.name).slice(0, 8)}-${disk.name}`
  const candidates = [
    ...(copyRule('ObjectMeta', 'name', mode) === 'keep' ? [localName(volumeOf(disk))] : []),
    `${localName(vm)}-${disk.name}`,
    `${localName(vm)}-${unique}`,
    `restored-${unique.slice(0, 8)}`,
  ]

  return candidates
    .filter((one) => one.length <= 63)
    .map((one) => idFor(draft.state, 'volume', tenant, one))
    .find((id) => !draft.get('volume', id))!
}

function newVolume(
  context: RestoreContext,
  disk: VirtualMachineDisk,
  index: number,
  name: string,
  mode: CopyMode,
): VirtualMachineDisk['source'] {
  const keep = disk.source.type === 'Volume' || disk.source.newVolume.keep
  const spec = restoredVolumeSpec(context, mode, index)
  return { type: 'NewVolume', newVolume: { name, keep, spec } }
}

function withFreeAddresses(
  { draft, notes }: RestoreContext,
  wanted: VirtualMachineInterface,
): VirtualMachineInterface {
  const { plugged } = draft.state
  const ranges = draft.get('network', wanted.network)?.spec.subnets.flatMap(assignableRanges)
  const taken = new Set(plugged.of(wanted.network).addresses)
  const ipAddresses = wanted.ipAddresses.filter(
    (one) =>
      !ranges || (!taken.has(one) && ranges.some((range) => overlaps(range, parseIpAddress(one)!))),
  )

  const macAddress = plugged.vmsWithMac(wanted.macAddress).length > 0 ? '' : wanted.macAddress
  for (const address of [wanted.macAddress, ...wanted.ipAddresses]) {
    if (address !== macAddress && !ipAddresses.includes(address)) {
      notes.add(`${address} is not available, so interface ${wanted.name} gets another address`)
    }
  }

  return { ...wanted, macAddress, ipAddresses }
}

/** Assigned addresses stay in the status only, and attached volumes outlive the VM as before. */
function inSavedForm(vm: VirtualMachine, saved: VirtualMachineSpec): VirtualMachine {
  const disks = vm.spec.disks.map((disk, index) =>
    saved.disks[index]!.source.type === 'Volume' ? asExistingVolume(disk) : withoutEncrypted(disk),
  )

  const interfaces = vm.spec.interfaces.map((one, index) => {
    const { ipAddresses, macAddress } = saved.interfaces[index]!
    return {
      ...one,
      macAddress: macAddress && one.macAddress,
      ipAddresses: ipAddresses.length > 0 ? one.ipAddresses : [],
    }
  })

  return { ...vm, spec: { ...vm.spec, disks, interfaces } }
}

function labelVolumes(
  context: RestoreContext,
  mode: CopyMode,
  { spec }: VirtualMachine,
  instance: PlannedInstance | undefined,
): void {
  const { backup, command, draft } = context
  for (const [index, name] of spec.disks.map(volumeOf).entries()) {
    const volume = draft.get('volume', name)!
    const labels = copiedLabels(mode, sourceOf(backup).volumes[index]!.labels, command.labels)
    const owner = instance && { kubernetes: instance.disks[index]!.object }
    draft.put('volume', name, { ...volume, meta: { ...volume.meta, labels, ...owner } })
  }
}
