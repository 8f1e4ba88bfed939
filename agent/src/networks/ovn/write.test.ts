import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import type { DesiredItem } from '@keelson/shared/model'
import type { GroupRuleSpec } from '@keelson/shared/node-items'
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
const blue = createTenant('blue', 52)
const green = createTenant('green', 53)
const HTTP: GroupRuleSpec = { direction: 'Ingress', protocol: 'Tcp', fromPort: 80, toPort: 80 }

let world: TestNodes
let h1: TestNode
let clients: readonly Guest[]

/** Red and blue each have a server in a group with these rules, and a client. */
function document(rules: readonly GroupRuleSpec[]): readonly DesiredItem[] {
  return [red, blue].flatMap(({ network, port }, index) => [
    network(h1),
    port(11, h1),
    port(12, h1),
    groupItem(index, [port(11, h1)], rules),
  ])
}

const answers = () => Promise.all(clients.map((client) => client.ask('10.1.0.11')))
const reportOn = ({ uid }: { uid: string }) => h1.told().observed.find((one) => one.uid === uid)

function ovn(database: 'nb' | 'sb', ...args: readonly string[]): string {
  const remote = `--db=unix:${join(h1.runDirectory, `${database}.sock`)}`
  return execFileSync(`ovn-${database}ctl`, [remote, ...args], { encoding: 'utf8' })
}

beforeAll(async () => {
  world = await createTestNodes(1)
  h1 = world.hosts[0]!
  await world.want(() => document([HTTP]))
  await Promise.all([red.plug(11, h1), blue.plug(11, h1)])
  clients = await Promise.all([red.plug(12, h1), blue.plug(12, h1)])
})
afterAll(() => world.stop())

it('a refused port blocks neither other networks nor the firewall of its own', async () => {
  await expect.poll(answers).toEqual(['red-11', 'blue-11'])
  const port = red.port(13, h1)
  ovn('nb', 'ls-add', 'other', '--', 'lsp-add', 'other', port.uid)

  await world.want(() => [...document([]), port, green.network(h1)])
  await expect.poll(answers).toEqual(['', ''])

  const failed = { phase: 'Failed', message: expect.stringContaining('constraint violation') }
  expect([red, port].map(reportOn)).toMatchObject([failed, failed])
  expect([blue, green].map(reportOn)).toMatchObject([{ phase: 'Ready' }, { phase: 'Ready' }])

  ovn('nb', 'ls-del', 'other')
  await expect.poll(() => reportOn(red)).toMatchObject({ phase: 'Ready' })
  expect(ovn('nb', 'lsp-list', red.uid)).toContain(port.uid)
})

it('a refused tunnel blocks only the network that needs it', async () => {
  ovn('sb', 'chassis-add', 'other', 'geneve', '10.77.0.2')
  const remote = [
    red.port(13, { node: 'h2', tunnelAddress: '10.77.0.2' }),
    blue.port(13, { node: 'h3', tunnelAddress: '10.77.0.3' }),
  ]

  await world.want(() => [...document([HTTP]), ...remote])
  await expect.poll(answers).toEqual(['red-11', 'blue-11'])
  expect([red, blue].map(reportOn)).toMatchObject([{ phase: 'Failed' }, { phase: 'Ready' }])
  expect(h1.vswitch.vsctl('list', 'Interface')).toContain('remote_ip="10.77.0.3"')

  ovn('sb', 'chassis-del', 'other')
  await expect.poll(() => reportOn(red)).toMatchObject({ phase: 'Ready' })
})

it('a node takes over the address of one that a forgotten network still uses', async () => {
  const heir = { node: 'h4', tunnelAddress: '10.77.0.3' }
  await world.want(() => [green.network(h1), green.port(13, heir)])

  expect(reportOn(green)).toMatchObject({ phase: 'Ready' })
  expect(ovn('sb', 'show')).toContain('h4')
})
