/** Defines the dialogs that create and manage overlay and external networks. */
import type { Network, NetworkSpec, Subnet } from '@keelson/shared/model'
import {
  createNetwork,
  deleteNetwork,
  type GetNetworkResponse,
  updateNetwork,
} from '@keelson/shared/web'
import { useIdentity } from '../data/index.ts'
import {
  type Field,
  flagValue,
  listOf,
  rowsOf,
  type UseOptions,
  type Values,
} from '../forms/index.ts'
import type { Action, Managed } from './action.ts'
import { routingFields, routingSpec, SET_BGP_PASSWORD } from './network-routing.ts'
import { createAction, deleteAction, editAction, type ResourceForm } from './resource.ts'

const useKindOptions: UseOptions = () => {
  const disabled = useIdentity().value?.tenant !== undefined
  return [
    { value: 'Geneve', label: 'Overlay' },
    { value: 'Vlan', label: 'External, VLAN', disabled },
    { value: 'Flat', label: 'External, untagged', disabled },
  ]
}

const isPhysical = ({ kind }: Values): boolean => kind !== 'Geneve'

/** Immutable, so only a new network has these fields. */
const SEGMENT_FIELDS: readonly Field[] = [
  { name: 'kind', label: 'Type', kind: 'choice', initial: 'Geneve', useOptions: useKindOptions },
  { name: 'physical', label: 'Physical network', kind: 'text', required: true, when: isPhysical },
  {
    name: 'vlan',
    label: 'VLAN ID',
    kind: 'number',
    placeholder: 'Automatic',
    when: ({ kind }) => kind === 'Vlan',
    errorPattern: /^spec\.vlan/,
  },
  {
    name: 'bridge',
    label: 'Bridge',
    kind: 'text',
    placeholder: 'From the hardware profiles',
    when: isPhysical,
  },
]

const BRIDGE_COLUMNS: readonly Field[] = [
  { name: 'bridge', label: 'Bridge', kind: 'text', required: true },
  { name: 'nodeSelector', label: 'Nodes with labels', kind: 'text', placeholder: 'All nodes' },
]

/** An existing external network can have another bridge on some nodes. */
function bridgeFields({ bridgeMappings, kind }: NetworkSpec): readonly Field[] {
  if (kind === 'Geneve') return []

  return [
    {
      name: 'bridges',
      label: 'Bridges',
      kind: 'rows',
      rowNoun: 'bridge',
      columns: BRIDGE_COLUMNS,
      initial: JSON.stringify(bridgeMappings),
      hint: 'The first match applies. Without any, the hardware profiles decide.',
      errorPattern: /bridge.mapping/i,
    },
  ]
}

const bridgeMappingsOf = (bridges: string): object[] =>
  rowsOf(bridges).map(({ bridge, nodeSelector = '' }) => ({ bridge, nodeSelector }))

const SUBNET_COLUMNS: readonly Field[] = [
  { name: 'cidr', label: 'CIDR', kind: 'text', required: true },
  { name: 'gateway', label: 'Gateway', kind: 'text', placeholder: 'None' },
  { name: 'dhcp', label: 'DHCP', kind: 'choice', options: ['on', 'off'], initial: 'on' },
  { name: 'dns', label: 'DNS servers', kind: 'text', when: ({ dhcp }) => dhcp === 'on' },
]

const FIRST_SUBNET: Values = { cidr: '10.1.0.0/24', gateway: '10.1.0.1', dhcp: 'on' }

const subnetRow = ({ cidr, dhcp, gateway }: Subnet): Values => ({
  stored: cidr,
  cidr,
  gateway,
  dhcp: dhcp ? 'on' : 'off',
  dns: dhcp?.dnsServers.join(', ') ?? '',
})

