/** The detail panel of a network: segment, subnets, nodes and ports. */
import type { Network } from '@keelson/shared/model'
import { getNetwork } from '@keelson/shared/web'
import { ActionButtons, NETWORK_ACTIONS } from '../../actions/index.ts'
import { Facts, QueryView, Section, Table } from '../../components/index.ts'
import { useEvents, useQuery } from '../../data/index.ts'
import { count } from '../../format.ts'
import { Conditions, Detail, History } from '../resource-list/index.ts'
import { AddressUsage } from './address-usage.tsx'
import { NetworkNodes } from './nodes.tsx'
import { Ports } from './ports.tsx'
import { Routing } from './routing.tsx'
import { describeSegment, networkStatusLabel } from './state.ts'

/** The selected network: its segment, addresses, nodes and attached VMs. */
export function NetworkDetail({ name }: { readonly name: string }) {
  const on = ['network', 'hostItem', 'node', 'vm']
  const answer = useQuery(getNetwork, { name }, { on })
  const network = answer.value?.network
  return (
    <Detail page="networks" name={name} said={network && networkStatusLabel(network)}>
      <QueryView of={answer}>{({ network }) => network && <Parts of={network} />}</QueryView>
      <History of={useEvents(8, `network/${name}`)} />
    </Detail>
  )
}

function Parts({ of: network }: { readonly of: Network }) {
  const { meta, spec, status } = network
  const dns = spec.subnets.flatMap(({ dhcp }) => dhcp?.dnsServers ?? [])
  return (
    <>
      <Conditions of={status.conditions} />
      <ActionButtons actions={NETWORK_ACTIONS} rows={[network]} noun="network" small />
      <Facts
        of={[
          ['Segment', describeSegment(network)],
          ['MTU', `${count(status.mtuBytes)} bytes`],
          ['Available on', `${count(status.reachableNodeCount)} nodes`],
          ['DNS servers', dns.length > 0 ? dns.join(', ') : 'none'],
          ['Tenant', meta.tenant ?? 'administrator'],
          ...(spec.sharedWithChildren
            ? [
                [
                  'Shared',
                  `with descendant tenants${spec.routersOnly ? ', only for routers' : ''}`,
                ] as const,
              ]
            : []),
          ...(spec.ipv6From ? [['IPv6 prefix', `routed through ${spec.ipv6From}`] as const] : []),
          ...(spec.isolatePorts ? [['VMs', 'reach only the gateway'] as const] : []),
          ...(spec.allowSpoofing ? [['Allowed sources', 'any address'] as const] : []),
        ]}
      />
      {spec.subnets.length > 0 && <Subnets of={network} />}
      {status.routedRanges?.length ? <Routing of={network} /> : null}
      {status.portCount > 0 && <Ports of={meta.name} total={status.portCount} />}
      {status.nodes.length > 0 && <NetworkNodes of={status.nodes} />}
    </>
  )
}

function Subnets({ of: { spec, status } }: { readonly of: Network }) {
  return (
    <Section title="Addresses">
      <Table
        caption="Addresses"
        columns={[
          ['Subnet', ([{ cidr }]) => cidr, 'name'],
          ['Gateway', ([{ gateway }]) => gateway || 'none', 'name'],
          ['Allocated', ([, usage]) => usage && <AddressUsage of={usage} />],
        ]}
        rows={spec.subnets.map((subnet, index) => [subnet, status.subnets[index]] as const)}
      />
    </Section>
  )
}
