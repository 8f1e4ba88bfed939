/** The definition of the network list. */
import type { Network } from '@keelson/shared/model'
import { type ListNetworksResponse, listNetworks } from '@keelson/shared/web'
import { CREATE_NETWORK, NETWORK_ACTIONS } from '../../actions/index.ts'
import { State } from '../../components/index.ts'
import { count, countWithNoun } from '../../format.ts'
import type { ListDefinition } from '../resource-list/index.ts'
import { AddressUsage, allocatedFraction } from './address-usage.tsx'
import { NetworkDetail } from './detail.tsx'
import { describeSegment, networkStatusLabel } from './state.ts'

const dash = <span class="faint">–</span>

/** The list of networks. */
export const NETWORKS: ListDefinition<Network, ListNetworksResponse, undefined> = {
  page: 'networks',
  title: 'Networks',
  noun: 'network',
  command: 'network',
  source: {
    method: listNetworks,
    on: ['network', 'hostItem', 'node', 'vm'],
    rowsOf: ({ networks }) => networks,
  },
  grammar: {
    is: {
      degraded: { title: 'Degraded', where: 'status.phase=Degraded' },
      outside: { title: 'External', where: 'spec.kind=Vlan|Flat' },
      shared: { title: 'Shared', where: 'spec.sharedWithChildren=true' },
    },
    fields: {
      tenant: 'meta.tenant',
      node: 'status.nodes.node',
      physical: 'spec.physicalNetwork',
    },
  },
  placeholder: 'Filter: name, is:degraded, tenant:shop, node:n1, label:env=prod',
  orderBy: '-status.phase',
  columns: [
    {
      title: 'State',
      width: '128px',
      by: '-status.phase',
      cell: (network) => {
        const [tone, word] = networkStatusLabel(network)
        return <State tone={tone}>{word}</State>
      },
    },
    {
      title: 'Name',
      width: 'minmax(150px, 1.2fr)',
      kind: 'strong',
      by: 'meta.name',
      cell: ({ meta }) => <span title={meta.name}>{meta.name}</span>,
    },
    {
      title: 'Segment',
      width: 'minmax(130px, .8fr)',
      by: 'spec.physicalNetwork',
      cell: (network) => <span title={describeSegment(network)}>{describeSegment(network)}</span>,
    },
    {
      title: 'Ports',
      width: '58px',
      kind: 'num',
      by: '-status.portCount',
      cell: ({ status }) => count(status.portCount),
    },
    {
      title: 'Nodes',
      width: '58px',
      kind: 'num',
      cell: ({ status }) => count(status.nodes.length),
    },
    {
      title: 'Subnets',
      width: 'minmax(150px, 1fr)',
      cell: ({ spec }) => {
        const subnets = spec.subnets.map(({ cidr }) => cidr)
        return subnets.length > 0 ? (
          <span title={subnets.join(', ')}>{subnets.join('  ')}</span>
        ) : (
          dash
        )
      },
    },
    {
      title: 'Allocated addresses',
      width: 'minmax(150px, 1fr)',
      cell: ({ status }) => {
        const fullest = status.subnets.toSorted(
          (a, b) => allocatedFraction(b) - allocatedFraction(a),
        )[0]

        return fullest ? <AddressUsage of={fullest} /> : dash
      },
    },
    {
      title: 'Tenant',
      width: 'minmax(96px, .4fr)',
      by: 'meta.tenant',
      cell: ({ meta }) => meta.tenant ?? <span class="faint">administrator</span>,
    },
  ],
  narrowCount: 5,
  useNotes: () => undefined,
  actions: NETWORK_ACTIONS,
  create: CREATE_NETWORK,
  sumOf: (networks) =>
    countWithNoun(
      networks.reduce((sum, { status }) => sum + status.portCount, 0),
      'port',
    ),
  detail: NetworkDetail,
  picked: new Map(),
}
