/** Derives a VM's phase from its run policy, its node and its engine's report. */
import type {
  EngineReport,
  VirtualMachine,
  VirtualMachinePhase,
  VirtualMachineSpec,
} from '@keelson/shared/model'
import type { PowerState, StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { mayHoldVm } from '../../common/possible-guests.ts'
import { isWithheld } from '../../common/vm-holds.ts'
import { LIBVIRT } from './libvirt.ts'

/** Whether the run policy requires a node and a reservation. */
export function needsPlacement({ runPolicy }: Pick<VirtualMachineSpec, 'runPolicy'>): boolean {
  return runPolicy !== 'Halted'
}

/** Phases in which an engine has a VM on a node. */
export const PHASES_ON_NODE: ReadonlySet<VirtualMachinePhase> = new Set([
  'Starting',
  'Running',
  'Migrating',
  'Stopping',
])

/** Whether the engine reports the VM as active, so that it uses capacity on a node. */
export function isActiveOnNode({ status }: VirtualMachine): boolean {
  return status.engine !== undefined && PHASES_ON_NODE.has(status.engine.phase)
}

/** Whether a guest runs or is starting on a known node, so that a move must involve the engine. */
export function hasGuest(vm: VirtualMachine): boolean {
  const { engine } = vm.status
  const isStartingWithoutNode = engine?.phase === 'Starting' && engine.node === ''
  return isActiveOnNode(vm) && !isStartingWithoutNode
}

/**
 * Whether the guest has ended and its run policy does not restart it. Halting such a VM and
 * restoring its run policy would run the guest a second time.
 */
export function hasFinished({ spec, status }: VirtualMachine): boolean {
  // A VM that Keelson keeps off its node, as during a cluster shutdown, is Stopped too. It has no
  // engine report, which distinguishes it from a guest that ended by itself.
  const hasStopped = status.phase === 'Stopped' && status.engine !== undefined
  return hasStopped && ['Once', 'RerunOnFailure'].includes(spec.runPolicy)
}

/** Stopped, without a reservation. */
export const HALTED: PowerState = { runPolicy: 'Halted', poweredOn: false }

/** The power state to restore after an operation has halted the VM. */
export function powerStateOf(vm: VirtualMachine): PowerState {
  if (hasFinished(vm)) return HALTED
  return { runPolicy: vm.spec.runPolicy, poweredOn: vm.status.poweredOn === true }
}

/** Whether no guest runs in this state. */
export function isOff({ poweredOn, runPolicy }: PowerState): boolean {
  return runPolicy === 'Halted' || (runPolicy === 'Manual' && !poweredOn)
}

/** Whether the VM has a guest and a node, and the engine reports the guest on no other node. */
export function runsOnAssignedNode(vm: VirtualMachine): boolean {
  const { engine, node } = vm.status
  const guestNode = engine?.node || node
  return hasGuest(vm) && node !== '' && guestNode === node
}

/** Derives the phase from the VM's spec, its node's availability and the engine's report. */
export function vmPhase(state: StateView, vm: VirtualMachine): VirtualMachinePhase {
  const { meta, spec, status } = vm
  const { engine, node } = status
  if (meta.deletionRequestedAt !== undefined) return 'Deleting'

  const isPlaced = node !== ''
  if (!isPlaced) return needsPlacement(spec) ? 'Pending' : 'Stopped'

  // A withheld VM keeps its node but may not run, as during a tenant suspension. Once its guest has
  // stopped, an agent no longer reports the VM, whereas KubeVirt reports it as Stopped.
  const hasNoGuest = !engine || (engine.name === 'KubeVirt' && engine.phase === 'Stopped')
  if (hasNoGuest && isWithheld(state, vm)) return 'Stopped'

  // An operation has halted the VM, and keeps its reservation.
  const isHalted = !needsPlacement(spec)
  if (isHalted && !isActiveOnNode(vm)) return 'Stopped'
  if (!isOnline(state, node)) return isOffOnFencedNode(state, vm) ? 'Stopped' : 'Unknown'

  // A halted VM keeps its node until the guest has stopped.
  if (isHalted) return 'Stopping'
  if (!engine) return spec.runPolicy === 'Manual' ? 'Stopped' : 'Starting'
  return enginePhase(vm, engine)
}

/** Whether the VM is stopped, and its offline node cannot run a guest that nobody knows of. */
function isOffOnFencedNode(state: StateView, vm: VirtualMachine): boolean {
  const { engine, node } = vm.status
  const isStopped = engine?.name === LIBVIRT && engine.phase === 'Stopped'
  return isStopped && isOff(powerStateOf(vm)) && !mayHoldVm(state, vm.meta.name, node)
}

/** The phase that the engine reports, adjusted for a pending failover, migration or restart. */
function enginePhase(
  { spec, status }: VirtualMachine,
  { node, phase }: EngineReport,
): VirtualMachinePhase {
  // The previous node was lost, and the engine has yet to start the VM on the new node.
  if (phase === 'Running' && node !== '' && node !== status.node) return 'Starting'
  if (phase === 'Running' && status.targetNode !== '') return 'Migrating'

  const willRestart = phase === 'Stopped' && spec.runPolicy === 'Always'
  return willRestart ? 'Starting' : phase
}
