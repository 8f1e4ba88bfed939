/** Defines the API resource for floating IPs, validates their spec and derives their status. */
import { floatingIpCodec, floatingIpSpecCodec } from '@keelson/shared/codec'
import {
  checkScopedName,
  type FloatingIp,
  type FloatingIpSpec,
  type FloatingIpStatus,
} from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { refuseField, withFieldPath } from '../../common/rules.ts'
import { defineResource, selectByTenant } from '../../kind.ts'
import { routeToExternal } from '../network/nat.ts'
import { canonicalIpAddress, parseIpAddress } from '../network/subnets.ts'
import { gatewayFailure } from '../network/uplink.ts'

/** Floating IPs in the API. */
export const floatingIps = defineResource({
  message: 'FloatingIp',
  kind: 'floatingIp',
  codec: floatingIpCodec,
  selects: selectByTenant,
  derived: ['status.phase', 'status.message', 'status.internalAddress'],
  present: (ip, { state }) => ({ ...ip, status: floatingIpStatus(state, ip) }),
  written: {
    codec: floatingIpSpecCodec,
    admit: admitFloatingIpSpec,
    creates: 'CreateFloatingIp',
    updates: 'UpdateFloatingIp',
    deletes: 'DeleteFloatingIp',
  },
})

/** The spec in canonical form; INVALID_ARGUMENT with the path of the field. */
export function admitFloatingIpSpec({
  address,
  network,
  virtualMachine,
}: FloatingIpSpec): FloatingIpSpec {
  withFieldPath('spec.network', () => checkScopedName('network', network))
  if (virtualMachine !== '')
    withFieldPath('spec.virtual_machine', () => checkScopedName('VM', virtualMachine))
  if (address !== '' && parseIpAddress(address)?.family !== 4)
    refuseField('spec.address', `"${address.slice(0, 80)}" is not an IPv4 address`)
  return { network, address: address && canonicalIpAddress(address), virtualMachine }
}

/** The status follows the VM's current interfaces and routers. */
export function floatingIpStatus(state: StateView, { spec, status }: FloatingIp): FloatingIpStatus {
  if (spec.virtualMachine === '') return status
  const route = routeToExternal(state, spec.virtualMachine, spec.network)
  if (!route) {
    const message = 'no router connects an IPv4 subnet of the VM to the external network'
    return { ...status, phase: 'Unreachable', message }
  }
  const routed = { ...status, internalAddress: route.inside }
  const failure = gatewayFailure(state, route.router)
  if (failure === undefined) return { ...routed, phase: 'Assigned' }
  return { ...routed, phase: 'Unreachable', message: failure }
}
