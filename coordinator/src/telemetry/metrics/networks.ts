/** Prometheus metrics of tenant networks: readiness on nodes, and address usage. */
import { floatingIpStatus, gatewayFailure, networks as resource } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import { gauge, type Metric, type Sample } from './exposition.ts'

/** Metrics of networks and routers. */
export function networkMetrics(state: StateView): readonly Metric[] {
  const sight = { state, presence: () => undefined }
  const networks = [...state.table('network').values()].map((one) => resource.present!(one, sight))
  const each = (read: (one: (typeof networks)[number]) => number) =>
    networks.map((one): Sample => ({ labels: { network: one.meta.name }, value: read(one) }))
  const subnets = networks.flatMap(({ meta, status }) =>
    status.subnets.map((subnet) => ({
      labels: { network: meta.name, subnet: subnet.cidr },
      subnet,
    })),
  )
  const routers = [...state.table('router').values()].filter(({ spec }) => spec.exit)
  const phases = [...state.table('floatingIp').values()].map(
    (ip) => floatingIpStatus(state, ip).phase,
  )
  return [
    gauge(
      'floating_ips',
      'Number of reserved floating IPs by phase.',
      ['Reserved', 'Assigned', 'Unreachable'].map((phase) => ({
        labels: { phase },
        value: phases.filter((one) => one === phase).length,
      })),
    ),
    gauge(
      'network_ready',
      'Whether the network is ready on every node that uses it.',
      each(({ status }) => Number(status.phase === 'Ready')),
    ),
    gauge(
      'network_ports',
      'Interfaces of VMs in the network.',
      each(({ status }) => status.portCount),
    ),
    gauge(
      'network_addresses',
      'Number of allocatable IP addresses.',
      subnets.map(({ labels, subnet }) => ({ labels, value: subnet.totalAddresses })),
    ),
    gauge(
      'network_addresses_used',
      'Number of allocated IP addresses.',
      subnets.map(({ labels, subnet }) => ({ labels, value: subnet.usedAddresses })),
    ),
    gauge(
      'router_exit_online',
      "Whether the router's gateway node is online.",
      routers.map(({ meta, status: { exitNode } }) => ({
        labels: { router: meta.name, node: exitNode },
        value: Number(state.nodes.get(exitNode)?.status.phase === 'Online'),
      })),
    ),
    gauge(
      'router_gateway_ready',
      "Whether the router's gateway node is online and has a working uplink.",
      routers.map((router) => ({
        labels: { router: router.meta.name },
        value: Number(gatewayFailure(state, router) === undefined),
      })),
    ),
  ]
}
