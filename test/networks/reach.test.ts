/**
 * Thousands of random networks: what the coordinator tells hosts is what their agents take, and by
 * it exactly those machines reach each other that a small model lets.
 */

import { networkModule as room } from '@keelson/agent/networks/ovn'
import { startRunner } from '@keelson/agent/reconcile'
import { admitNetworkSpec, admitRouterSpec, tracePackets } from '@keelson/coordinator/kinds'
import { deriveDesiredState } from '@keelson/coordinator/nodes/dispatch'
import {
  convergedReport,
  createPopulatedWorld,
  helloOf,
  NODES,
  pendingAssignments,
  vmSpec,
  type World,
  walkRunOptions,
} from '@keelson/coordinator/testing'
import { KeelsonError } from '@keelson/shared/errors'
import { type DesiredItem, NO_RULES, type RouterSpec } from '@keelson/shared/model'
import { presentSpecs } from '@keelson/shared/node-items'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'

const HOSTS = NODES.slice(0, 3)
const NETWORKS = ['red', 'blue', 'green', 'grey']
const MACHINES = ['m1', 'm2', 'm3', 'm4', 'm5']
const ROUTERS = ['edge', 'core']

const host = fc.constantFrom(...HOSTS)
const network = fc.constantFrom(...NETWORKS)
const machine = fc.constantFrom(...MACHINES)
const router = fc.constantFrom(...ROUTERS)
const some = fc.uniqueArray(network, { maxLength: 3 })

/** What may happen. What is refused has changed nothing, and is no matter here. */
const step = fc.oneof(
  fc.record({ does: fc.constant('network' as const), network, third: fc.nat(3) }),
  fc.record({ does: fc.constant('network gone' as const), network }),
  fc.record({ does: fc.constant('machine' as const), machine, host, some }),
  fc.record({ does: fc.constant('machine gone' as const), machine }),
  fc.record({ does: fc.constant('move' as const), machine, host }),
  fc.record({ does: fc.constant('router' as const), router, some, hasPeer: fc.boolean() }),
  fc.record({ does: fc.constant('router gone' as const), router }),
  fc.record({ does: fc.constant('tell' as const) }),
  fc.record({ does: fc.constant('report' as const), host }),
)

type Step = typeof step extends fc.Arbitrary<infer S> ? S : never

function tell(world: World): void {
  const carriers = pendingAssignments(world.state)
  if (carriers.length > 0) world.run('TellCarriers', 'hosts', { carriers })
}

function report(world: World, node: string): void {
  world.run('RecordObserved', node, { node, observed: convergedReport(world.state, node) })
}

function perform(world: World, one: Step): void {
  const labels = {}

  switch (one.does) {
    case 'network': {
      const subnet = { cidr: `10.${one.third}.0.0/24`, gateway: `10.${one.third}.0.1` }
      const spec = admitNetworkSpec({
        kind: 'Geneve',
        vni: 0,
        vlanId: 0,
        physicalNetwork: '',
        bridgeMappings: [],
        mtuBytes: 0,
        allowSpoofing: false,
        isolatePorts: false,
        sharedWithChildren: false,
        subnets: [{ ...subnet, excludedRanges: [] }],
      })

      world.run('CreateNetwork', one.network, { name: one.network, labels, spec })
      return
    }
    case 'network gone':
      world.run('DeleteNetwork', one.network, { name: one.network })
      return
    case 'machine': {
      const interfaces = one.some.map((name) => ({
        name,
        network: name,
        macAddress: '',
        ipAddresses: [],
      }))

      const rules = { ...NO_RULES, nodes: [one.host] }
      const spec = vmSpec({ interfaces, rules })
      world.run('CreateVirtualMachine', one.machine, {
        name: one.machine,
        labels,
        spec,
        volumeUids: [],
      })

      return
    }
    case 'machine gone':
      world.run('DeleteVirtualMachine', one.machine, {
        name: one.machine,
        keepVolumes: false,
        force: true,
      })

      return
    case 'move':
      world.run('MoveVirtualMachine', one.machine, {
        name: one.machine,
        toNode: one.host,
        allowRestart: true,
      })

      return
    case 'router': {
      const peers = one.hasPeer ? ROUTERS.filter((name) => name !== one.router) : []
      const spec = admitRouterSpec({ networks: one.some, peers })
      const before = world.state.table('router').get(one.router)
      const named = { name: one.router, spec }
      if (before) world.run('UpdateRouter', one.router, { ...named, expectedResourceVersion: 0 })
      else world.run('CreateRouter', one.router, { ...named, labels })
      return
    }
    case 'router gone':
      world.run('DeleteRouter', one.router, { name: one.router })
      return
    case 'tell':
      return tell(world)
    case 'report':
      return report(world, one.host)
  }
}

