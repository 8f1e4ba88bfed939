/** Bandwidth reservations: no link is oversubscribed, and every rejection gives numbers. */
import type {
  BondMode,
  BridgeMapping,
  NetworkLink,
  VirtualMachineInterface,
} from '@keelson/shared/model'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { RecordTypes } from '../state/index.ts'
import { walkRunOptions } from '../testing/index.ts'
import {
  computeOf,
  createPlacementFixture,
  type NodeOverrides,
  type PlacementFixture,
  vmDemand,
} from './fixture.ts'
import {
  brokenRules,
  checkRules,
  createFlavorCounter,
  createFleetView,
  fleetView,
  placeVm,
  placeVms,
  planMoves,
  rescheduleVm,
} from './index.ts'

const GBIT = 1e9
const BRIEF = { explain: false }

const port = (name: string, speedMbps?: number, more: Partial<NetworkLink> = {}): NetworkLink => ({
  name,
  kind: 'PHYSICAL',
  adminUp: true,
  carrier: true,
  ...(speedMbps !== undefined && { speedMbps }),
  ...more,
})

const bridge = (name: string, ...ports: string[]): NetworkLink => ({
  name,
  kind: 'BRIDGE',
  bridge: { ports },
})

const bond = (name: string, mode: string, ...slaves: string[]): NetworkLink => ({
  name,
  kind: 'BOND',
  bond: { mode, slaves },
})

const vlan = (name: string, parent: string): NetworkLink => ({
  name,
  kind: 'VLAN',
  vlan: { id: 7, parent },
})

const DOWN = { carrier: false }

/** Two ports of 25 Gbit/s in a bond, below the bridge "lan". */
const BONDED = (mode: string, second: Partial<NetworkLink> = {}) => [
  bridge('lan', 'bond0'),
  bond('bond0', mode, 'eth0', 'eth1'),
  port('eth0', 25_000),
  port('eth1', 25_000, second),
]

function wire(
  scene: PlacementFixture,
  name: string,
  links: readonly NetworkLink[],
  changes?: NodeOverrides,
) {
  const status = { capabilities: ['drbd', 'kvm', 'network'], ...changes?.status }
  scene.node(name, '', { ...changes, status })
  scene.facts(name, 'nics', { links })
}

function network(
  scene: PlacementFixture,
  name: string,
  spec: Partial<RecordTypes['network']['spec']>,
) {
  const all = {
    kind: 'VLAN',
    segmentId: 7,
    physicalNetwork: '',
    bridgeMappings: [],
    subnets: [],
    ...spec,
  }

  const value = { meta: { name, uid: name, generation: 1 }, spec: all, status: {} } as never
  scene.write({ kind: 'network', id: name, value })
}

const demandOf = (...parts: readonly [network: string, gbits: number][]) =>
  vmDemand({
    networks: [...new Set(parts.map(([name]) => name))],
    networkReservations: parts.map(([name, gbits]) => ({
      network: name,
      bitsPerSecond: gbits * GBIT,
    })),
  })

const place = ({ state }: PlacementFixture, name: string, demand: ReturnType<typeof demandOf>) =>
  placeVm(state, { name, uid: name }, demand, [], BRIEF)

const reasonOf = (scene: PlacementFixture, demand: ReturnType<typeof demandOf>) => {
  const { node, report } = place(scene, 'new', demand)
  return node === '' ? report.nodes.map(({ reason }) => reason).join('; ') : `on ${node}`
}

/** Puts a VM on a node, whether it fits or not. */
function stand(
  scene: PlacementFixture,
  name: string,
  node: string,
  parts: readonly (readonly [network: string, gbits: number])[],
  status: { readonly targetNode?: string; readonly standbyNode?: string } = {},
): void {
  scene.vm(name, node)
  const vm = scene.state.virtualMachines.get(name)!
  const interfaces = parts.map(
    ([to, gbits], index): VirtualMachineInterface => ({
      name: `eth${index}`,
      network: to,
      macAddress: '',
      ipAddresses: [],
      reservedBitsPerSecond: gbits * GBIT,
    }),
  )

  const value = {
    ...vm,
    spec: { ...vm.spec, interfaces },
    status: { ...vm.status, ...status },
  }

  scene.write({ kind: 'virtualMachine', id: name, value })
}