function subnetOf({ cidr, dhcp, dns, gateway, stored }: Values, spec?: NetworkSpec): object {
  const before = spec?.subnets.find((subnet) => subnet.cidr === stored)
  return {
    ...before,
    cidr,
    gateway,
    dhcp: dhcp === 'on' ? { ...before?.dhcp, dnsServers: listOf(dns) } : null,
  }
}

const segmentOf = ({ bridge, kind, physical, vlan }: Values): object =>
  physical
    ? {
        kind,
        physicalNetwork: physical,
        vlanId: Number(vlan),
        bridgeMappings: bridge ? [{ bridge }] : [],
      }
    : {}

const FORM: ResourceForm<Network, GetNetworkResponse> = {
  noun: 'network',
  command: 'network',
  isWide: true,
  create: createNetwork,
  update: updateNetwork,
  rowOf: ({ network }) => network,
  fieldsOf(current) {
    const spec = current?.spec
    const group = 'Advanced'
    return [
      ...(spec ? bridgeFields(spec) : SEGMENT_FIELDS),
      {
        name: 'subnets',
        label: 'Subnets',
        kind: 'rows',
        rowNoun: 'subnet',
        columns: SUBNET_COLUMNS,
        initial: JSON.stringify(spec?.subnets.map(subnetRow) ?? [FIRST_SUBNET]),
        hint: 'At most one IPv4 and one IPv6 subnet. A router uses the gateway address.',
        errorPattern: /subnet|overlap/,
      },
      ...routingFields(spec),
      {
        name: 'share',
        label: 'Share with descendant tenants',
        kind: 'flag',
        initial: flagValue(spec?.sharedWithChildren),
      },
      {
        name: 'routersOnly',
        label: 'Only for their routers, not their VMs',
        kind: 'flag',
        initial: flagValue(spec?.routersOnly),
        when: (values) => values.share === 'yes' && (spec?.kind ?? values.kind) !== 'Geneve',
      },
      {
        group,
        name: 'domain',
        label: 'DNS domain of the VMs',
        kind: 'text',
        initial: spec?.domain ?? '',
      },
      {
        group,
        name: 'shareNames',
        label: "Let tenants resolve each other's VM names",
        kind: 'flag',
        initial: flagValue(spec?.shareNames),
      },
      {
        group,
        name: 'mtu',
        label: 'MTU',
        kind: 'number',
        placeholder: 'Default',
        initial: String(spec?.mtuBytes || ''),
      },
      {
        group,
        name: 'isolate',
        label: 'Isolate the VMs from each other',
        kind: 'flag',
        initial: flagValue(spec?.isolatePorts),
      },
      {
        group,
        name: 'metadata',
        label: 'Metadata service',
        kind: 'flag',
        initial: flagValue(spec?.metadata),
      },
    ]
  },
  specOf: (values, current) => ({
    ...(current?.spec ?? segmentOf(values)),
    ...routingSpec(values, current?.spec),
    ...(values.bridges !== undefined && { bridgeMappings: bridgeMappingsOf(values.bridges) }),
    subnets: rowsOf(values.subnets).map((row) => subnetOf(row, current?.spec)),
    sharedWithChildren: values.share === 'yes',
    routersOnly: values.routersOnly === 'yes' || null,
    domain: values.domain || null,
    shareNames: values.shareNames === 'yes' || null,
    mtuBytes: Number(values.mtu),
    isolatePorts: values.isolate === 'yes',
    metadata: values.metadata === 'yes' || null,
  }),
  describe: ({ spec, status }) =>
    `${spec.subnets.map(({ cidr }) => cidr).join(', ') || 'no subnet'}, MTU ${status.mtuBytes}`,
}

/** Creates an overlay or external network. */
export const CREATE_NETWORK: Action<Managed> = createAction(FORM)

/** Actions on existing networks. */
export const NETWORK_ACTIONS: readonly Action<Network>[] = [
  editAction(FORM),
  SET_BGP_PASSWORD,
  deleteAction(deleteNetwork, () => 'no VM is attached'),
]