/** What a host knows: by it packets leave and are taken in. */
function knownBy(items: readonly DesiredItem[]) {
  const keys = new Map([...presentSpecs('network', items)].map(([uid, { key }]) => [uid, key]))
  const routers = [...presentSpecs('router', items)].map(([uid, { interfaces, peers = [] }]) => ({
    uid,
    peers,
    networks: interfaces.map((one) => keys.get(one.network)),
  }))

  /** Whether packets get from one network into another. */
  const isRouted = (from: number | undefined, to: number | undefined) =>
    routers.some((one) =>
      routers.some(
        (other) =>
          one.networks.includes(from) &&
          other.networks.includes(to) &&
          (one === other || (one.peers.includes(other.uid) && other.peers.includes(one.uid))),
      ),
    )

  const ports = [...presentSpecs('port', items).values()].map((port) => ({
    machine: port.name.split('/')[0]!,
    node: port.node,
    /** What is written into a packet for it. */
    mark: `${keys.get(port.network)}/${port.key}`,
    network: keys.get(port.network),
  }))

  return { ports, isRouted }
}

/** Pairs of machines that the documents of the hosts connect. */
function connected(documents: ReadonlyMap<string, readonly DesiredItem[]>): Set<string> {
  const known = new Map([...documents].map(([node, items]) => [node, knownBy(items)]))
  const pairs = new Set<string>()
  for (const [node, here] of known) {
    for (const from of here.ports.filter((port) => port.node === node)) {
      for (const to of here.ports) {
        const there = known.get(to.node)
        const isKnownThere = there?.ports.some(
          ({ machine, mark }) => mark === to.mark && machine === to.machine,
        )

        const isNear = from.network === to.network || here.isRouted(from.network, to.network)
        if (isKnownThere && isNear) pairs.add(`${from.machine} ${to.machine}`)
      }
    }
  }

  return pairs
}

/** Who may talk to whom: who shares a network, or has networks that a router or two peers join. */
function allowed({ state }: World): Set<string> {
  const routers = [...state.table('router').values()].filter(
    ({ meta }) => meta.deletionRequestedAt === undefined,
  )

  const isJoined = (one: RouterSpec, other: RouterSpec, a: string, b: string) =>
    one.networks.includes(a) && other.networks.includes(b)

  const joined = (a: string, b: string) =>
    a === b ||
    routers.some(({ meta, spec }) =>
      routers.some(
        (other) =>
          isJoined(spec, other.spec, a, b) &&
          (other.spec === spec ||
            (spec.peers?.includes(other.meta.name) && other.spec.peers?.includes(meta.name))),
      ),
    )

  const ends = [...state.virtualMachines.values()].flatMap(({ meta, status }) =>
    status.node === ''
      ? []
      : status.interfaces
          .filter(({ portKey }) => portKey !== undefined)
          .map((one) => [meta.name, one.network] as const),
  )

  const pairs = ends.flatMap(([from, a]) =>
    ends.flatMap(([to, b]) => (joined(a, b) ? `${from} ${to}` : [])),
  )

  return new Set(pairs)
}

/** Pairs of which the coordinator says that packets arrive. */
function traced({ state }: World): readonly string[] {
  const machines = state.virtualMachines.sortedIds()
  return machines
    .flatMap((from) => machines.map((to) => ({ from, to })))
    .filter((ends) => tracePackets(state, { ...ends, protocol: 'Any', port: 0 }).arrives)
    .map(({ from, to }) => `${from} ${to}`)
    .sort()
}

it('nodes connect exactly the VMs that are allowed to reach each other', async () => {
  const property = fc.property(fc.array(step, { minLength: 20, maxLength: 30 }), (steps) => {
    const world = createPopulatedWorld()
    for (const [index, node] of HOSTS.entries()) {
      world.run('RecordHello', node, { hello: helloOf(node), address: `10.0.0.${index + 1}` })
    }

    for (const [third, name] of NETWORKS.entries()) {
      perform(world, { does: 'network', network: name, third })
    }

    for (const one of steps) {
      try {
        perform(world, one)
      } catch (error) {
        if (!(error instanceof KeelsonError) || error.code === 'INTERNAL') throw error
      }
    }

    tell(world)

    const documents = new Map(
      HOSTS.map((node) => [node, deriveDesiredState(world.state, node).items ?? []]),
    )

    for (const [node, items] of documents) {
      const agent = startRunner([room.simulated!({ node, links: [] })], {
        clock: createFakeClock(),
        rng: seededRng(1),
        onChange: () => undefined,
        log: { debug() {}, info() {}, warn() {} },
      })

      agent.offer(items)
      expect(agent.observed().filter(({ phase }) => phase === 'Failed')).toEqual([])
    }

    const pairs = [...allowed(world)].sort()
    expect([...connected(documents)].sort()).toEqual(pairs)
    for (const node of HOSTS) report(world, node)
    expect(traced(world)).toEqual(pairs)
  })

  await fc.assert(property, walkRunOptions(1_000))
})