describe('the network link bandwidth that VMs can reserve on a node', () => {
  const cases: [what: string, links: readonly NetworkLink[], asked: number, said: string][] = [
    ['a load-balancing bond offers the sum of its links', BONDED('802.3ad'), 50, 'on n1'],
    [
      'a load-balancing bond rejects more than the sum of its links',
      BONDED('802.3ad'),
      51,
      'link bond0 of n1 has 50 of 50 Gbit/s left, 51 are requested',
    ],
    [
      'a load-balancing bond counts only links that are up',
      BONDED('balance-xor', DOWN),
      26,
      'link bond0 of n1 has 25 of 25 Gbit/s left, 26 are requested',
    ],
    [
      'an active-backup bond counts one link',
      BONDED('active-backup'),
      26,
      'link bond0 of n1 has 25 of 25 Gbit/s left, 26 are requested',
    ],
    [
      'a VLAN uses the bandwidth of its parent link',
      [bridge('lan', 'eth0.7'), vlan('eth0.7', 'eth0'), port('eth0', 10_000)],
      11,
      'link eth0 of n1 has 10 of 10 Gbit/s left, 11 are requested',
    ],
    [
      'an Open vSwitch bridge uses the bandwidth of its port',
      [
        { name: 'lan', kind: 'OVS_INTERNAL', ovs: { bridge: 'lan', port: 'lan' } },
        port('eth0', 10_000, { ovs: { bridge: 'lan', port: 'eth0' } }),
      ],
      11,
      'link eth0 of n1 has 10 of 10 Gbit/s left, 11 are requested',
    ],
    [
      'a link of unknown speed rejects reservations',
      [bridge('lan', 'eth0'), port('eth0')],
      1,
      'link eth0 of n1 does not report its speed',
    ],
    [
      'a bridge without an uplink rejects reservations',
      [bridge('lan'), port('eth0', 10_000)],
      1,
      'link of n1 for network "lan" is not known',
    ],
    [
      'a link that is down rejects reservations',
      [bridge('lan', 'eth0'), port('eth0', undefined, DOWN)],
      1,
      'is down',
    ],
  ]

  it.each(cases)('%s', (_what, links, asked, said) => {
    const scene = createPlacementFixture()
    wire(scene, 'n1', links)
    expect(reasonOf(scene, demandOf(['lan', asked]))).toContain(said)
    expect(reasonOf(scene, demandOf(['lan', 0]))).toBe('on n1')
    expect(place(scene, 'plain', vmDemand({ networks: ['lan'] })).node).toBe('n1')
  })

  const mapping: BridgeMapping = { nodeSelector: '', bridge: 'lan' }
  it.each([
    ['of a VLAN by the name of its physical network', { physicalNetwork: 'lan' }],
    ['of a VLAN by its mappings', { physicalNetwork: 'x', bridgeMappings: [mapping] }],
    ['of an overlay network, if the node has only one', { kind: 'Geneve' as const }],
  ])('is determined by finding the uplink %s', (_what, spec) => {
    const scene = createPlacementFixture()
    wire(scene, 'n1', BONDED('802.3ad'))
    network(scene, 'shop', spec)
    stand(scene, 'old', 'n1', [['lan', 45]])
    expect(reasonOf(scene, demandOf(['shop', 6]))).toContain(
      'link bond0 of n1 has 5 of 50 Gbit/s left, 6 are requested',
    )
    expect(reasonOf(scene, demandOf(['shop', 3], ['lan', 3]))).toContain('6 are requested')
  })

  it('includes both links of a load-balancing Open vSwitch bond, but only one link of an active-backup bond', () => {
    const scene = createPlacementFixture()
    wire(scene, 'n1', [port('eth0', 10_000), port('eth1', 10_000)])

    const keep = (mode: BondMode) => {
      const bonds = [{ name: 'up', links: ['eth0', 'eth1'], mode, lacp: 'Active' }]
      const spec = { node: 'n1', ports: [], datapath: 'System', bonds }
      const value = { meta: { name: 'br-lan' }, spec, status: { phase: 'Ready' } } as never
      scene.write({ kind: 'ovsBridge', id: 'n1/br-lan', value })
    }

    const mapping = { nodeSelector: '', bridge: 'br-lan' }
    network(scene, 'lan', { physicalNetwork: 'x', bridgeMappings: [mapping] })

    const ask = () => {
      const parts = [{ network: 'lan', bitsPerSecond: 15 * GBIT }]
      return reasonOf(scene, vmDemand({ networkReservations: parts }))
    }

    expect(ask()).toContain('link of n1 for network "lan" is not known')
    keep('BalanceTcp')
    expect(ask()).toBe('on n1')
    keep('ActiveBackup')
    expect(ask()).toContain('link up of n1 has 10 of 10 Gbit/s left, 15 are requested')
  })

  it('is tracked only for the most common bridge names if there are very many, and reservations on other bridges are rejected', () => {
    const scene = createPlacementFixture()
    for (let node = 0; node < 80; node++) {
      const own = bridge(`br-${node + 10}`, 'eth0')
      wire(scene, `n${node + 10}`, [bridge('lan', 'eth0'), own, port('eth0', 10_000)])
    }

    const { columns } = fleetView(scene.state).fleet
    expect(columns.length).toBeLessThan(70)
    expect(reasonOf(scene, demandOf(['lan', 10]))).toMatch(/^on n/)
    expect(reasonOf(scene, demandOf(['br-10', 10]))).toBe('on n10')
    expect(reasonOf(scene, demandOf(['br-89', 1]))).toContain('for network "br-89" is not known')
  })

  it('for overlay networks is that of the link that carries the IP address of the node', () => {
    const scene = createPlacementFixture()
    const slow = { ...port('eth0', 1_000), ipAddresses: ['10.0.0.1'] }
    const fast = { ...port('eth1', 10_000), ipAddresses: ['10.0.1.1', 'fd00::1'] }
    network(scene, 'shop', { kind: 'Geneve' })
    wire(scene, 'n1', [slow, fast], { status: { address: '10.0.1.1' } })
    expect(reasonOf(scene, demandOf(['shop', 2]))).toBe('on n1')
    wire(scene, 'n1', [slow, fast], { status: { address: '10.0.0.1' } })
    expect(reasonOf(scene, demandOf(['shop', 2]))).toContain('link eth0 of n1 has 1 of 1 Gbit/s')
  })

  it('is that of the link selected by a node label, if overlay networks could use several links', () => {
    const scene = createPlacementFixture()
    const links = [port('eth0', 1_000), port('eth1', 10_000)]
    network(scene, 'shop', { kind: 'Geneve' })
    wire(scene, 'n1', links)
    expect(reasonOf(scene, demandOf(['shop', 2]))).toContain(
      'link of n1 for network "shop" is not known (label link.keelson.io/tunnels names it)',
    )
    wire(scene, 'n1', links, { labels: { 'link.keelson.io/tunnels': 'eth1' } })
    expect(reasonOf(scene, demandOf(['shop', 2]))).toBe('on n1')
  })
})

