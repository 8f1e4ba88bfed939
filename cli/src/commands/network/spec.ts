/** The flags that set and change a network's spec. */
import { type BridgeMapping, NetworkKind, type NetworkSpec } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import {
  changedList,
  type ListChange,
  optionalToggle,
  orNone,
  repeated,
  text,
  toggle,
  wholeNumber,
} from '../../verb/index.ts'
import { type RoutingValues, routingFlags, withRouting } from './routing.ts'
import { applySubnetFlags, type SubnetValues, subnetFlags } from './subnets.ts'

const { NETWORK_KIND_FLAT, NETWORK_KIND_GENEVE, NETWORK_KIND_VLAN } = NetworkKind

/** Flags for a network's transport between nodes, which is immutable. */
export const kindFlags = {
  physical: text('name', 'physical network to use instead of an overlay, such as "public"'),
  vlan: text('id|auto', 'with --physical: VLAN ID, 1 to 4094 (default: untagged)'),
  vni: wholeNumber('number', 'VNI of the overlay network (default: the next free one)', [
    1,
    2 ** 24 - 1,
  ]),
}

/** What can change later. */
export const specFlags = {
  ...subnetFlags,
  bridge: repeated(
    'bridge[:selector]|none',
    'with --physical: Open vSwitch uplink bridge on nodes with matching labels (default: the ' +
      'bridge named after the physical network, or in the node label network.keelson.io/…); may ' +
      'be repeated',
    orNone(parseBridge),
  ),
  names: text('domain|none', 'DNS domain for VM names, such as shop.internal'),
  mtu: wholeNumber(
    'bytes',
    'MTU (default: the Ethernet MTU, less any tunnel overhead)',
    [1_280, 9_216],
  ),
  ...routingFlags,
}

/** Boolean flags of `network create`, off by default. */
export const createToggleFlags = {
  share: toggle('share the network with descendant tenants'),
  routersOnly: toggle('tenants use the external network only through routers, not with VMs'),
  shareNames: toggle("let all tenants on the network resolve each other's VM names"),
  metadata: toggle('served at 169.254.169.254'),
  isolate: toggle('VMs reach only the gateway, not each other'),
  allowSpoofing: toggle('allow VMs to send from source addresses that are not their own'),
}

/** The same flags for `network update`. */
export const updateToggleFlags = {
  share: optionalToggle('stop sharing the network with descendant tenants; --share shares it'),
  routersOnly: optionalToggle(
    'let tenants attach VMs to the external network; --routers-only forbids it',
  ),
  shareNames: optionalToggle(
    "hide tenants' VM names from each other; --share-names publishes them",
  ),
  metadata: optionalToggle(
    'disable the metadata service at 169.254.169.254; --metadata enables it',
  ),
  isolate: optionalToggle('let VMs reach each other; --isolate restricts them to the gateway'),
  allowSpoofing: optionalToggle(
    'drop packets with spoofed source addresses; --allow-spoofing allows them',
  ),
}

/** What `specFlags` and the switches give. */
export interface SpecValues extends SubnetValues, RoutingValues {
  readonly bridge: ListChange<BridgeMapping>
  readonly mtu: number | undefined
  readonly names: string | undefined
  readonly share: boolean | undefined
  readonly routersOnly: boolean | undefined
  readonly shareNames: boolean | undefined
  readonly metadata: boolean | undefined
  readonly isolate: boolean | undefined
  readonly allowSpoofing: boolean | undefined
}

/** What `kindFlags` give. */
export interface KindValues {
  readonly physical: string | undefined
  readonly vlan: string | undefined
  readonly vni: number | undefined
}

/** A spec to begin with. Raises INVALID_ARGUMENT for flags that do not go together. */
export function newSpec({ physical, vlan, vni }: KindValues): NetworkSpec {
  if (vlan !== undefined && physical === undefined) throw usageError('--vlan requires --physical')

  if (vni !== undefined && physical !== undefined) {
    throw usageError('--vni applies only to overlay networks and cannot be used with --physical')
  }

  const isTagged = vlan !== undefined
  return {
    kind: !physical ? NETWORK_KIND_GENEVE : isTagged ? NETWORK_KIND_VLAN : NETWORK_KIND_FLAT,
    vni: vni ?? 0,
    vlanId: isTagged && vlan !== 'auto' ? vlanOf(vlan) : 0,
    physicalNetwork: physical ?? '',
    bridgeMappings: [],
    subnets: [],
    routedRanges: [],
    mtuBytes: 0,
    allowSpoofing: false,
    isolatePorts: false,
    sharedWithChildren: false,
  }
}

/** The spec with what the flags say changed. Raises INVALID_ARGUMENT for what does not fit it. */
export function changedSpec(spec: NetworkSpec, flags: SpecValues): NetworkSpec {
  if (changedList(flags.bridge).length > 0 && spec.physicalNetwork === '') {
    throw usageError('--bridge requires a physical network (--physical)')
  }

  const changed = {
    ...spec,
    bridgeMappings: changedList(flags.bridge, spec.bridgeMappings),
    subnets: applySubnetFlags(flags, spec.subnets),
    mtuBytes: flags.mtu ?? spec.mtuBytes,
    domain: flags.names === undefined ? spec.domain : domainOf(flags.names),
    routersOnly: flags.routersOnly ?? spec.routersOnly,
    shareNames: flags.shareNames ?? spec.shareNames,
    metadata: flags.metadata ?? spec.metadata,
    allowSpoofing: flags.allowSpoofing ?? spec.allowSpoofing,
    isolatePorts: flags.isolate ?? spec.isolatePorts,
    sharedWithChildren: flags.share ?? spec.sharedWithChildren,
  }

  return withRouting(changed, flags)
}

/** "" is none. */
const domainOf = (name: string) => (name === 'none' ? undefined : name)

function vlanOf(text: string): number {
  const id = Number(text)
  if (/^\d{1,4}$/.test(text) && id >= 1 && id <= 4_094) return id
  throw usageError(`--vlan: "${text}" is neither "auto" nor a whole number from 1 to 4094`)
}

function parseBridge(value: string): BridgeMapping {
  const [, bridge = '', nodeSelector = ''] = /^([^:]+)(?::(.+))?$/.exec(value) ?? []
  if (bridge === '') throw usageError(`"${value}" must have the form br-public or br-public:rack=a`)
  return { bridge, nodeSelector }
}
