/** Defines the form fields for a network's routed ranges, BGP settings and routed IPv6 prefix. */
import type { Network, NetworkSpec } from '@keelson/shared/model'
import { setNetworkSecrets } from '@keelson/shared/web'
import {
  type Field,
  flagValue,
  listOf,
  networkOptions,
  rowsOf,
  type Values,
} from '../forms/index.ts'
import type { Action } from './action.ts'
import { sameResource } from './preconditions.ts'

const PEER_COLUMNS: readonly Field[] = [
  { name: 'address', label: 'Address', kind: 'text', required: true },
  { name: 'asn', label: 'AS number', kind: 'number', required: true },
]

const hasIpv6Range = ({ spec }: Network): boolean =>
  spec.routedRanges?.some((cidr) => cidr.includes(':')) ?? false

/** The fields for the stored spec, or for a new network of the kind that the form has chosen. */
export function routingFields(spec: NetworkSpec | undefined): readonly Field[] {
  const isOverlay = ({ kind }: Values): boolean => (spec?.kind ?? kind) === 'Geneve'
  const isRouted = (values: Values): boolean =>
    !isOverlay(values) && listOf(values.routedRanges).length > 0

  const usesBgp = (values: Values): boolean => isRouted(values) && values.bgp === 'yes'
  const { bgp } = spec ?? {}
  const peers = bgp?.peers.map(({ address, asn }) => ({ address, asn: String(asn) }))

  return [
    {
      name: 'ipv6From',
      label: 'Routed IPv6 prefix from',
      kind: 'choice',
      placeholder: 'None',
      useOptions: networkOptions(hasIpv6Range),
      initial: spec?.ipv6From ?? '',
      hint: 'Adds a public /64. Connections from outside need a security group.',
      when: isOverlay,
      errorPattern: /^spec\.ipv6_from/,
    },
    {
      group: 'Advanced',
      name: 'slaac',
      label: 'SLAAC instead of DHCPv6',
      kind: 'flag',
      initial: flagValue(spec?.slaac),
      when: isOverlay,
    },
    {
      name: 'routedRanges',
      label: 'Routed ranges',
      kind: 'text',
      initial: spec?.routedRanges?.join(', ') ?? '',
      hint: 'CIDRs that the upstream router forwards to this network, for floating IPs and IPv6 prefixes.',
      when: (values) => !isOverlay(values),
      errorPattern: /^spec\.routed_ranges/,
    },
    {
      name: 'bgp',
      label: 'Announce by BGP',
      kind: 'flag',
      initial: flagValue(bgp !== undefined),
      when: isRouted,
    },
    {
      name: 'bgpAsn',
      label: 'AS number of the nodes',
      kind: 'number',
      required: true,
      initial: String(bgp?.asn ?? ''),
      when: usesBgp,
      errorPattern: /^spec\.bgp\.asn/,
    },
    {
      name: 'bgpPeers',
      label: 'BGP peers',
      kind: 'rows',
      rowNoun: 'peer',
      columns: PEER_COLUMNS,
      initial: JSON.stringify(peers ?? [{}]),
      when: usesBgp,
      errorPattern: /^spec\.bgp\.peers/,
    },
    {
      name: 'bgpNodes',
      label: 'Labels of the speakers',
      kind: 'text',
      placeholder: "Nodes with the network's bridge",
      initial: bgp?.nodeSelector ?? '',
      when: usesBgp,
      errorPattern: /^spec\.bgp\.node_selector/,
    },
    { name: 'bfd', label: 'BFD', kind: 'flag', initial: flagValue(bgp?.bfd), when: usesBgp },
    {
      name: 'multihop',
      label: 'Multihop',
      kind: 'flag',
      initial: flagValue(bgp?.multihop),
      when: usesBgp,
    },
  ]
}

/** The spec fields that `routingFields` set. */
export function routingSpec(values: Values, spec: NetworkSpec | undefined): object {
  if ((spec?.kind ?? values.kind) === 'Geneve') {
    return {
      ipv6From: values.ipv6From || (spec?.ipv6From ? '' : null),
      slaac: values.slaac === 'yes' || null,
    }
  }

  const routedRanges = listOf(values.routedRanges)
  if (routedRanges.length === 0 || values.bgp !== 'yes') return { routedRanges, bgp: null }

  const bgp = {
    asn: Number(values.bgpAsn),
    peers: rowsOf(values.bgpPeers).map(({ address, asn }) => ({ address, asn: Number(asn) })),
    nodeSelector: values.bgpNodes,
    bfd: values.bfd === 'yes',
    multihop: values.multihop === 'yes',
  }

  return { routedRanges, bgp }
}

/** Sets or removes the password of a network's BGP sessions. */
export const SET_BGP_PASSWORD: Action<Network> = {
  title: 'Set BGP password',
  done: 'updated',
  method: 'SetNetworkSecrets',
  isForOne: true,
  appliesTo: ({ spec }) => spec.bgp !== undefined,
  fieldsOf: () => [
    {
      name: 'password',
      label: 'Password',
      kind: 'password',
      hint: 'Leave it empty to remove the password.',
    },
  ],
  async run({ meta }, { password = '' }, { send }) {
    await send(setNetworkSecrets, {
      name: meta.name,
      bgpPassword: password,
      ...sameResource(meta),
    })

    return `restarts its BGP sessions ${password ? 'with this password' : 'without a password'}`
  },
}
