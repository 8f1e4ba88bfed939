/**
 * Determines which VMs the agents run with libvirt. KubeVirt runs the others, and never the same
 * ones.
 */
import type { Node, VirtualMachine, VirtualMachineSpec } from '@keelson/shared/model'
import { engineOf, needsLibvirt, type StateView, vmEngineStatus } from '../../../state/index.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { LIBVIRT } from './libvirt.ts'

/** The capability of agents that can run VMs. */
const CAPABILITY = 'machine'

/** FAILED_PRECONDITION for what the engine that would run a new VM does not do. */
export function checkEngine(state: StateView, spec: VirtualMachineSpec): void {
  if (needsLibvirt(spec) && vmEngineStatus(state).engine !== LIBVIRT)
    refusePrecondition(
      'KubeVirt runs the new VMs of this cluster, and takes cloud-init and firmware settings only from a VMInstance',
      'create a VMInstance, or run: keelson cluster vm-engine set libvirt',
    )
}

/** Whether agents run the VMs that are made from now on. */
export function isAgentEngine(state: StateView): boolean {
  const canRun = ({ status }: Node) => status.capabilities.includes(CAPABILITY)
  return vmEngineStatus(state).engine === LIBVIRT && [...state.nodes.values()].some(canRun)
}

/** Whether the agent of its node runs the VM. */
export function isRunByAgent(state: StateView, vm: VirtualMachine): boolean {
  const { engine, node } = vm.status
  const { capabilities = [] } = state.nodes.get(node)?.status ?? {}
  return (
    engineOf(state, vm) === LIBVIRT && (engine !== undefined || capabilities.includes(CAPABILITY))
  )
}
