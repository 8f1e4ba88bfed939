/**
 * Limits the total cloud-init data of a node's VMs, because its desired state must fit in one
 * message.
 */
import { formatSize, type VirtualMachine, type VirtualMachineSpec } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { GUEST_AGENT_VENDOR_DATA } from './guest-agent.ts'

const MAX_NODE_BYTES = 2 * 2 ** 20

const sizeCache = new WeakMap<object, number>()

/** Bytes of user data, vendor data and SSH keys, as they are sent to a node. */
export function seedBytes({ cloudInit }: VirtualMachineSpec): number {
  if (!cloudInit) return 0

  const { installGuestAgent, sshKeys, userData } = cloudInit
  if (!sizeCache.has(cloudInit)) {
    sizeCache.set(
      cloudInit,
      Buffer.byteLength(userData) +
        (installGuestAgent ? GUEST_AGENT_VENDOR_DATA.length : 0) +
        Buffer.byteLength(sshKeys.map((key) => JSON.stringify(key)).join()),
    )
  }

  return sizeCache.get(cloudInit)!
}

/** VMs that run on the node or migrate to it. */
export function vmsSentTo(state: StateView, node: string): readonly VirtualMachine[] {
  return [...state.nodeIndex.vmsOn(node)]
    .map((name) => state.virtualMachines.get(name)!)
    .filter(({ status }) => status.node === node || status.targetNode === node)
}

/** Whether the cloud-init data of this VM and the node's other VMs stays within the limit. */
export function seedFitsOnNode(
  state: StateView,
  node: string,
  name: string,
  spec: VirtualMachineSpec,
): boolean {
  // A VM that adds nothing always fits, even if the node is already above the limit.
  if (seedBytes(spec) === 0) return true

  const others = vmsSentTo(state, node).filter(({ meta }) => meta.name !== name)
  const totalBytes = others.reduce((sum, vm) => sum + seedBytes(vm.spec), seedBytes(spec))
  return totalBytes <= MAX_NODE_BYTES
}

/** Raises FAILED_PRECONDITION if the VM's cloud-init data takes the node above its limit. */
export function requireSeedFits(
  state: StateView,
  node: string,
  { meta, spec }: VirtualMachine,
): void {
  if (seedFitsOnNode(state, node, meta.name, spec)) return

  refusePrecondition(
    `VM "${meta.name}" has ${formatSize(seedBytes(spec))} of user data and SSH keys, which takes its node above the limit of ${formatSize(MAX_NODE_BYTES)}`,
    'have the guest download most of it, or allow the VM on another node',
  )
}