describe('bandwidth reservations', () => {
  /** n1 has both networks on one link, n2 each on its own. */
  function two(): PlacementFixture {
    const scene = createPlacementFixture()
    const own = [port('eth0', 10_000), port('eth1', 10_000)]
    const shared = [vlan('eth0.1', 'eth0'), vlan('eth0.2', 'eth0')]
    wire(scene, 'n1', [bridge('lan', 'eth0.1'), bridge('san', 'eth0.2'), ...shared, own[0]!])
    wire(scene, 'n2', [bridge('lan', 'eth0'), bridge('san', 'eth1'), ...own])
    return scene
  }

  it('on different networks are added together only if the networks share a link', () => {
    const scene = two()
    expect(reasonOf(scene, demandOf(['lan', 6], ['san', 6]))).toBe('on n2')
    stand(scene, 'a', 'n2', [['lan', 6]])
    expect(reasonOf(scene, demandOf(['san', 10]))).toMatch(/^on n/)
    expect(reasonOf(scene, demandOf(['lan', 6], ['san', 6]))).toContain(
      'link eth0 of n2 has 4 of 10 Gbit/s left, 6 are requested',
    )
  })

  it('do not oversubscribe a link when several VMs are placed in one batch', () => {
    const scene = two()
    const names = ['a', 'b', 'c', 'd']
    const placed = placeVms(
      scene.state,
      names.map((name) => ({
        subject: { name, uid: name },
        demand: demandOf(['lan', 6]),
        newVolumes: [],
      })),
    )

    expect(placed.map(({ node }) => node).sort()).toEqual(['', '', 'n1', 'n2'])
  })

  it('count on both the source and the target node of a migrating VM', () => {
    const scene = two()
    stand(scene, 'a', 'n1', [['lan', 6]], { targetNode: 'n2' })
    expect(place(scene, 'b', demandOf(['lan', 6])).node).toBe('')
    expect(place(scene, 'b', demandOf(['lan', 4])).node).not.toBe('')
  })

  it('of a VM count as free bandwidth when that same VM is rescheduled', () => {
    const scene = two()
    for (const [name, node] of [
      ['a', 'n1'],
      ['b', 'n2'],
    ] as const) {
      stand(scene, name, node, [['lan', 8]])
    }

    const again = (gbits: number) =>
      rescheduleVm(scene.state, { name: 'a', uid: 'a' }, demandOf(['lan', gbits]), BRIEF).node

    expect([again(10), again(11)]).toEqual(['n1', ''])
  })

  it('limit how many VMs fit', () => {
    const { state } = two()
    const count = createFlavorCounter(fleetView(state), { failureDomain: '', labelSelector: '' })
    const virtualMachine = { ...demandOf(['lan', 3]), compute: computeOf({ vcpus: 1 }) }
    const { now, withNodeLoss } = count({
      name: 'f',
      demand: { type: 'VirtualMachine', virtualMachine },
    })

    expect([now.count, now.upperBound, now.bindingResource]).toEqual([6, 6, 'links'])
    expect(withNodeLoss.count).toBe(3)
  })

  it('that do not fit are explained in the placement report, with a suggestion to move a VM to free bandwidth', () => {
    const scene = two()
    stand(scene, 'a', 'n1', [['lan', 6]])
    stand(scene, 'b', 'n2', [['lan', 1]])

    const demand = vmDemand({ ...demandOf(['lan', 6]), rules: { nodes: ['n1'] } })
    const { report } = place(scene, 'new', demand)
    const out = { node: 'n1', rejectedBy: 'link' }
    expect(report.nodes).toContainEqual(expect.objectContaining(out))
    expect(report.suggestedFix).toBe('moving vm/a away from n1 frees 6 Gbit/s')
  })

  it('are also made on failover nodes', () => {
    const scene = two()
    scene.policy({ guarantees: [{ failureDomain: '', losses: 1, mode: 'Enforce' }] })

    const { node, standbyNode } = place(scene, 'a', demandOf(['lan', 6]))
    expect([node, standbyNode].sort()).toEqual(['n1', 'n2'])
    stand(scene, 'a', node, [['lan', 6]], { standbyNode })
    expect(place(scene, 'b', demandOf(['lan', 5])).node).toBe('')
    expect(place(scene, 'b', demandOf(['lan', 4])).node).not.toBe('')
  })

  it('limit rebalancing to the moves for which the target has bandwidth', () => {
    const scene = createPlacementFixture()
    wire(scene, 'n1', BONDED('802.3ad'))
    wire(scene, 'n2', [bridge('lan', 'eth0'), port('eth0', 10_000)])
    for (let index = 0; index < 10; index++) stand(scene, `m${index}`, 'n1', [['lan', 4]])
    const limits = { budgetBytes: 0, maximumMoves: 10, labelSelector: '', seed: 1 }
    const { moves } = planMoves(scene.state, { objective: 'Spread', ...limits })

    // Moving five VMs would balance the nodes, but 10 Gbit/s suffice for only two.
    expect(moves.map(({ toNode }) => toNode)).toEqual(['n2', 'n2'])
  })

  it("are checked against a VM's current node when the VM requests more bandwidth", () => {
    const scene = two()
    stand(scene, 'a', 'n2', [['lan', 3]])
    stand(scene, 'b', 'n2', [['lan', 5]])

    const check = (...parts: readonly [network: string, gbits: number][]) =>
      checkRules(scene.state, { name: 'a', uid: 'a' }, demandOf(...parts))

    check(['lan', 5])
    expect(() => check(['lan', 6])).toThrow(
      'not enough bandwidth on link eth0 of node n2: 5 of 10 Gbit/s available, 6 are requested',
    )
    expect(() => check(['wan', 1])).toThrow('link of n2 for network "wan" is not known')
  })

  it('are reported as violated if the link capacity falls below them', () => {
    const scene = createPlacementFixture()
    wire(scene, 'n1', BONDED('802.3ad'))
    stand(scene, 'a', 'n1', [['lan', 20]])
    stand(scene, 'b', 'n1', [['lan', 20]])

    const broken = () => brokenRules(scene.state, scene.state.virtualMachines.get('a')!)
    expect(broken()).toEqual([])
    scene.facts('n1', 'nics', { links: BONDED('802.3ad', DOWN) })
    expect(broken()).toEqual(['link bond0 of n1 has a capacity of 25 Gbit/s, but 40 are reserved'])
    expect(place(scene, 'c', demandOf(['lan', 1])).node).toBe('')
    expect(place(scene, 'c', vmDemand({ networks: ['lan'] })).node).toBe('n1')
  })
})

