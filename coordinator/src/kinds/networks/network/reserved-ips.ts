/** Finds reserved floating IPs by their VMs. */
import type { FloatingIp } from '@keelson/shared/model'
import { createGrouping, type StateView } from '../../../state/index.ts'

const byVm = createGrouping<FloatingIp>(({ spec }) => spec.virtualMachine)

/** The reserved floating IPs that are assigned to a VM. */
export function reservedIpsOf(state: StateView, vm: string): readonly FloatingIp[] {
  return byVm(state.table('floatingIp'), vm)
}

/** The reserved floating IPs of the VMs in these networks. */
export function reservedIpsBehind(
  state: StateView,
  networks: readonly string[] = [],
): readonly FloatingIp[] {
  const ports = networks.flatMap((network) => [...state.plugged.of(network).ports.values()])
  return [...new Set(ports.map(({ machine }) => machine))].flatMap((vm) => reservedIpsOf(state, vm))
}
