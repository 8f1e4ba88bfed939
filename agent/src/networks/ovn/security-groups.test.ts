import type { GroupRuleSpec } from '@keelson/shared/node-items'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  createTenant,
  createTestNodes,
  type Guest,
  groupItem,
  type TestNode,
  type TestNodes,
} from './testing/index.ts'

const red = createTenant('red', 51)

function rule(direction: GroupRuleSpec['direction'], rest: Partial<GroupRuleSpec> = {}) {
  return { direction, protocol: 'Any', fromPort: 0, toPort: 0, ...rest } as const
}

const http = { protocol: 'Tcp', fromPort: 80, toPort: 80 } as const
const everything = { protocol: 'Tcp', fromPort: 1, toPort: 65_535 } as const

/** Guest 11 is guarded, 12 is on the same host, 13 on another; neither of these is in a group. */
describe('the security groups of a port', () => {
  let world: TestNodes
  let [h1, h2]: readonly TestNode[] = []
  let [guarded, near, far]: readonly Guest[] = []

  /** Puts the guarded port into a group for each of these lists. */
  async function want(...groups: readonly (readonly GroupRuleSpec[])[]): Promise<void> {
    const all = groups.map((rules, index) => groupItem(index, [red.port(11, h1!)], rules))
    const ports = [red.port(11, h1!), red.port(12, h1!), red.port(13, h2!)]
    await world.want((node) => [red.network(node), ...ports, ...(node === h1 ? all : [])])
  }

  /** Which ports answer: of the guarded one when the others ask it, and of another when it asks. */
  async function answers() {
    const own = ['10.1.0.11', 'fd00:1::11']
    const asked = [
      ...own.flatMap((to) => [near!.ask(to, 80), near!.ask(to, 8080), far!.ask(to, 80)]),
      guarded!.ask('10.1.0.13', 80),
      guarded!.ask('fd00:1::13', 8080),
    ]

    return (await Promise.all(asked)).map((name) => (name === '' ? '-' : 'x')).join('')
  }

  beforeAll(async () => {
    world = await createTestNodes(2)
    ;[h1, h2] = world.hosts
    await want()
    const guests = [red.plug(11, h1!), red.plug(12, h1!), red.plug(13, h2!)]

    ;[guarded, near, far] = await Promise.all(guests)
  })
  afterAll(() => world.stop())

  // From the same host to 80 and 8080, from the other to 80, the same over IPv6; then outwards.
  it.each<[what: string, answers: string, ...groups: (readonly GroupRuleSpec[])[]]>([
    ['allow all traffic if the port has no group', 'xxxxxxxx'],
    ['let nothing in without a rule, and everything out', '------xx', []],
    ['let in one port', 'x-xx-xxx', [rule('Ingress', http)]],
    [
      'allow the union of their ingress rules',
      'xxxx--xx',
      [rule('Ingress', { ...everything, peers: ['10.1.0.12'] })],
      [rule('Ingress', { ...http, peers: ['10.1.0.0/24', 'fd00:1::12'] })],
    ],
    ['let out one port, and the answers in', '------x-', [rule('Egress', http)]],
    [
      'allow egress only to the listed peers',
      '------x-',
      [rule('Egress', { peers: ['10.1.0.13/32', 'fd00:1::12'] })],
    ],
    [
      'do not allow TCP through rules for other protocols',
      '------xx',
      [rule('Ingress', { protocol: 'Udp' }), rule('Ingress', { protocol: 'Icmp' })],
    ],
    ['allow no ingress by a rule without peers', '------xx', [rule('Ingress', { peers: [] })]],
  ])('determine which traffic passes: %s', async (_, expected, ...groups) => {
    await want(...groups)
    await expect.poll(answers).toBe(expected)
  })

  it('always allow DHCP and ARP', async () => {
    await want([rule('Egress', http)])
    expect(await guarded!.askDhcp()).toMatchObject({ ip: '10.1.0.11' })
    await near!.run('ip', 'neigh', 'flush', 'dev', 'eth0')
    await near!.run('busybox', 'arping', '-c1', '-w2', '-I', 'eth0', '10.1.0.11')
  })

  it('block all ingress if one group is invalid', async () => {
    await want([rule('Ingress', { protocol: 'Tcp', fromPort: 90, toPort: 80 })])
    expect(h1!.told().observed.at(-1)).toMatchObject({
      phase: 'Failed',
      message: 'security group refused: rules[0] has toPort 80 below fromPort 90',
    })
    await expect.poll(answers).toBe('------xx')
  })
})
