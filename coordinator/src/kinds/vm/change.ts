/** Updates the spec of a VM, and refreshes its phase and conditions. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  checkLabels,
  type KubernetesObject,
  sameData,
  type VirtualMachine,
  type VirtualMachineDisk,
  type VirtualMachineSpec,
} from '@keelson/shared/model'
import { requireNoConflict } from '../../operations/index.ts'
import { checkRules, demandOfMachine, type MachinePlacement } from '../../placement/index.ts'
import { createDraft, type Draft, type StateView } from '../../state/index.ts'
import { checkCloudInitContent } from '../cloud-init/index.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { refuseElsewhere } from '../common/elsewhere.ts'
import { findMachine, found, stillDeleting } from '../common/lookup.ts'
import { notPlaceable } from '../common/refuse.ts'
import { keepFloatingIps } from '../network/floating-ips.ts'
import { plugIn, withObserved } from '../network/plug.ts'
import { volumeOf } from '../volume/writers.ts'
import { canGo, endDeletion } from './delete.ts'
import { checkHotplug, detachRemovedDisks } from './hotplug.ts'
import { LIBVIRT } from './libvirt.ts'
import { tellCosts } from './move.ts'
import { isOnHost, machinePhase, wantsPlace } from './phase.ts'
import { placeAgain, withoutPlace, withPlace, withTruth } from './place.ts'
import { withPower } from './power.ts'
import { heldAfterResize, roomWithGuest } from './room.ts'
import { refuseUnsupported } from './unsupported.ts'
import { checkAttachable, completeDisks, diskStatuses } from './volumes.ts'

/**
 * Updates labels and spec. Stopping releases the VM's reservation. Starting places it again, on its
 * last node if possible. A placed VM keeps its node and must fit there.
 */
export function decideUpdateVirtualMachine(
  state: StateView,
  command: CommandOf<'UpdateVirtualMachine'>,
): Decision {
  const { name, stamp } = command
  const before = findMachine(state, name)
  refuseOutdated(before, command.expectedResourceVersion)
  if (command.spec || command.runPolicy)
    requireNoConflict(state, `vm/${name}`, 'update', 'cannot be changed')
  const kubernetes = changedOrigin(before, command)
  const labels: Record<string, string> = { ...before.meta.labels, ...command.setLabels }
  for (const key of command.removeLabels) delete labels[key]
  checkLabels(labels)
  const spec = changedSpec(state, before, command)
  if (before.status.node === '' && wantsPlace(spec)) {
    for (const disk of spec.disks)
      requireNoConflict(
        state,
        `volume/${volumeOf(disk)}`,
        'start-vm',
        `cannot be used to start VM "${name}"`,
      )
  }
  const draft = createDraft(state, stamp)
  const changed = !sameData(spec, before.spec)
  const isElsewhere = !sameData(kubernetes, before.meta.kubernetes)
  if (!changed && !isElsewhere && sameData(labels, before.meta.labels))
    return draft.decision({ name })
  const generation = before.meta.generation + (changed ? 1 : 0)
  const { kubernetes: _, ...meta } = before.meta
  const machine: VirtualMachine = {
    ...before,
    meta: { ...meta, labels, generation, ...(kubernetes && { kubernetes }) },
    spec,
    status: {
      ...withPower(before, spec),
      ...heldAfterResize(before, spec.compute),
      disks: diskStatuses(spec),
      interfaces: withObserved(
        plugIn(draft, interfaceOwner(before), spec.interfaces, before.status.interfaces),
        before.status.engine,
      ),
    },
  }
  checkRules(state, machine.meta, demandOfMachine(machine))
  const placement = placementFor(state, before, machine, command.dryRun === true)
  if (placement?.node === '') throw notPlaceable(placement.report)
  const reserved = roomWithGuest(before, placement?.reserved)
  const next = placement
    ? withPlace(state, machine, { ...placement, reserved }, stamp.now)
    : wantsPlace(spec) || isOnHost(machine)
      ? withTruth(state, machine, stamp.now)
      : withoutPlace(state, machine, stamp.now)
  draft.put('virtualMachine', name, next)
  if (command.spec) {
    keepFloatingIps(draft, before)
    checkHotplug(state, before, next)
    refuseUnsupported(state, next, before)
    detachRemovedDisks(draft, before)
  }
  sayChange(draft, before, next)
  return draft.decision({ name, ...(placement && { report: tellCosts(draft, next, placement) }) })
}

function interfaceOwner({ meta, status }: VirtualMachine): Parameters<typeof plugIn>[1] {
  const isKubeVirt = status.engine ? status.engine.name !== LIBVIRT : meta.kubernetes !== undefined
  return { uid: meta.uid, tenant: meta.tenant ?? '', isKubeVirt }
}

/** Where the VM is managed from now on; rejected if it is managed elsewhere or being deleted. */
function changedOrigin(
  { meta }: VirtualMachine,
  { kubernetes, runPolicy, spec, stamp }: CommandOf<'UpdateVirtualMachine'>,
): KubernetesObject | undefined {
  if (!spec && !runPolicy && !kubernetes) return meta.kubernetes
  refuseElsewhere('VM', meta, stamp, 'edit')
  if (meta.deletionRequestedAt !== undefined) stillDeleting('VM', meta.name)
  if (!kubernetes) return meta.kubernetes
  return kubernetes.name === '' ? undefined : kubernetes
}

