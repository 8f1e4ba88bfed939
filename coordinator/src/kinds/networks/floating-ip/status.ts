/** Derives the status of a floating IP. */
import type { FloatingIp, FloatingIpStatus } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { routeToExternal } from '../network/nat.ts'
import { gatewayFailure } from '../network/uplink.ts'

/** The status follows the VM's current interfaces and routers. */
export function floatingIpStatus(state: StateView, ip: FloatingIp): FloatingIpStatus {
  const { spec, status } = ip
  if (spec.virtualMachine === '') return status

  const route = routeToExternal(state, ip)
  if (!route) {
    const message = status.internalNetwork
      ? `no router connects the VM in network ${status.internalNetwork} to the external network; to use another of its networks, unassign the address and assign it again`
      : 'no router connects an IPv4 subnet of the VM to the external network'

    return { ...status, phase: 'Unreachable', message }
  }

  const routed = { ...status, internalAddress: route.inside }
  const failure = gatewayFailure(state, route.router)
  if (failure === undefined) return { ...routed, phase: 'Assigned' }
  return { ...routed, phase: 'Unreachable', message: failure }
}
