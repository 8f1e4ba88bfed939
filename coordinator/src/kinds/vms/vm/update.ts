/** Updates the spec of a VM, and refreshes its phase and conditions. */

import { KeelsonError } from '@keelson/shared/errors'
import {
  checkLabels,
  type KubernetesObject,
  sameData,
  type VirtualMachine,
  type VirtualMachineDisk,
  type VirtualMachineSpec,
  type VolumeSpec,
} from '@keelson/shared/model'
import { requireNoConflict } from '../../../operations/index.ts'
import { checkRules, demandOfVm, type VmPlacement } from '../../../placement/index.ts'
import {
  createDraft,
  type Draft,
  interruptedPower,
  type StateView,
  type VmRecord,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { refuseKubernetesOwned } from '../../common/kubernetes-owned.ts'
import { findVm, refuseStillDeleting, requireFound } from '../../common/lookup.ts'
import { notPlaceable } from '../../common/refuse.ts'
import { requireFloatingIpInterfaces } from '../../networks/network/floating-ips.ts'
import { allocatePorts, withGuestAddresses } from '../../networks/network/port-allocation.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { checkCloudInitContent } from '../cloud-init/index.ts'
import { recordDiskChanges } from './boot-role.ts'
import { canFinishVmDeletion, finishVmDeletion } from './delete.ts'
import { withKnownDisks } from './detached-disks.ts'
import { checkHotplug, detachRemovedDisks } from './hotplug.ts'
import { LIBVIRT } from './libvirt.ts'
import { recordVmPlacementWarnings } from './migration.ts'
import { isActiveOnNode, needsPlacement, vmPhase } from './phase.ts'
import { placeExistingVm, withDerivedStatus, withoutPlacement, withPlacement } from './place.ts'
import { statusForRunPolicy } from './power.ts'
import { moveVmToItsDisks } from './rejoin-disks.ts'
import { heldAfterResize, reservationWithGuest } from './reservation.ts'
import { HELD, heldCondition } from './run-state.ts'
import { setStopGrace } from './stop-grace.ts'
import { refuseUnsupported } from './unsupported.ts'
import { checkAttachable, completeDisks, diskStatuses, newVolumesOf } from './volumes.ts'

/**
 * Updates labels and spec. Stopping releases the VM's reservation. Starting places it again, on its
 * last node if possible. A placed VM keeps its node and must fit there.
 */
export function decideUpdateVirtualMachine(
  state: StateView,
  command: CommandOf<'UpdateVirtualMachine'>,
): Decision {
  const { name, stamp } = command
  const before = findVm(state, name)
  checkResourceVersion(before, command.expectedResourceVersion)

  if (command.spec || command.runPolicy) {
    requireNoConflict(state, `vm/${name}`, 'update', 'cannot be changed')
  }

  const kubernetes = kubernetesOwnerAfterUpdate(before, command)
  const labels = labelsAfterUpdate(before, command)
  const spec = changedSpec(state, before, command)
  const needsNewNode = before.status.node === '' && needsPlacement(spec)
  if (needsNewNode) requireStartableVolumes(state, name, spec)

  const draft = createDraft(state, stamp)
  const isStop = command.runPolicy === 'Halted'
  const vmWithGrace = setStopGrace(draft, before, command.graceSeconds, isStop)

  const isSpecChanged = !sameData(spec, before.spec)
  const isOwnerChanged = !sameData(kubernetes, before.meta.kubernetes)
  if (!isSpecChanged && !isOwnerChanged && sameData(labels, before.meta.labels)) {
    // The draft may still hold a new grace period.
    return draft.decision({ name })
  }

  const generation = before.meta.generation + (isSpecChanged ? 1 : 0)
  const { kubernetes: _, ...meta } = before.meta
  const vm: VirtualMachine = {
    ...vmWithGrace,
    meta: { ...meta, labels, generation, ...(kubernetes && { kubernetes }) },
    spec,
    status: {
      ...statusForRunPolicy(before, spec),
      // A resized VM keeps its reservation of the resources that its running guest still uses.
      ...heldAfterResize(before, spec.compute),
      disks: diskStatuses(spec, before.status),
      interfaces: withGuestAddresses(
        allocatePorts(draft, interfaceOwner(before), spec.interfaces, before.status.interfaces),
        before.status.engine,
      ),
    },
  }

  checkRules(state, vm.meta, demandOfVm(vm))

  const explain = command.dryRun === true

  // Undefined if the update needs no new placement. An empty node means that the VM does not fit.
  const placement = placementFor(state, before, vm, explain)
  if (placement?.node === '') throw notPlaceable(placement.report)

  const next = withNodeAfterUpdate(state, before, vm, placement, command)
  draft.put('virtualMachine', name, command.spec ? recordDiskChanges(state, before, next) : next)

  // Only a whole new spec can add or remove disks and interfaces, or change other settings.
  if (command.spec) {
    requireFloatingIpInterfaces(draft, before)
    checkHotplug(draft, before, next)
    refuseUnsupported(state, next, before)
    detachRemovedDisks(draft, before)
  }

  emitUpdateEvent(draft, before, next)
  return draft.decision({
    name,
    ...(placement && { report: recordVmPlacementWarnings(draft, next, placement) }),
  })
}

/** The VM's labels with the command's additions and removals. Raises if they are invalid. */
function labelsAfterUpdate(
  before: VirtualMachine,
  command: CommandOf<'UpdateVirtualMachine'>,
): Record<string, string> {
  const labels: Record<string, string> = { ...before.meta.labels, ...command.setLabels }
  for (const key of command.removeLabels) delete labels[key]
  checkLabels(labels)
  return labels
}

/**
 * Gives the updated `vm` its new `placement`, if there is one. Otherwise the VM either keeps its
 * node or, once halted, releases it.
 */
function withNodeAfterUpdate(
  state: StateView,
  before: VirtualMachine,
  vm: VirtualMachine,
  placement: VmPlacement | undefined,
  command: CommandOf<'UpdateVirtualMachine'>,
): VirtualMachine {
  const { now } = command.stamp
  if (placement) {
    // The reservation must also cover the resources that a running guest still uses.
    const reserved = reservationWithGuest(before, placement.reserved)
    return withPlacement(state, vm, { ...placement, reserved }, now)
  }

  return keepsCurrentNode(vm, command)
    ? withDerivedStatus(state, vm, now)
    : withoutPlacement(state, vm, now)
}

/** Raises if a running operation on one of the VM's volumes does not allow the VM to start. */
function requireStartableVolumes(state: StateView, name: string, spec: VirtualMachineSpec): void {
  for (const disk of spec.disks) {
    requireNoConflict(
      state,
      `volume/${volumeOf(disk)}`,
      'start-vm',
      `cannot be used to start VM "${name}"`,
    )
  }
}

/**
 * Whether an updated VM keeps its node and reservation: it is not halted, its guest has yet to
 * stop, or an operation halts it only temporarily.
 */
function keepsCurrentNode(vm: VirtualMachine, command: CommandOf<'UpdateVirtualMachine'>): boolean {
  if (needsPlacement(vm.spec) || isActiveOnNode(vm)) return true
  return Boolean(command.keepsNode || interruptedPower(vm))
}

/** Describes the VM as the owner of its network ports, in the form that `allocatePorts` takes. */
function interfaceOwner({ meta, status }: VirtualMachine): Parameters<typeof allocatePorts>[1] {
  const isKubeVirt = status.engine ? status.engine.name !== LIBVIRT : meta.kubernetes !== undefined
  return { uid: meta.uid, tenant: meta.tenant ?? '', isKubeVirt }
}

/**
 * The Kubernetes object that manages the VM after the update. Refuses changes other than labels if
 * the VM is being deleted, or if they bypass the object that manages it.
 */
function kubernetesOwnerAfterUpdate(
  { meta }: VirtualMachine,
  { kubernetes, runPolicy, spec, stamp }: CommandOf<'UpdateVirtualMachine'>,
): KubernetesObject | undefined {
  const changesOnlyLabels = !spec && !runPolicy && !kubernetes
  if (changesOnlyLabels) return meta.kubernetes

  refuseKubernetesOwned('VM', meta, stamp, 'edit')
  if (meta.deletionRequestedAt !== undefined) refuseStillDeleting('VM', meta.name)

  if (!kubernetes) return meta.kubernetes

  const removesOwner = kubernetes.name === ''
  return removesOwner ? undefined : kubernetes
}

/** Raises ABORTED if the VM has changed since the client read it. 0 skips the check. */
function checkResourceVersion({ meta }: VirtualMachine, expected: number): void {
  if (expected === 0 || expected === meta.resourceVersion) return

  throw new KeelsonError(
    'ABORTED',
    `VM "${meta.name}" has changed: its resource version is ${meta.resourceVersion}, expected ${expected}`,
    { details: ['read it again and retry the change'] },
  )
}

/**
 * The VM's spec after an update. A request without a spec changes at most the run policy. A whole
 * new spec is completed, and its nodes, cloud-init data and disks are validated.
 */
function changedSpec(
  state: StateView,
  before: VirtualMachine,
  { name, runPolicy, spec }: CommandOf<'UpdateVirtualMachine'>,
): VirtualMachineSpec {
  if (!spec) return { ...before.spec, ...(runPolicy && { runPolicy }) }

  for (const node of spec.rules.nodes) {
    if (!before.spec.rules.nodes.includes(node)) requireFound(state.nodes.get(node), 'node', node)
  }

  checkCloudInitContent(spec.cloudInit, before.spec.cloudInit)

  // Do not apply storage classes to unchanged disks again: a class may have changed since the disk
  // was created with it, which would make the disk look modified.
  const known = withKnownDisks(state, before)
  const disks = spec.disks.flatMap((disk) =>
    usesExistingVolume(known, disk) ? disk : completeDisks(state, { ...spec, disks: [disk] }).disks,
  )

  const completed = { ...spec, disks }
  const currentVolumes = new Set(before.spec.disks.map(volumeOf))
  for (const disk of completed.disks) refuseNewVolume(state, known, disk)

  // A disk that the VM already has is checked again if it is writable: it may have been read-only.
  const writableOrAddedDisks = completed.disks.filter(
    (disk) => !disk.readOnly || !currentVolumes.has(volumeOf(disk)),
  )

  checkAttachable(state, name, writableOrAddedDisks)

  return completed
}

/** Whether a disk names an existing volume, or one that was created with the VM. */
function usesExistingVolume({ spec }: VirtualMachine, disk: VirtualMachineDisk): boolean {
  if (disk.source.type === 'Volume') return true

  // The stored spec still lists a volume that was created with the VM as 'NewVolume'. Look for an
  // identical entry, ignoring the `keep` flag, which an update may change.
  const requested = disk.source.newVolume
  return spec.disks.some(
    ({ source }) =>
      source.type === 'NewVolume' &&
      sameData({ ...source.newVolume, keep: requested.keep }, requested),
  )
}

/**
 * Raises INVALID_ARGUMENT if a disk in an update asks for a new volume, because volumes are created
 * only together with the VM. For a volume that was created with the VM, each field must have either
 * its original value or the volume's current value, as after a resize or a storage migration.
 */
function refuseNewVolume(state: StateView, vm: VirtualMachine, disk: VirtualMachineDisk): void {
  if (disk.source.type === 'Volume' || usesExistingVolume(vm, disk)) return

  const { name, spec: requested } = disk.source.newVolume
  const original = newVolumesOf(vm.spec).find((volume) => volume.name === name)?.spec
  const current = state.volumes.get(name)?.spec
  if (original && current) {
    const fields = Object.keys({ ...original, ...requested }) as (keyof VolumeSpec)[]
    const changedFields = fields.filter(
      (field) =>
        !sameData(requested[field], original[field]) && !sameData(requested[field], current[field]),
    )
    if (changedFields.length === 0) return

    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `spec.disks: disk "${disk.name}" requests a new volume that the VM was not created with`,
      {
        details: [
          `it differs from volume "${name}" in ${changedFields.join(', ')}`,
          'change the volume first, with keelson volume migrate or keelson volume update',
        ],
      },
    )
  }

  throw new KeelsonError(
    'INVALID_ARGUMENT',
    `spec.disks: disk "${disk.name}" requests a new volume that the VM was not created with`,
    { details: ['create the volume first, then use it as an existing one'] },
  )
}