function refuseOutdated({ meta }: VirtualMachine, expected: number): void {
  if (expected === 0 || expected === meta.resourceVersion) return
  throw new KeelsonError(
    'ABORTED',
    `VM "${meta.name}" has changed: its resource version is ${meta.resourceVersion}, expected ${expected}`,
    { details: ['read it again and retry the change'] },
  )
}

function changedSpec(
  state: StateView,
  before: VirtualMachine,
  { name, runPolicy, spec }: CommandOf<'UpdateVirtualMachine'>,
): VirtualMachineSpec {
  if (!spec) return { ...before.spec, ...(runPolicy && { runPolicy }) }
  for (const node of spec.rules.nodes)
    if (!before.spec.rules.nodes.includes(node)) found(state.nodes.get(node), 'node', node)
  checkCloudInitContent(spec.cloudInit, before.spec.cloudInit)
  // A storage class may have changed since a disk was created with it.
  const disks = spec.disks.flatMap((disk) =>
    needsNoVolume(before, disk) ? disk : completeDisks(state, { ...spec, disks: [disk] }).disks,
  )
  const completed = { ...spec, disks }
  const known = new Set(before.spec.disks.map(volumeOf))
  for (const disk of completed.disks) refuseMaking(before, disk)
  checkAttachable(
    state,
    name,
    completed.disks.filter((disk) => !disk.readOnly || !known.has(volumeOf(disk))),
  )
  return completed
}

/** Whether a disk names an existing volume, or one that was created with the VM. */
function needsNoVolume({ spec }: VirtualMachine, disk: VirtualMachineDisk): boolean {
  if (disk.source.type === 'Volume') return true
  const wanted = disk.source.newVolume
  return spec.disks.some(
    ({ source }) =>
      source.type === 'NewVolume' && sameData({ ...source.newVolume, keep: wanted.keep }, wanted),
  )
}

/** New volumes are created only with the VM; a disk added later must name an existing volume. */
function refuseMaking(machine: VirtualMachine, disk: VirtualMachineDisk): void {
  if (needsNoVolume(machine, disk)) return
  throw new KeelsonError(
    'INVALID_ARGUMENT',
    `spec.disks: disk "${disk.name}" requests a new volume that the VM was not created with`,
    { details: ['create the volume first, then use it as an existing one'] },
  )
}

/** The changed VM's placement; undefined if it keeps or releases its current one. */
function placementFor(
  state: StateView,
  before: VirtualMachine,
  machine: VirtualMachine,
  explain: boolean,
): MachinePlacement | undefined {
  const { lastNode = '', node } = before.status
  if (!wantsPlace(machine.spec) || machine.meta.deletionRequestedAt !== undefined) return undefined
  if (node !== '') {
    if (sameData(machine.spec.compute, before.spec.compute)) return undefined
    requireNoConflict(state, `vm/${before.meta.name}`, 'resize', 'cannot be resized')
    return placeAgain(state, machine, { nodes: [node] }, explain)
  }
  const { nodes } = machine.spec.rules
  if (state.nodes.has(lastNode) && (nodes.length === 0 || nodes.includes(lastNode))) {
    const back = placeAgain(state, machine, { nodes: [lastNode] }, explain)
    if (back.node !== '') return back
  }
  return placeAgain(state, machine, {}, explain)
}

function sayChange(draft: Draft, before: VirtualMachine, after: VirtualMachine): void {
  const subject = `vm/${after.meta.name}`
  const { node } = after.status
  if (before.status.node === '' && node !== '')
    return draft.event('Normal', 'VirtualMachinePlaced', subject, `placed on ${node}`)
  if (before.status.node !== '' && node === '') return sayHalted(draft, subject, before.status.node)
  if (after.status.phase === 'Stopping' && before.status.phase !== 'Stopping')
    return draft.event(
      'Normal',
      'VirtualMachineStopping',
      subject,
      `its reservation on ${node} is kept`,
    )
  draft.event('Normal', 'VirtualMachineUpdated', subject, `generation ${after.meta.generation}`)
}

/** Reports that a VM's reservation was released. */
export function sayHalted(draft: Draft, subject: string, node: string): void {
  draft.event('Normal', 'VirtualMachineHalted', subject, `its reservation on ${node} is released`)
}

/**
 * Gives VMs the phases and conditions that their nodes and rules give them now. One that was only
 * waiting for its volumes goes; one at a time, as each concerns many nodes.
 */
export function decideRefreshVirtualMachines(
  state: StateView,
  command: CommandOf<'RefreshVirtualMachines'>,
): Decision {
  const draft = createDraft(state, command.stamp)
  const going = command.machines.find((name) => isOver(state, state.virtualMachines.get(name)))
  for (const name of command.machines) {
    const machine = state.virtualMachines.get(name)
    if (!machine) continue
    if (name === going) {
      endDeletion(draft, machine)
      continue
    }
    const next = withTruth(state, machine, command.stamp.now)
    if (!sameData(next, machine)) draft.put('virtualMachine', name, next)
  }
  return draft.decision({ name: '' })
}

function isOver(state: StateView, machine: VirtualMachine | undefined): boolean {
  return machine !== undefined && canGo(state, machine)
}

/** Whether a VM is not as its nodes would have it; quick, unlike judging its rules. */
export function hasStalePhase(state: StateView, name: string): boolean {
  const machine = state.virtualMachines.get(name)
  if (!machine) return false
  return machine.status.phase !== machinePhase(state, machine) || canGo(state, machine)
}
