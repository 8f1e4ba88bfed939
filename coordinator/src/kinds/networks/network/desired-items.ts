/**
 * Builds a node's desired state for a network, its ports and security groups. The ports are cached,
 * because all of the network's nodes get the same.
 */
import type { NetworkSpec, PortSpec, PresentItem, SubnetSpec } from '@keelson/shared/node-items'
import { bridgeTo, SHARED_SWITCH, SWITCH_LABEL } from '../../../placement/index.ts'
import {
  effectiveInterfaceLimit,
  type NetworkAllocations,
  type StateView,
  tunnelAddressOf,
} from '../../../state/index.ts'
import { checksumOf, type DesiredResource } from '../../common/on-nodes.ts'
import { portNamer, privateDomainOf } from './port-names.ts'
import type { NetworkRecord } from './records.ts'
import { securityGroupItems } from './security-groups.ts'
import { isConfined, tenantEgress } from './tenant-egress.ts'

interface PortItems {
  readonly items: readonly PresentItem<'port'>[]
  readonly checksum: string
  /** What it was made of. */
  readonly addresses: string
  readonly networkSpec: NetworkRecord['spec']
  readonly tenantUids: string
  readonly isLanClosed: boolean
  /** The bandwidth limit of each tenant with a port. */
  readonly limits: ReadonlyMap<string, number>
}

const ofPorts = new WeakMap<NetworkAllocations, PortItems>()

/** A network with its ports and the node's security groups. */
export function desiredNetwork(
  state: StateView,
  name: string,
  node: string,
): DesiredResource<'network'> | undefined {
  const network = state.table('network').get(name)
  if (!network) return undefined

  const groups = securityGroupItems(state, network, node)
  const ports = portItems(state, network)
  const plain = networkItem(state, network, node)
  const egress = [...ports.limits.keys()].some(isConfined) ? tenantEgress(state) : undefined
  const item = { ...plain, spec: { ...plain.spec, tenantEgress: egress } }
  return {
    uid: item.uid,
    spec: item.spec,
    dependents: [...groups, ...ports.items],
    checksum: `${checksumOf([item, ...groups])}-${ports.checksum}`,
  }
}

function portItems(state: StateView, network: NetworkRecord): PortItems {
  const { meta, spec: networkSpec } = network
  const plugged = state.plugged.of(meta.name)
  const places = plugged.nodes.map((node) => tunnelAddressOf(state.nodes.get(node)))
  const addresses = places.join(' ')
  const isLanClosed = tenantEgress(state) !== undefined
  const known = ofPorts.get(plugged)
  if (
    known?.addresses === addresses &&
    known.networkSpec === networkSpec &&
    known.isLanClosed === isLanClosed &&
    hasSameTenants(state, known)
  ) {
    return known
  }

  const tenants = new Set([...plugged.ports.values()].map(({ tenant }) => tenant))
  const limits = new Map(
    [...tenants].map((tenant) => [tenant, effectiveInterfaceLimit(state, tenant)]),
  )

  const at = new Map(plugged.nodes.map((node, index) => [node, places[index]!]))
  const namesOf = portNamer([...plugged.ports.values()], network)
  const items = [...plugged.ports.values()]
    .filter(({ node }) => node !== '')
    .map((port): PresentItem<'port'> => {
      const { id, ipAddresses, key, macAddress, node, targetNode } = port
      const placeOf = (one: string) => ({ node: one, tunnelAddress: at.get(one)! })
      const { hostnames, name } = namesOf(port)
      const limit = effectiveInterfaceLimit(state, port.tenant, port.limitBitsPerSecond)
      const spec: PortSpec = {
        network: meta.uid,
        name,
        hostnames,
        privateDomain: privateDomainOf(state, network, port),
        key,
        macAddress,
        addresses: ipAddresses,
        ...placeOf(node),
        next: targetNode === '' ? undefined : placeOf(targetNode),
        isConfined: (isLanClosed && isConfined(port.tenant)) || undefined,
        limitKbps: Math.round(limit / 1_000) || undefined,
      }

      return { kind: 'port', uid: id, intent: 'Present', spec }
    })

  const tenantUids = uidsOf(state, tenants)
  const checksum = checksumOf(items)
  const next = { addresses, networkSpec, tenantUids, isLanClosed, limits, items, checksum }
  ofPorts.set(plugged, next)
  return next
}

function uidsOf(state: StateView, tenants: Iterable<string>): string {
  return Array.from(tenants, (tenant) => state.table('tenant').get(tenant)?.meta.uid).join()
}

function hasSameTenants(state: StateView, { limits, tenantUids }: PortItems): boolean {
  if (uidsOf(state, limits.keys()) !== tenantUids) return false
  return [...limits].every(([tenant, limit]) => limit === effectiveInterfaceLimit(state, tenant))
}

/** The network itself, without its ports and security groups. */
export function networkItem(
  state: StateView,
  network: NetworkRecord,
  node: string,
): PresentItem<'network'> {
  const { key, meta, spec, status } = network
  const { allowSpoofing, domain, isolatePorts, metadata, subnets } = spec
  const { mtuBytes, vlanId } = status
  const labels = state.nodes.get(node)?.meta.labels ?? {}
  const bridge = spec.kind === 'Geneve' ? undefined : bridgeTo(spec, labels)
  const wanted: NetworkSpec = {
    name: meta.name,
    key,
    node,
    mtuBytes,
    allowSpoofing,
    isolatePorts,
    // Naming the optional field has the compiler check it.
    subnets: subnets.map((subnet): SubnetSpec => ({ ...subnet, dhcp: subnet.dhcp })),
    tunnelAddress: tunnelAddressOf(state.nodes.get(node)),
    physical: bridge === undefined ? undefined : { bridge, vlanId },
    domain,
    sharesSwitch: labels[SWITCH_LABEL] === SHARED_SWITCH || undefined,
    hasMetadata: metadata || undefined,
    isPublic: spec.ipv6From !== undefined || undefined,
    slaac: spec.slaac,
  }

  return { kind: 'network', uid: meta.uid, intent: 'Present', spec: wanted }
}
