/**
 * Decides which addresses outside the cluster tenants must not reach. Their traffic leaves from
 * within the servers' network, often with a node's own address, which file servers and BMCs trust.
 */
import {
  cidrsOf,
  contains,
  type Destination,
  overlaps,
  parseCidrRange,
  parseDestinations,
  parseIpAddress,
} from '@keelson/shared/ip'
import {
  type HardwareSection,
  type NicFacts,
  ROOT_TENANT,
  type TenantEgress,
} from '@keelson/shared/model'
import { SPEAKER_LINK_PREFIX } from '@keelson/shared/node-items'
import { createSelection, createTally, type StateView } from '../../../state/index.ts'
import { storedSetting } from '../../common/lookup.ts'
import type { NetworkRecord } from './records.ts'
import { assignableRanges } from './subnets.ts'

declare module '../../../state/records.ts' {
  interface ClusterInfo {
    /** Empty for nothing. Absent in a cluster from before 0.6.0, whose tenants reach everything. */
    readonly tenantLanAccess?: string
  }
}

/** The value that turns the isolation off. */
export const ALL_OF_LAN = 'all'

/** The setting with the addresses of Kubernetes load balancers. */
export const LOAD_BALANCER_RANGE_SETTING = 'network.load-balancer-range'

/** Private, shared, link-local and benchmarking ranges. The NAT link is in the last of them. */
const PRIVATE = [
  '10.0.0.0/8',
  '100.64.0.0/10',
  '169.254.0.0/16',
  '172.16.0.0/12',
  '192.168.0.0/16',
  '198.18.0.0/15',
  'fc00::/7',
]

const DNS_PORT = 53

const subnetLists = createTally((section: HardwareSection) => {
  const links = section.name === 'nics' ? (section.facts as NicFacts | undefined)?.links : undefined

  // A speaker's link is in an external network, and gives no access to the node.
  const own = (links ?? []).filter(({ name }) => !name.startsWith(SPEAKER_LINK_PREFIX))
  return own.flatMap(({ ipSubnets = [] }) => ipSubnets).join()
})

const administratorNetworks = createSelection(({ meta }: NetworkRecord) => !meta.tenant)

/** Whether a tenant's VMs are kept from the LAN. The root tenant is the platform's own. */
export function isConfined(tenant: string): boolean {
  return tenant !== '' && tenant !== ROOT_TENANT
}

/** The value of the setting `network.tenant-lan-access`. */
export function readLanAccess(state: StateView): string {
  return state.cluster.get('info')?.tenantLanAccess ?? ALL_OF_LAN
}

/** Every network asks once for each of its nodes. */
const known = new WeakMap<StateView, { revision: number; egress: TenantEgress | undefined }>()

/** The rules for all tenants' VMs and pods; undefined if they may reach everything. */
export function tenantEgress(state: StateView): TenantEgress | undefined {
  const { revision } = state
  if (known.get(state)?.revision !== revision) known.set(state, { revision, egress: derive(state) })
  return known.get(state)!.egress
}

function derive(state: StateView): TenantEgress | undefined {
  const access = readLanAccess(state)
  if (access === ALL_OF_LAN) return undefined

  const privateRanges = PRIVATE.map((cidr) => parseCidrRange(cidr)!)
  const publicSubnets = nodeSubnets(state).filter(
    (cidr) => !privateRanges.some((range) => contains(range, parseCidrRange(cidr)!)),
  )

  // Tenants choose the DNS servers of their own networks, so those do not count.
  const dnsServers = administratorNetworks(state.table('network')).flatMap(({ spec }) =>
    spec.subnets.flatMap(({ dhcp }) => dhcp?.dnsServers ?? []),
  )

  const allowed: readonly Destination[] = [
    ...parseDestinations(access)!,
    ...parseDestinations(storedSetting<string>(state, LOAD_BALANCER_RANGE_SETTING) ?? '')!,
    ...[...new Set(dnsServers)]
      .flatMap((server) => parseDestinations(server) ?? [])
      .map(({ cidr }) => ({ cidr, port: DNS_PORT })),
    ...publishedRanges(state).map((cidr) => ({ cidr, port: 0 })),
  ]

  return { blocked: [...PRIVATE, ...publicSubnets], allowed }
}

function nodeSubnets(state: StateView): readonly string[] {
  const all = [...subnetLists(state.inventory).keys()].flatMap((list) => list.split(','))
  return [...new Set(all)].filter((cidr) => parseCidrRange(cidr)).sort()
}

/** Where shared external networks have their floating IPs and load balancers. */
function publishedRanges(state: StateView): readonly string[] {
  const external = administratorNetworks(state.table('network')).filter(
    ({ spec }) => spec.kind !== 'Geneve' && spec.sharedWithChildren,
  )

  const servers = nodeSubnets(state).map((cidr) => parseCidrRange(cidr)!)
  return external.flatMap(({ spec: { routedRanges = [], subnets } }) => {
    // Without exclusions, Keelson's share of the nodes' own subnet cannot be told from the rest.
    const own = subnets.filter(
      ({ cidr, excludedRanges }) =>
        !cidr.includes(':') &&
        (excludedRanges.length > 0 || !servers.some((one) => overlaps(one, parseCidrRange(cidr)!))),
    )

    return [...own.flatMap(assignableRanges).flatMap(cidrsOf), ...routedRanges]
  })
}

/** Whether the rules stop a connection. */
export function stopsConnection(
  { allowed, blocked }: TenantEgress,
  address: string,
  port: number,
): boolean {
  const target = parseIpAddress(address)!
  const has = (cidr: string): boolean => contains(parseCidrRange(cidr)!, target)
  return blocked.some(has) && !allowed.some((one) => has(one.cidr) && [0, port].includes(one.port))
}