describe('placing VMs with bandwidth reservations', () => {
  const NETWORKS = ['lan', 'san'] as const
  /** The speeds of two links in Gbit/s, and the link that each network uses. */
  const wiring = fc.record({
    speeds: fc.tuple(fc.integer({ min: 0, max: 9 }), fc.integer({ min: 1, max: 9 })),
    ways: fc.tuple(fc.integer({ min: 0, max: 1 }), fc.integer({ min: 0, max: 1 })),
  })

  const part = fc.tuple(fc.constantFrom(...NETWORKS), fc.integer({ min: 1, max: 6 }))
  const vm = fc.array(part, { minLength: 1, maxLength: 3 })
  const batches = fc.array(fc.array(vm, { minLength: 1, maxLength: 4 }), { maxLength: 5 })

  type Wiring = typeof wiring extends fc.Arbitrary<infer T> ? T : never
  type Parts = typeof vm extends fc.Arbitrary<infer T> ? T : never

  const linksOf = ({ speeds, ways }: Wiring) => [
    ...speeds.map((gbits, index) =>
      port(`eth${index}`, gbits * 1000 || undefined, { carrier: gbits > 0 }),
    ),
    ...NETWORKS.flatMap((name, index) => [
      bridge(name, `${name}.7`),
      vlan(`${name}.7`, `eth${ways[index]}`),
    ]),
  ]

  /** The bandwidth that VMs reserve on both links of a node, counted without the scheduler. */
  const taken = ({ ways }: Wiring, vms: readonly Parts[]) =>
    [0, 1].map((link) =>
      vms
        .flat()
        .filter(([name]) => ways[NETWORKS.indexOf(name)] === link)
        .reduce((sum, [, gbits]) => sum + gbits, 0),
    )

  const fits = (node: Wiring, vms: readonly Parts[]) =>
    taken(node, vms).every((gbits, link) => gbits <= node.speeds[link]!)

  it('never oversubscribes a link, in a batch or one by one, and rejects a VM only if it fits on no node', async () => {
    await fc.assert(
      fc.property(fc.array(wiring, { minLength: 1, maxLength: 4 }), batches, (nodes, asked) => {
        const scene = createPlacementFixture()
        for (const [index, node] of nodes.entries()) wire(scene, `n${index}`, linksOf(node))
        const on: Parts[][] = nodes.map(() => [])
        for (const [round, batch] of asked.entries()) {
          const wanted = batch.map((parts, index) => ({
            subject: { name: `m${round}-${index}`, uid: `m${round}-${index}` },
            demand: demandOf(...parts),
            newVolumes: [],
          }))

          const placed =
            batch.length > 1
              ? placeVms(scene.state, wanted)
              : [placeVm(scene.state, wanted[0]!.subject, wanted[0]!.demand, [], BRIEF)]

          for (const [index, { node }] of placed.entries()) {
            if (node === '') continue

            on[Number(node.slice(1))]!.push(batch[index]!)
            stand(scene, wanted[index]!.subject.name, node, batch[index]!)
          }

          for (const [index, node] of nodes.entries()) expect(fits(node, on[index]!)).toBe(true)

          for (const [index, { node }] of placed.entries()) {
            if (node === '') {
              for (const [row, host] of nodes.entries()) {
                expect(fits(host, [...on[row]!, batch[index]!])).toBe(false)
              }
            }
          }

          const [kept, anew] = [fleetView(scene.state), createFleetView(scene.state)]
          expect(kept.fleet.columns).toEqual(anew.fleet.columns)
        }
      }),
      walkRunOptions(60),
    )
  })
})

it.each(['lan', 'br-lan'])(
  'a node reaches network %s while its bridge is Ready, before the inventory lists the bridge',
  (name) => {
    const scene = createPlacementFixture()
    wire(scene, 'n1', [port('eth0')])

    const bridgeMappings = [{ nodeSelector: '', bridge: 'br-lan' }]
    network(scene, 'lan', { physicalNetwork: 'x', bridgeMappings })

    const reasons = ['Pending', 'Ready', 'Deleting'].map((phase) => {
      const spec = { node: 'n1', ports: [], datapath: 'System' }
      const value = { meta: { name: 'br-lan' }, spec, status: { phase } } as never
      scene.write({ kind: 'ovsBridge', id: 'n1/br-lan', value })
      return reasonOf(scene, vmDemand({ networks: [name] }))
    })

    const refused = expect.stringContaining('does not reach')
    expect(reasons).toEqual([refused, 'on n1', refused])
  },
)
