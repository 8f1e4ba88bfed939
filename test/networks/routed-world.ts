/** A coordinator's state with two nodes and an external network that has routed ranges. */
import {
  admitNetworkSpec,
  admitRouterSpec,
  networksWithNewSpeakers,
  vmsLackingIpv6,
} from '@keelson/coordinator/kinds'
import {
  createPopulatedWorld,
  helloOf,
  NODES,
  pendingAssignments,
  vmSpec,
  type World,
} from '@keelson/coordinator/testing'
import {
  type HardwareSection,
  type NetworkSpec,
  NO_RULES,
  type RouterSpec,
  type Subnet,
} from '@keelson/shared/model'
import { RECORD_SCHEMAS } from '../../coordinator/src/state/index.ts'

/** The nodes that have the external network's bridge. Their tunnel addresses end in 1 and 2. */
export const GATEWAYS: readonly string[] = NODES.slice(0, 2)

/** A subnet whose first address is its gateway. */
export function subnet(cidr: string): Subnet {
  return { cidr, gateway: cidr.replace(/0?\/.*/, '1'), excludedRanges: [] }
}

const OVERLAY: NetworkSpec = {
  kind: 'Geneve',
  vni: 0,
  vlanId: 0,
  physicalNetwork: '',
  bridgeMappings: [],
  subnets: [],
  mtuBytes: 0,
  allowSpoofing: false,
  isolatePorts: false,
  sharedWithChildren: false,
}

/** The settings of the network "public". */
export const PUBLIC: Partial<NetworkSpec> = {
  kind: 'Flat',
  physicalNetwork: 'br-ext',
  sharedWithChildren: true,
  subnets: [
    { ...subnet('192.0.2.0/24'), excludedRanges: ['192.0.2.2-192.0.2.99'] },
    subnet('2001:db8::/64'),
  ],
  routedRanges: ['2001:db8:100::/62', '198.51.100.8/30'],
}

/** A router's connection to "public". */
export const EXIT: NonNullable<RouterSpec['exit']> = {
  network: 'public',
  keepSources: false,
  floatingAddresses: [],
}

/** The inventory section of a node with these bridges, which have `address` in a /24. */
export function bridges(names: readonly string[], address?: string): HardwareSection {
  const meta = {
    name: 'nics',
    sha256: [names, address].join(),
    collectMs: 1,
    collectedAt: 0,
    status: 'OK',
    gaps: [],
  }

  const own = address && { ipAddresses: [address], ipSubnets: [address.replace(/\d+$/, '0/24')] }
  const facts = { links: names.map((name) => ({ name, ...own })) }
  return { name: 'nics', meta, facts } as unknown as HardwareSection
}

/** A world with shorthands. `network` and `router` create or update. */
export interface RoutedWorld extends World {
  network(name: string, spec: Partial<NetworkSpec>, tenant?: string): void
  router(name: string, spec: RouterSpec, tenant?: string): void
  vm(name: string, node: string, networks: readonly string[], tenant?: string): void
  hello(node: string, capabilities: readonly string[]): void
  /** Does the work of the assignment controller. */
  tell(): void
}

/** A world that has only the network "public". With `hasAddresses`, its nodes are in it too. */
export function createRoutedWorld({ hasAddresses = false } = {}): RoutedWorld {
  const base = createPopulatedWorld()
  const { run, state } = base
  const update = { expectedResourceVersion: 0 }

  const world: RoutedWorld = {
    ...base,
    network(name, changes, tenant = '') {
      const named = { name, spec: admitNetworkSpec({ ...OVERLAY, ...changes }) }
      if (state.table('network').has(name)) {
        run('UpdateNetwork', name, { ...named, ...update, setLabels: {}, removeLabels: [] })
      } else {
        run('CreateNetwork', name, { ...named, labels: {}, tenant })
      }
    },
    router(name, spec, tenant = '') {
      const named = { name, spec: admitRouterSpec(spec) }
      if (state.table('router').has(name)) run('UpdateRouter', name, { ...named, ...update })
      else run('CreateRouter', name, { ...named, labels: {}, tenant })
    },
    vm(name, node, networks, tenant = '') {
      const interfaces = networks.map((network, index) => ({
        name: `eth${index}`,
        network,
        macAddress: '',
        ipAddresses: [],
      }))

      const spec = vmSpec({ interfaces, rules: { ...NO_RULES, nodes: [node] } })
      run('CreateVirtualMachine', name, { name, labels: { name }, spec, volumeUids: [], tenant })
    },
    hello(node, capabilities) {
      const hello = helloOf(node, { itemKinds: capabilities })
      run('RecordHello', node, {
        hello,
        address: `10.77.0.${state.nodes.sortedIds().indexOf(node) + 1}`,
      })
    },
    tell() {
      run('AddIpv6Addresses', 'vms', { vms: vmsLackingIpv6(state) })
      run('AssignSpeakerAddresses', 'networks', { networks: networksWithNewSpeakers(state) })
      run('TellCarriers', 'nodes', { carriers: pendingAssignments(state) })
    },
  }

  const forms = { written: RECORD_SCHEMAS.newest, oldest: RECORD_SCHEMAS.newest }
  run('SetRecordForms', 'forms', { forms })

  for (const node of state.nodes.sortedIds()) world.hello(node, ['bgp'])

  for (const [index, node] of GATEWAYS.entries()) {
    run('RecordInventory', node, {
      node,
      sections: [bridges(['br-ext'], hasAddresses ? `192.0.2.${21 + index}` : undefined)],
    })
  }

  world.network('public', PUBLIC)
  return world
}
