/** Reports failed tunnels, unencrypted traffic, and networks out of addresses. */
import { isLocalOnlyAddress } from '@keelson/shared/model'
import {
  fullRanges,
  isConfined,
  nodesAcceptingRevoked,
  rolloutWaits,
  SETTINGS,
  tenantEgress,
  transitEncryptionStatus,
} from '../../kinds/index.ts'
import { type StateView, tunnelAddressOf } from '../../state/index.ts'
import type { FindingCase } from './cases.ts'
import type { FindingGroup } from './finding-group.ts'

/** Findings about WireGuard and address ranges. */
export function networkFindings(state: StateView): readonly FindingGroup[] {
  return [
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
      reason: 'TransitEncryptionOff',
      urgency: 'Soon',
      one: 'Replication and overlay traffic is not encrypted',
      many: '',
      command: 'keelson cluster settings set network.transit-encryption=on',
      effect: () =>
        'anyone on the network of the nodes can read disk writes and forge VM traffic; on a dedicated network, set it to off to accept this',
      cases: sendsPlainTextUnasked(state) ? [{ subject: 'cluster/transit-encryption' }] : [],
    },
    {
      reason: 'RevokedNodeNotDropped',
      urgency: 'Now',
      one: '{} does not drop the traffic of revoked nodes',
      many: '{} nodes do not drop the traffic of revoked nodes',
      command: 'keelson node show {}',
      commandOfMany: 'keelson node list',
      effect: () => 'without encryption in transit, a revoked server still receives disk writes',
      cases: nodesAcceptingRevoked(state).map(({ node, problem }) => ({
        subject: `node/${node}`,
        message: problem,
      })),
    },
    {
      reason: 'TenantsReachLan',
      urgency: 'Soon',
      one: "Tenants' VMs and pods can reach the servers' own network",
      many: "Tenants' VMs and pods can reach the servers' own network",
      command: 'keelson cluster settings set network.tenant-lan-access=none',
      cases: openLan(state),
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

/** Traffic crosses a network only between two real nodes. */
function sendsPlainTextUnasked(state: StateView): boolean {
  if (!SETTINGS.transitEncryption.isUnset?.(state)) return false

  const addresses = [...state.nodes.values()]
    .filter(({ status }) => !status.simulated)
    .map(tunnelAddressOf)
    .filter((address) => address !== '' && !isLocalOnlyAddress(address))

  return new Set(addresses).size > 1
}

function brokenTunnels(state: StateView): readonly FindingCase[] {
  const { nodes } = transitEncryptionStatus(state)
  return nodes
    .filter(
      ({ node, problem }) => problem !== '' && state.nodes.get(node)?.status.phase === 'Online',
    )
    .map(({ node, problem }) => ({ subject: `node/${node}`, message: problem }))
}

function openLan(state: StateView): readonly FindingCase[] {
  if (tenantEgress(state) || !state.table('tenant').sortedIds().some(isConfined)) return []

  const message =
    'network.tenant-lan-access is all; instead of none, you can list the services that tenants need, such as 10.0.0.20:9000'

  return [{ subject: 'cluster/settings', message }]
}

function fullNetworks(state: StateView): readonly FindingCase[] {
  return [...state.table('network').values()].flatMap((network) => {
    const full = fullRanges(state, network)
    const words = full.map((one) => `${one.usedAddresses} of ${one.totalAddresses} in ${one.cidr}`)
    return words.length > 0
      ? [{ subject: `network/${network.meta.name}`, message: words.join(', ') }]
      : []
  })
}
