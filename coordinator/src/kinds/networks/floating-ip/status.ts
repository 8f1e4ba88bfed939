/** Derives the status of a floating IP. */
import type { FloatingIp, FloatingIpStatus } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { unbound } from '../network/floating-ips.ts'
import { routeToExternal } from '../network/nat.ts'
import { gatewayFailure } from '../network/uplink.ts'

/** The status follows the VM's current interfaces and routers. */
export function floatingIpStatus(state: StateView, ip: FloatingIp): FloatingIpStatus {
  const { spec, status } = ip
  if (spec.virtualMachine === '') return status

  const route = routeToExternal(state, ip)
  if (!route) return { ...status, phase: 'Unreachable', message: whyUnreachable(state, ip) }

  const routed = { ...status, internalAddress: route.inside }
  const failure = gatewayFailure(state, route.router)
  if (failure === undefined) return { ...routed, phase: 'Assigned' }
  return { ...routed, phase: 'Unreachable', message: failure }
}

function whyUnreachable(state: StateView, ip: FloatingIp): string {
  const { meta, status } = ip
  if (!status.internalNetwork) {
    return 'no router connects an IPv4 subnet of the VM to the external network'
  }

  const problem = `no router connects the VM in network ${status.internalNetwork} to the external network`
  const other = routeToExternal(state, { ...ip, status: unbound(status) })?.network
  return other
    ? `${problem}; to use ${other} instead: keelson floating-ip update ${meta.name} --internal-network ${other}`
    : problem
}
