/**
 * What hosts are told of networks and routers. As long as nothing of it changes, all hosts with a
 * network get the same text of its ports.
 */
import type { DesiredItem } from '@keelson/shared/model'
import { bridgeTo, SHARED, SWITCH_LABEL } from '../../placement/index.ts'
import { type Plugged, type StateView, tunnelAddressOf } from '../../state/index.ts'
import { type Told, toldWith } from '../common/sort.ts'
import { groupItems } from './firewall.ts'
import { portNamer } from './port-names.ts'
import type { NetworkRecord } from './records.ts'
import { routerItem } from './routing.ts'

interface ToldOfPorts extends Pick<Told, 'items' | 'sum'> {
  /** What it was made of. */
  readonly addresses: string
  readonly metadata: boolean
}

const ofPorts = new WeakMap<Plugged, ToldOfPorts>()

/** What a host is told of a router. */
export function toldOfRouter(state: StateView, name: string, node: string): Told | undefined {
  const router = state.table('router').get(name)
  return router && toldWith(router.meta.uid, [routerItem(state, router, node)])
}

/** What a host is told of a network with all its ports. */
export function toldOfNetwork(state: StateView, name: string, node: string): Told | undefined {
  const network = state.table('network').get(name)
  if (!network) return undefined
  const { uid } = network.meta
  const own = [networkItem(state, network, node), ...groupItems(state, network, node)]
  const ports = toldOfPorts(state, network)
  return { uid, items: [...own, ...ports.items], sum: `${toldWith(uid, own).sum}-${ports.sum}` }
}

function toldOfPorts(
  state: StateView,
  { meta, spec: { metadata = false } }: NetworkRecord,
): ToldOfPorts {
  const plugged = state.plugged.of(meta.name)
  const places = plugged.nodes.map((node) => tunnelAddressOf(state.nodes.get(node)))
  const addresses = places.join(' ')
  const known = ofPorts.get(plugged)
  if (known?.addresses === addresses && known.metadata === metadata) return known
  const at = new Map(plugged.nodes.map((node, index) => [node, places[index]!]))
  const namesOf = portNamer([...plugged.ports.values()], metadata)
  const items = [...plugged.ports.values()]
    .filter(({ node }) => node !== '')
    .map((port): DesiredItem => {
      const { id, ipAddresses, key, macAddress, node, targetNode } = port
      const placeOf = (one: string) => ({ node: one, tunnelAddress: at.get(one)! })
      // Its packets go to both hosts until it has arrived.
      const where = { ...placeOf(node), ...(targetNode !== '' && { next: placeOf(targetNode) }) }
      const spec = {
        network: meta.uid,
        ...namesOf(port),
        key,
        macAddress,
        addresses: ipAddresses,
        ...where,
      }
      return { kind: 'port', uid: id, intent: 'Present', spec }
    })
  const next = { addresses, metadata, ...toldWith(meta.uid, items) }
  ofPorts.set(plugged, next)
  return next
}

/** The network itself, without its ports and security groups. */
export function networkItem(state: StateView, network: NetworkRecord, node: string): DesiredItem {
  const { key, meta, spec, status } = network
  const { allowSpoofing, domain, isolatePorts, metadata, subnets } = spec
  const { mtuBytes, vlanId } = status
  const labels = state.nodes.get(node)?.meta.labels ?? {}
  const bridge = spec.kind === 'Geneve' ? undefined : bridgeTo(spec, labels)
  const wanted = {
    name: meta.name,
    key,
    node,
    mtuBytes,
    allowSpoofing,
    isolatePorts,
    subnets,
    tunnelAddress: tunnelAddressOf(state.nodes.get(node)),
    ...(bridge !== undefined && { physical: { bridge, vlanId } }),
    ...(domain !== undefined && { domain }),
    ...(labels[SWITCH_LABEL] === SHARED && { sharesSwitch: true }),
    ...(metadata && { hasMetadata: true }),
  }
  return { kind: 'network', uid: meta.uid, intent: 'Present', spec: wanted }
}
