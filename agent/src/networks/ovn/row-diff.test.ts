import { execFileSync, spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { toolPath } from '@keelson/shared/exec'
import type { DesiredItem } from '@keelson/shared/model'
import { seededRng, systemClock } from '@keelson/shared/runtime'
import * as fc from 'fast-check'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import {
  decodeSet,
  decodeStringMap,
  type OvsDatabase,
  openOvsDatabase,
  UID_KEY,
} from '../ovsdb/index.ts'
import { readDesiredNetworking } from './desired-state.ts'
import { NORTHBOUND, NORTHBOUND_COLUMNS } from './northbound/northbound.ts'
import { createTenant, gatewayVia, groupItem, routerItem } from './testing/index.ts'
import { writeNorthbound } from './write.ts'

const h1 = { node: 'h1', tunnelAddress: '10.77.0.1' }
const h2 = { node: 'h2', tunnelAddress: '10.77.0.2' }
const tenants = [createTenant('red', 51, 1), createTenant('blue', 52, 2)]

const node = fc.constantFrom(h1, h2)
const some = <T>(...values: readonly T[]) => fc.subarray([...values])
const rule = fc.record({
  direction: fc.constantFrom('Ingress' as const, 'Egress' as const),
  protocol: fc.constantFrom('Any' as const, 'Tcp' as const),
  fromPort: fc.constant(0),
  toPort: fc.constantFrom(0, 80),
  peers: some('10.1.0.0/24', '10.2.0.7', 'fd00:1::7'),
})

const special = fc.record({
  isolatePorts: fc.boolean(),
  allowSpoofing: fc.boolean(),
  physical: fc.constantFrom(undefined, { bridge: 'br-lan', vlanId: 7 }),
})

/** Documents of a host with up to two networks, and everything that can be in them. */
const document: fc.Arbitrary<readonly DesiredItem[]> = fc
  .record({
    networks: some(...tenants),
    special,
    ports: fc.dictionary(fc.constantFrom('11', '12', '13'), node),
    exit: fc.option(node),
    hasRouter: fc.boolean(),
    rules: fc.array(fc.array(rule)),
  })
  .map(({ exit, hasRouter, networks, ports, rules, special }) => {
    const plugged = networks.flatMap(({ port }) =>
      Object.entries(ports).map(([number, where]) => port(Number(number), where)),
    )

    return [
      ...networks.map(({ network }) => network(h1, JSON.parse(JSON.stringify(special)))),
      ...plugged,
      ...(hasRouter ? [routerItem(71, networks, h1, exit ? gatewayVia(exit, 81) : undefined)] : []),
      ...rules.map((own, index) => groupItem(index, plugged.slice(index), own)),
    ]
  })

/** Documents that differ only in their router's gateway. */
const documentWithGateway: typeof document = fc
  .record({
    prefix: fc.constantFrom('192.0.2', '198.51.100'),
    hasIpv6: fc.boolean(),
    vlanId: fc.constantFrom(0, 7),
    snat: fc.boolean(),
    floatingHosts: some(11, 12),
  })
  .map(({ floatingHosts, hasIpv6, prefix, snat, vlanId }) => [
    ...tenants.map(({ network }) => network(h1)),
    routerItem(71, tenants, h1, {
      ...gatewayVia(h1, 81),
      physical: { bridge: 'br-ext', vlanId },
      addresses: [`${prefix}.10/24`, ...(hasIpv6 ? ['2001:db8::10/64'] : [])],
      nextHops: [`${prefix}.1`, ...(hasIpv6 ? ['2001:db8::1'] : [])],
      snat,
      floating: floatingHosts.map((host) => ({
        outside: `${prefix}.${host}`,
        inside: `10.2.0.${host}`,
      })),
    }),
  ])

const directory = mkdtempSync(join(tmpdir(), 'keelson-rows-'))
const [file, path] = [join(directory, 'nb.db'), join(directory, 'nb.sock')]
const env = { ...process.env, PATH: toolPath(), OVS_RUNDIR: directory }
let server: ReturnType<typeof spawn>
let database: OvsDatabase
beforeAll(() => {
  execFileSync('ovsdb-tool', ['create', file, '/usr/share/ovn/ovn-nb.ovsschema'], { env })
  server = spawn('ovsdb-server', [file, `--remote=punix:${path}`], { env, stdio: 'ignore' })
  database = openOvsDatabase({
    path,
    name: NORTHBOUND,
    columns: NORTHBOUND_COLUMNS,
    clock: systemClock,
    rng: seededRng(1),
    onChange: () => undefined,
  })
})
afterAll(async () => {
  await database.stop()
  server.kill('SIGKILL')
  rmSync(directory, { recursive: true })
})

const write = (items: readonly DesiredItem[]) =>
  writeNorthbound(database, readDesiredNetworking(items, 'h1'), 'h1')

/** Writes what differs, and nothing else: a second look finds no difference. */
async function bring(items: readonly DesiredItem[]): Promise<void> {
  const absent = tenants
    .filter(({ uid }) => !items.some((item) => item.uid === uid))
    .map(({ uid }): DesiredItem => ({ kind: 'network', uid, intent: 'Absent', spec: {} }))

  expect((await write([...items, ...absent])).refused).toEqual(new Map())
  expect(await write([...items, ...absent])).toEqual({ changes: 0, refused: new Map() })
}

/** What is in the database, with marks in place of the numbers that rows have by chance. */
function content(): readonly string[] {
  const tables = [...database.tables()!]
  const marks = new Map(
    tables.flatMap(([, rows]) =>
      [...rows].map(([uuid, row]) => [uuid, decodeStringMap(row.external_ids).get(UID_KEY)]),
    ),
  )

  const textOf = (value: unknown) => {
    const members = [...decodeSet(value), ...decodeStringMap(value)]
    return members.map((member) => marks.get(String(member)) ?? String(member)).toSorted()
  }

  return tables
    .flatMap(([table, rows]) =>
      [...rows.values()].map((row) => JSON.stringify([table, Object.values(row).map(textOf)])),
    )
    .toSorted()
}

/** Checks that changing to a desired state gives the same rows as applying it from scratch. */
async function expectSameRowsAfterAnyChange(documents: typeof document): Promise<void> {
  await expect.poll(() => database.tables()).toBeDefined()
  await fc.assert(
    fc.asyncProperty(documents, documents, async (before, after) => {
      await bring(before)
      await bring(after)

      const changed = content()
      await bring([])
      await bring(after)
      expect(content()).toEqual(changed)
    }),
    { seed: 1, numRuns: 20 },
  )
}

it('a desired state results in the same OVN database rows, whichever desired state was applied before', () =>
  expectSameRowsAfterAnyChange(document))

it('a gateway results in the same OVN database rows, whichever uplink and addresses it had before', () =>
  expectSameRowsAfterAnyChange(documentWithGateway))

it("replaces all of a router's external addresses when it moves to another uplink", async () => {
  const withAddress = (address: string) => [
    ...tenants.map(({ network }) => network(h1)),
    routerItem(71, tenants, h1, { ...gatewayVia(h1, 81), addresses: [address] }),
  ]

  await expect.poll(() => database.tables()).toBeDefined()
  await bring(withAddress('198.51.100.10/24'))
  await bring(withAddress('192.0.2.10/24'))

  expect(content().join()).toContain('192.0.2.10/24')
  expect(content().join()).not.toContain('198.51.100.10')
})

describe('a network that the node has and the desired state does not name', () => {
  const [red, blue] = [tenants[0]!, tenants[1]!]
  const port = red.port(11, h1)
  const moved = red.port(11, h1, { network: blue.uid })
  const nbctl = (...args: string[]) =>
    execFileSync('ovn-nbctl', [`--db=unix:${path}`, ...args], { env, encoding: 'utf8' })

  beforeEach(async () => {
    await expect.poll(() => database.tables()).toBeDefined()
    await bring([])
    await bring([red.network(h1), port, groupItem(1, [port], [])])
  })

  it('keeps the firewall of its ports', async () => {
    const before = content()
    await write([blue.network(h1)])

    expect(before.join()).toContain('drop')
    expect(content()).toEqual(expect.arrayContaining([...before]))
  })

  it('loses a port that moves to another network, which can then delete it', async () => {
    await write([blue.network(h1), moved])
    expect(nbctl('lsp-list', red.uid)).not.toContain(port.uid)
    expect(nbctl('lsp-list', blue.uid)).toContain(port.uid)

    expect((await write([blue.network(h1)])).refused).toEqual(new Map())
    expect(nbctl('list', 'Logical_Switch_Port')).not.toContain(port.uid)
  })

  it('loses a deleted port that an earlier release left in two switches', async () => {
    await write([blue.network(h1), moved])
    const uuid = nbctl('get', 'Logical_Switch_Port', port.uid, '_uuid').trim()
    nbctl('add', 'Logical_Switch', switchUuid(red.uid), 'ports', uuid)
    await expect
      .poll(() =>
        content().filter((row) => /^."Logical_Switch",/.test(row) && row.includes(port.uid)),
      )
      .toHaveLength(2)

    expect((await write([blue.network(h1)])).refused).toEqual(new Map())
    expect(nbctl('list', 'Logical_Switch_Port')).not.toContain(port.uid)
  })

  const switchUuid = (name: string) =>
    nbctl('--bare', '--columns=_uuid', 'find', 'Logical_Switch', `name="${name}"`).trim()
})