/**
 * Runs the scheduler if an update requires it. A resized VM must fit on its current node, and a
 * starting VM prefers its last node. Returns undefined if no new placement is needed, and a
 * placement with an empty `node` if the VM does not fit.
 */
function placementFor(
  state: StateView,
  before: VirtualMachine,
  vm: VmRecord,
  explain: boolean,
): VmPlacement | undefined {
  // Only a clone whose disks are still moving to its node has a `relocation`. The clone is placed
  // when they arrive, so for now only check that it would fit there.
  if (vm.relocation) {
    const isStarting = needsPlacement(vm.spec) && !needsPlacement(before.spec)
    if (isStarting) requireCapacityOn(state, vm, vm.relocation.node)

    return undefined
  }

  const { lastNode = '', node } = before.status
  if (!needsPlacement(vm.spec) || vm.meta.deletionRequestedAt !== undefined) return undefined

  const isPlaced = node !== ''
  if (isPlaced) {
    const isResized = !sameData(vm.spec.compute, before.spec.compute)
    if (!isResized) return undefined

    requireNoConflict(state, `vm/${before.meta.name}`, 'resize', 'cannot be resized')
    return placeExistingVm(state, vm, { nodes: [node] }, explain)
  }

  return placePreferringLastNode(state, vm, lastNode, explain)
}

