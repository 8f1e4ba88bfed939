/** The flags that set and change a router's spec. */
import type { FloatingAddress, RouterSpec, StaticRoute } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import {
  changedList,
  type ListChange,
  optionalToggle,
  orNone,
  repeated,
  text,
  texts,
} from '../../verb/index.ts'

/** Flags of both `create` and `update`. */
export const specFlags = {
  network: texts('name|none', 'network to attach to the router; may be repeated', {
    complete: 'network',
  }),
  externalNetwork: text('name|none', 'external VLAN or flat network for the NAT gateway', {
    complete: 'network',
  }),
  floatingIp: repeated(
    'vm[=address]|none',
    'assign a floating IP to a VM (default: the next free address); may be repeated',
    orNone(parseFloating),
  ),
  peer: texts(
    'name|none',
    'router to peer with, as tenant/name if another tenant owns it; both routers must name each other; may be repeated',
    {
      complete: 'router',
    },
  ),
  route: repeated(
    'cidr=vm|none',
    'static route through a VM, which may then send from that range; may be repeated',
    orNone(parseRoute),
  ),
  keepSources: optionalToggle(
    "SNAT outbound traffic to the router's address, as new routers do; --no-snat or " +
      "--keep-sources keeps the VMs' source addresses",
    { alias: 'no-snat' },
  ),
}

export interface SpecValues {
  readonly network: readonly string[]
  readonly externalNetwork: string | undefined
  readonly floatingIp: ListChange<FloatingAddress>
  readonly keepSources: boolean | undefined
  readonly peer: readonly string[]
  readonly route: ListChange<StaticRoute>
}

/** The spec with what the flags say changed. Raises INVALID_ARGUMENT for what does not fit it. */
export function changedSpec(spec: RouterSpec, flags: SpecValues): RouterSpec {
  const { externalNetwork, floatingIp, keepSources, network, peer } = flags
  const peers = changedList(peer, spec.peers)
  const networks = changedList(network, spec.networks)
  const routes = changedList(flags.route, spec.routes)
  const through = externalNetwork ?? spec.exit?.network ?? 'none'
  if (through === 'none') {
    if (changedList(floatingIp).length > 0 || keepSources !== undefined) {
      throw usageError('floating IPs and SNAT settings require --external-network')
    }

    return { networks, exit: undefined, peers, routes }
  }

  return {
    networks,
    peers,
    routes,
    exit: {
      network: through,
      keepSources: keepSources ?? spec.exit?.keepSources ?? false,
      floatingAddresses: changedList(floatingIp, spec.exit?.floatingAddresses),
    },
  }
}

function parseFloating(value: string): FloatingAddress {
  const [virtualMachine = '', address = ''] = value.split('=')
  if (virtualMachine === '') throw usageError(`"${value}" must have the form web or web=192.0.2.9`)
  return { virtualMachine, address }
}

function parseRoute(value: string): StaticRoute {
  const [, destination, virtualMachine] = /^([^=]+\/\d+)=([^=]+)$/.exec(value) ?? []
  if (!destination || !virtualMachine) {
    throw usageError(`"${value}" must have the form 10.30.0.0/16=vpn`)
  }

  return { destination, virtualMachine }
}
