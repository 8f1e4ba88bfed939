/** Defines the API resource for load balancers and validates their spec. */
import { loadBalancerCodec, loadBalancerSpecCodec } from '@keelson/shared/codec'
import { canonicalIpAddress, parseIpAddress } from '@keelson/shared/ip'
import { checkScopedName, type LoadBalancerSpec, parseSelector } from '@keelson/shared/model'
import { refuseField, withFieldPath } from '../../common/rules.ts'
import { defineResource, selectByTenant } from '../../kind.ts'
import { backendVms } from '../network/load-balancers.ts'
import { loadBalancerCheck } from './convergence.ts'

const LAST_PORT = 65_535

/** Load balancers in the API, with the VMs behind them. */
export const loadBalancers = defineResource({
  message: 'LoadBalancer',
  kind: 'loadBalancer',
  codec: loadBalancerCodec,
  convergence: loadBalancerCheck,
  selects: selectByTenant,
  derived: ['status.machines'],
  present: (balancer, { state }) => ({
    ...balancer,
    status: { ...balancer.status, machines: backendVms(state, balancer) },
  }),
  written: {
    codec: loadBalancerSpecCodec,
    admit: admitLoadBalancerSpec,
    creates: 'CreateLoadBalancer',
    updates: 'UpdateLoadBalancer',
    deletes: 'DeleteLoadBalancer',
  },
})

/** The spec in canonical form; INVALID_ARGUMENT with the path of the field. */
export function admitLoadBalancerSpec({ ipv6, ...spec }: LoadBalancerSpec): LoadBalancerSpec {
  const { address, machineSelector, network, ports, router } = spec
  withFieldPath('spec.router', () => checkScopedName('router', router))
  if (network !== '') withFieldPath('spec.network', () => checkScopedName('network', network))

  if (address !== '' && !parseIpAddress(address)) {
    refuseField('spec.address', `"${address.slice(0, 80)}" is not an IP address`)
  }

  if (ipv6 && parseIpAddress(address)?.family === 4) {
    refuseField('spec.address', `${address} is not an IPv6 address`)
  }

  withFieldPath('spec.machine_selector', () => parseSelector(machineSelector))
  if (ports.length === 0) refuseField('spec.ports', 'needs at least one port')

  const seen = new Set<string>()
  for (const [index, { port, protocol, targetPort }] of ports.entries()) {
    const path = `spec.ports[${index}]`
    if (protocol !== 'Tcp' && protocol !== 'Udp') {
      refuseField(`${path}.protocol`, 'must be TCP or UDP')
    }

    if (port < 1 || port > LAST_PORT) {
      refuseField(`${path}.port`, `${port} is not between 1 and ${LAST_PORT}`)
    }

    if (targetPort > LAST_PORT) {
      refuseField(`${path}.target_port`, `${targetPort} is not between 1 and ${LAST_PORT}`)
    }

    if (seen.has(`${protocol} ${port}`)) refuseField(`${path}.port`, `${port} is listed twice`)

    seen.add(`${protocol} ${port}`)
  }

  return {
    ...spec,
    ...(ipv6 && { ipv6 }),
    address: address && canonicalIpAddress(address),
    ports: ports.map((one) => ({ ...one, targetPort: one.targetPort || one.port })),
  }
}