/** Places a starting VM on its last node if it is allowed and fits there, or else on any node. */
function placePreferringLastNode(
  state: StateView,
  vm: VmRecord,
  lastNode: string,
  explain: boolean,
): VmPlacement {
  const { nodes: allowedNodes } = vm.spec.rules
  const isLastNodeAllowed = allowedNodes.length === 0 || allowedNodes.includes(lastNode)
  if (state.nodes.has(lastNode) && isLastNodeAllowed) {
    const onLastNode = placeExistingVm(state, vm, { nodes: [lastNode] }, explain)
    const fits = onLastNode.node !== ''
    if (fits) return onLastNode
  }

  const anyNode = {}
  return placeExistingVm(state, vm, anyNode, explain)
}

/**
 * Raises unless the VM, ignoring its disks, fits on the node. This is for starting a clone whose
 * disks are still moving there: other VMs may have filled the node while the clone was halted.
 */
function requireCapacityOn(state: StateView, vm: VmRecord, node: string): void {
  const withoutDisks = { ...vm, status: { ...vm.status, disks: [] } }
  const explain = false
  const placement = placeExistingVm(state, withoutDisks, { nodes: [node] }, explain)
  if (placement.node === '') throw notPlaceable(placement.report)
}

/** Records one event for an update: the VM was placed, halted, is stopping, or just changed. */
function emitUpdateEvent(draft: Draft, before: VirtualMachine, after: VirtualMachine): void {
  const subject = `vm/${after.meta.name}`
  const { node } = after.status
  const wasPlaced = before.status.node !== ''
  const isPlaced = node !== ''
  if (!wasPlaced && isPlaced) {
    return draft.event('Normal', 'VirtualMachinePlaced', subject, `placed on ${node}`)
  }

  if (wasPlaced && !isPlaced) {
    return emitHaltedEvent(draft, subject, before.status.node)
  }

  if (after.status.phase === 'Stopping' && before.status.phase !== 'Stopping') {
    return draft.event(
      'Normal',
      'VirtualMachineStopping',
      subject,
      `its reservation on ${node} is kept`,
    )
  }

  draft.event('Normal', 'VirtualMachineUpdated', subject, `generation ${after.meta.generation}`)
}

