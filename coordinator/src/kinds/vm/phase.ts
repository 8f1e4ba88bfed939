/** Derives a VM's phase from its run policy, its node and its engine's report. */
import type {
  EngineReport,
  VirtualMachine,
  VirtualMachinePhase,
  VirtualMachineSpec,
} from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import { isOnline } from '../common/lookup.ts'

/** Whether a VM is to have a place. */
export function wantsPlace({ runPolicy }: Pick<VirtualMachineSpec, 'runPolicy'>): boolean {
  return runPolicy !== 'Halted'
}

/** Phases in which an engine has a VM on a node. */
export const ON_A_HOST: ReadonlySet<VirtualMachinePhase> = new Set([
  'Starting',
  'Running',
  'Migrating',
  'Stopping',
])

/** Whether an engine has something of the VM on a node, so that its capacity there is taken. */
export function isOnHost({ status }: VirtualMachine): boolean {
  return status.engine !== undefined && ON_A_HOST.has(status.engine.phase)
}

/** Whether a guest runs, or is about to where an engine has put it: another node has to get it. */
export function hasGuest(machine: VirtualMachine): boolean {
  const { engine } = machine.status
  return isOnHost(machine) && !(engine?.phase === 'Starting' && engine.node === '')
}

/** Whether its guest is on the node that the VM has, as far as anybody knows. */
export function isRunThere(machine: VirtualMachine): boolean {
  const { engine, node } = machine.status
  return hasGuest(machine) && node !== '' && (engine?.node || node) === node
}

/** The phase that follows from what is wanted, from the node, and from what an engine says. */
export function machinePhase(state: StateView, machine: VirtualMachine): VirtualMachinePhase {
  const { meta, spec, status } = machine
  const { engine, node } = status
  if (meta.deletionRequestedAt !== undefined) return 'Deleting'
  if (node === '') return wantsPlace(spec) ? 'Pending' : 'Stopped'
  if (!isOnline(state, node)) return 'Unknown'
  // Its place is given up when it has stopped, not before.
  if (!wantsPlace(spec)) return 'Stopping'
  if (!engine) return spec.runPolicy === 'Manual' ? 'Stopped' : 'Starting'
  return enginePhase(machine, engine)
}

function enginePhase(
  { spec, status }: VirtualMachine,
  { node, phase }: EngineReport,
): VirtualMachinePhase {
  // Its node was lost, and the engine has yet to start it on the new node.
  if (phase === 'Running' && node !== '' && node !== status.node) return 'Starting'
  if (phase === 'Running' && status.targetNode !== '') return 'Migrating'
  return phase === 'Stopped' && spec.runPolicy === 'Always' ? 'Starting' : phase
}
