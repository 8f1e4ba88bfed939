import type { DesiredItem } from '@keelson/shared/model'
import { afterAll, beforeAll, expect, it } from 'vitest'
import {
  createTenant,
  createTestNodes,
  type Guest,
  groupItem,
  type TestNode,
  type TestNodes,
} from './testing/index.ts'

const red = createTenant('red', 51)
/** The one that moves, on both its hosts. */
const ADDRESSES = ['10.1.0.12', 'fd00:1::12']
const HTTP_ONLY = { direction: 'Ingress', protocol: 'Tcp', fromPort: 80, toPort: 80 } as const

let world: TestNodes
let [h1, h2, h3]: readonly TestNode[] = []
let callers: readonly Guest[] = []
let places: readonly Guest[] = []

beforeAll(async () => {
  world = await createTestNodes(3)
  ;[h1, h2, h3] = world.hosts
  await world.want((node) => items(node, { node: 'h2', tunnelAddress: h2!.tunnelAddress }))

  const guests = [red.plug(21, h1!), red.plug(22, h2!), red.plug(23, h3!)]
  callers = await Promise.all(guests)
  places = [await plugAt(h1!), await plugAt(h2!)]
  await places[1]!.run('ip', 'link', 'set', 'eth0', 'down')
})
afterAll(() => world.stop())

function items(node: TestNode, next?: { node: string; tunnelAddress: string }): DesiredItem[] {
  return [
    red.network(node),
    red.port(21, h1!),
    red.port(22, h2!),
    red.port(23, h3!),
    red.port(12, h1!, next && { next }),
    ...(node === h3 ? [] : [groupItem(0, [red.port(12, h1!)], [HTTP_ONLY])]),
  ]
}

/** As an engine has it that moves a guest: the same one on both hosts. */
function plugAt(node: TestNode): Promise<Guest> {
  const { uid } = red.port(12, node)
  const macAddress = '02:00:00:00:51:12'
  const addresses = ['10.1.0.12/24', 'fd00:1::12/64']
  return node.plug({ name: `place-${node.node}`, port: uid, macAddress, addresses })
}

const answers = () =>
  Promise.all(callers.flatMap((caller) => ADDRESSES.map((address) => caller.ask(address))))

it("a migrated VM is reachable on its new node even before any node's desired state reflects the migration", async () => {
  const [before, after] = places
  await expect.poll(answers).toEqual(Array(6).fill(before!.name))
  await before!.run('ip', 'link', 'set', 'eth0', 'down')
  await after!.run('ip', 'link', 'set', 'eth0', 'up')
  await after!.run('ip', 'address', 'replace', 'fd00:1::12/64', 'dev', 'eth0', 'nodad')
  await expect.poll(answers).toEqual(Array(6).fill(after!.name))

  // Its security group is in force there, too.
  const blocked = await Promise.all(callers.map((caller) => caller.ask(ADDRESSES[0]!, 8080)))
  expect(blocked).toEqual(['', '', ''])
})
