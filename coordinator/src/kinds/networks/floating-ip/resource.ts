/** Defines the API resource for floating IPs, and validates their spec. */
import { floatingIpCodec, floatingIpSpecCodec } from '@keelson/shared/codec'
import { canonicalIpAddress, parseIpAddress } from '@keelson/shared/ip'
import { checkScopedName, type FloatingIpSpec } from '@keelson/shared/model'
import { refuseField, withFieldPath } from '../../common/rules.ts'
import { defineResource, selectByTenant } from '../../kind.ts'
import { floatingIpCheck } from './convergence.ts'
import { floatingIpStatus } from './status.ts'

/** Floating IPs in the API. */
export const floatingIps = defineResource({
  message: 'FloatingIp',
  kind: 'floatingIp',
  codec: floatingIpCodec,
  convergence: floatingIpCheck,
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
  internalNetwork,
  network,
  virtualMachine,
}: FloatingIpSpec): FloatingIpSpec {
  withFieldPath('spec.network', () => checkScopedName('network', network))

  if (virtualMachine !== '') {
    withFieldPath('spec.virtual_machine', () => checkScopedName('VM', virtualMachine))
  }

  if (internalNetwork) {
    withFieldPath('spec.internal_network', () => checkScopedName('network', internalNetwork))
  }

  if (address !== '' && parseIpAddress(address)?.family !== 4) {
    refuseField('spec.address', `"${address.slice(0, 80)}" is not an IPv4 address`)
  }

  return {
    network,
    address: address && canonicalIpAddress(address),
    virtualMachine,
    ...(internalNetwork && { internalNetwork }),
  }
}
