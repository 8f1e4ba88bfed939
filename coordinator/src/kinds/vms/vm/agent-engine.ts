/**
 * Determines which VMs the agents run with libvirt. KubeVirt runs the others, and never the same
 * ones.
 */
import type { VirtualMachine, VirtualMachineSpec } from '@keelson/shared/model'
import { engineOf, needsLibvirt, type StateView, vmEngineStatus } from '../../../state/index.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { LIBVIRT } from './libvirt.ts'

/** The capability of agents that can run VMs. */
const VM_CAPABILITY = 'machine'

/** Raises FAILED_PRECONDITION if a new VM needs libvirt, but new VMs run on another engine. */
export function checkEngine(state: StateView, spec: VirtualMachineSpec): void {
  const problem = whyNotOnKubeVirt(spec)
  if (!problem || vmEngineStatus(state).engine === LIBVIRT) return

  const switchEngineHint =
    'to run new VMs with libvirt instead: keelson cluster settings set vm.engine=libvirt'

  refusePrecondition(problem, ...(canRunLibvirt(state) ? [switchEngineHint] : []))
}

/**
 * Why KubeVirt cannot run a VM with this spec, and what to do instead; undefined if no setting
 * needs libvirt. The settings that do are the guest agent's installation and the firmware settings.
 */
export function whyNotOnKubeVirt(spec: VirtualMachineSpec): string | undefined {
  if (!needsLibvirt(spec)) return undefined

  return spec.cloudInit?.installGuestAgent
    ? 'KubeVirt cannot install the guest agent; turn off installGuestAgent, and add the package qemu-guest-agent to the user data'
    : 'KubeVirt takes firmware settings only from a VMInstance; create one, or use BIOS'
}

/** Whether new VMs run on libvirt, and at least one node's agent can run them. */
export function isAgentEngine(state: StateView): boolean {
  return vmEngineStatus(state).engine === LIBVIRT && canRunLibvirt(state)
}

function canRunLibvirt({ nodes }: StateView): boolean {
  return [...nodes.values()].some(({ status }) => status.capabilities.includes(VM_CAPABILITY))
}

/** Whether the agent on the VM's node runs the VM with libvirt. */
export function isRunByAgent(state: StateView, vm: VirtualMachine): boolean {
  const { engine, node } = vm.status
  const { capabilities = [] } = state.nodes.get(node)?.status ?? {}

  // A VM that its agent has already reported counts even if the node has lost the capability.
  const isReported = engine !== undefined
  return engineOf(state, vm) === LIBVIRT && (isReported || capabilities.includes(VM_CAPABILITY))
}
