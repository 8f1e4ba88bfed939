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

  const ranges = networks.flatMap(({ meta, status: { routedRanges = [] } }) =>
    routedRanges.map((usage) => ({ labels: { network: meta.name, range: usage.cidr }, usage })),
  )

  const speakers = networks.flatMap(({ meta, status: { bgpSpeakers = [] } }) =>
    bgpSpeakers.map((speaker) => ({ labels: { network: meta.name, node: speaker.node }, speaker })),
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
      'network_routed_range_size',
      'Number of IPv4 addresses or IPv6 /64 prefixes in the routed range.',
      ranges.map(({ labels, usage }) => ({ labels, value: usage.totalAddresses })),
    ),
    gauge(
      'network_routed_range_used',
      'Number of allocated IPv4 addresses or IPv6 /64 prefixes in the routed range.',
      ranges.map(({ labels, usage }) => ({ labels, value: usage.usedAddresses })),
    ),
    gauge(
      'bgp_speaker_announcing',
      'Whether the node has an established BGP session for the network.',
      speakers.map(({ labels, speaker }) => ({ labels, value: Number(speaker.announcing) })),
    ),
    gauge(
      'bgp_speaker_ready',
      "Whether all of the node's BGP sessions for the network are established.",
      speakers.map(({ labels, speaker }) => ({ labels, value: Number(speaker.message === '') })),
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