/** Reports that a VM's reservation was released. */
export function emitHaltedEvent(draft: Draft, subject: string, node: string): void {
  draft.event('Normal', 'VirtualMachineHalted', subject, `its reservation on ${node} is released`)
}

/**
 * Recomputes the phases and conditions of VMs. Also finishes at most one deletion that was waiting
 * for volumes to detach, because each deletion writes to many nodes.
 */
export function decideRefreshVirtualMachines(
  state: StateView,
  command: CommandOf<'RefreshVirtualMachines'>,
): Decision {
  const draft = createDraft(state, command.stamp)
  const vmToDelete = command.machines.find((name) =>
    isReadyToDelete(state, state.virtualMachines.get(name)),
  )

  let hasPlaced = false

  for (const name of command.machines) {
    const vm = state.virtualMachines.get(name)
    if (!vm) continue

    if (name === vmToDelete) {
      finishVmDeletion(draft, vm)
      continue
    }

    // Move a stopped VM whose node cannot reach its disks, but only one per transaction: a second
    // placement would not see the capacity that the first has taken.
    if (!hasPlaced && moveVmToItsDisks(draft, vm)) {
      hasPlaced = true
      continue
    }

    const next = withDerivedStatus(state, vm, command.stamp.now)
    if (!sameData(next, vm)) draft.put('virtualMachine', name, next)
  }

  return draft.decision({ name: '' })
}

function isReadyToDelete(state: StateView, vm: VirtualMachine | undefined): boolean {
  return vm !== undefined && canFinishVmDeletion(state, vm)
}

/**
 * Whether the VM needs a refresh: its stored phase or Held condition is outdated, or its deletion
 * can finish. Placement rules are not checked, because that is expensive.
 */
export function hasStalePhase(state: StateView, name: string): boolean {
  const vm = state.virtualMachines.get(name)
  if (!vm) return false

  const storedHold = vm.status.conditions.find(({ type }) => type === HELD)
  if (storedHold?.message !== heldCondition(state, vm)?.message) return true

  return vm.status.phase !== vmPhase(state, vm) || canFinishVmDeletion(state, vm)
}
