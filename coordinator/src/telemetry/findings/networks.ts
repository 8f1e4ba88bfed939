/** Reports failed networks, bridges, gateways and tunnels, and networks out of addresses. */
import {
  bridgeFailure,
  gatewayFailure,
  rolloutWaits,
  subnetUsage,
  transitEncryptionStatus,
} from '../../kinds/index.ts'
import type { RecordTypes, StateView } from '../../state/index.ts'
import { createCaseFinder, type FindingCase } from './cases.ts'
import { type FindingGroup, withCases } from './finding-group.ts'

/** Part of the addresses from which on a network should grow. */
const NEARLY = 0.9

const casesOnNodes = createCaseFinder<RecordTypes['hostItem']>(
  ({ kind, message, name, node, phase }) =>
    phase === 'Failed' && (kind === 'network' || kind === 'router')
      ? [['NetworkLacking', { subject: `${kind}/${name}`, message: `${node}: ${message}` }]]
      : [],
)

/** Findings about networks and routers. */
export function networkFindings(state: StateView): readonly FindingGroup[] {
  const lacking = withCases(casesOnNodes(state.table('hostItem')), [
    {
      reason: 'NetworkLacking',
      urgency: 'Now',
      one: 'A node cannot set up {}',
      many: 'Network setup has failed on nodes in {} cases',
      command: 'keelson network list',
    },
  ])
  return [
    ...lacking,
    {
      reason: 'GatewayDown',
      urgency: 'Now',
      one: 'The VMs behind router {} have no outside access',
      many: 'The VMs behind {} routers have no outside access',
      command: 'keelson router show {}',
      commandOfMany: 'keelson router list',
      cases: failedGateways(state),
    },
    {
      reason: 'BridgeDown',
      urgency: 'Soon',
      one: 'Bridge {} or its uplink has failed',
      many: '{} bridges or their uplinks have failed',
      command: 'keelson bridge list',
      cases: failedBridges(state),
    },
    {
      reason: 'WireguardDown',
      urgency: state.cluster.get('info')?.transitEncryption === 'Enabled' ? 'Now' : 'Soon',
      one: 'The WireGuard tunnel of {} is not ready',
      many: 'The WireGuard tunnels of {} nodes are not ready',
      command: 'keelson cluster transit-encryption show',
      cases: brokenTunnels(state),
    },
    {
      reason: 'TransitEncryptionUnfinished',
      urgency: 'Soon',
      one: 'The change of encryption in transit is waiting for {}',
      many: 'The change of encryption in transit is waiting for {} nodes',
      command: 'keelson cluster transit-encryption show',
      cases: rolloutWaits(state).map(({ message, node }) => ({ subject: `node/${node}`, message })),
    },
    {
      reason: 'NetworkFull',
      urgency: 'Soon',
      one: 'Network {} is running out of addresses',
      many: '{} networks are running out of addresses',
      command: 'keelson network show {}',
      commandOfMany: 'keelson network list',
      cases: fullNetworks(state),
    },
  ]
}

function failedGateways(state: StateView): readonly FindingCase[] {
  return [...state.table('router').values()].flatMap((router) => {
    const { meta, spec } = router
    const hasVms = spec.networks.some((network) => state.plugged.of(network).nodes.length > 0)
    if (!hasVms || meta.deletionRequestedAt !== undefined) return []

    const message = gatewayFailure(state, router)
    return message === undefined ? [] : { subject: `router/${meta.name}`, message }
  })
}

function failedBridges(state: StateView): readonly FindingCase[] {
  return [...state.table('ovsBridge').values()].flatMap((bridge) => {
    const { meta, spec } = bridge
    // An offline node has its own finding, and its last report may be outdated.
    if (state.nodes.get(spec.node)?.status.phase !== 'Online') return []

    const message = bridgeFailure(state, bridge)
    return message === undefined ? [] : { subject: `bridge/${spec.node}/${meta.name}`, message }
  })
}

function brokenTunnels(state: StateView): readonly FindingCase[] {
  const { nodes } = transitEncryptionStatus(state)
  return nodes
    .filter(
      ({ node, problem }) => problem !== '' && state.nodes.get(node)?.status.phase === 'Online',
    )
    .map(({ node, problem }) => ({ subject: `node/${node}`, message: problem }))
}

function fullNetworks(state: StateView): readonly FindingCase[] {
  return [...state.table('network').values()].flatMap((network) => {
    const subnets = subnetUsage(state, network)
    const full = subnets.filter((one) => one.usedAddresses >= one.totalAddresses * NEARLY)
    const words = full.map((one) => `${one.usedAddresses} of ${one.totalAddresses} in ${one.cidr}`)
    return words.length > 0
      ? [{ subject: `network/${network.meta.name}`, message: words.join(', ') }]
      : []
  })
}
