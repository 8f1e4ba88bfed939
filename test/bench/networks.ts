/**
 * Benchmarks tenant networks: throughput compared with plain bridges in the same Open vSwitch, and
 * adding a port to a network of 1,000 nodes. Nodes are namespaces with the userspace datapath; most
 * exist only in the desired state.
 */
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import {
  createTenant,
  createTestNodes,
  type Guest,
  type TestNode,
} from '@keelson/agent/networks/ovn/testing'
import { until } from '../programs/index.ts'
import { installTools } from '../suites/packages.ts'
import type { Note } from './figures.ts'
import { median } from './measure.ts'

const RUN_SECONDS = Math.ceil(Number(process.env.BENCH_MS ?? 3_000) / 1_000)
const THROUGHPUT_ROUNDS = 5
const ROUNDS = 5
const OTHERS = Number(process.env.BENCH_HOSTS ?? 1_000)

/** Measures networks. */
export async function benchNetworks(note: Note): Promise<void> {
  installTools(['agent/src/networks/ovn', 'test/bench/networks'])
  await benchThroughput(note)
  await benchManyHosts(note)
}

/** Speeds in Gbit/s. */
interface Found {
  readonly own: number[]
  readonly plain: number[]
}

async function benchThroughput(note: Note): Promise<void> {
  const found: readonly Found[] = WAYS.map(() => ({ own: [], plain: [] }))
  // Open vSwitch serves ports in the order in which they came, which tells in the speed.
  for (const isFirst of [true, false]) await measureThroughput(found, isFirst)

  for (const [index, { what }] of WAYS.entries()) {
    const { own, plain } = found[index]!
    // The machine gets faster and slower meanwhile: what counts is each speed beside the next one.
    const ratio = median(own.map((speed, round) => speed / plain[round]!))
    const value = median(own)
    note({
      name: `networks: TCP ${what}`,
      value,
      unit: 'Gbit/s',
      peer: value / ratio,
      better: 'higher',
      goal: 0.95,
    })
  }
}

/** The machine that is spoken to is the one with this index. */
const WAYS = [
  { what: 'between machines of one host', to: 1 },
  { what: 'between hosts, in a tunnel', to: 2 },
] as const

async function measureThroughput(found: readonly Found[], isFirst: boolean): Promise<void> {
  const world = await createTestNodes(2)
  try {
    const [near, far] = world.hosts as [TestNode, TestNode]
    const red = createTenant('red', 11)
    const homes = [near, near, far]
    const ports = homes.map((host, index) => red.port(11 + index, host))
    await world.want((host) => [red.network(host), ...ports])
    for (const host of world.hosts) makePlainBridge(host, host === near ? far : near)
    const plugOwn = () => Promise.all(homes.map((host, index) => red.plug(11 + index, host)))
    const early = isFirst ? await plugOwn() : undefined
    const plain = await Promise.all(homes.map((host, index) => plugPlain(host, 11 + index)))
    const own = early ?? (await plugOwn())
    for (const [index, { to }] of WAYS.entries()) {
      for (let round = 0; round < THROUGHPUT_ROUNDS; round++) {
        const last = 11 + to
        found[index]!.own.push(await gigabits(own[0]!, own[to]!, `10.1.0.${last}`))
        found[index]!.plain.push(await gigabits(plain[0]!, plain[to]!, `10.9.0.${last}`))
      }
    }
  } finally {
    await world.stop()
  }
}

/** A bridge without rules, and a tunnel of its own to the other host. */
function makePlainBridge({ vswitch }: TestNode, { tunnelAddress }: TestNode): void {
  vswitch.vsctl(
    'add-br',
    'br-plain',
    '--',
    'set',
    'Bridge',
    'br-plain',
    'datapath_type=netdev',
    '--',
    'add-port',
    'br-plain',
    'plain0',
    '--',
    'set',
    'Interface',
    'plain0',
    'type=geneve',
    `options:remote_ip=${tunnelAddress}`,
    'options:key=9',
    'options:dst_port=6099',
  )
}

function plugPlain(host: TestNode, number: number): Promise<Guest> {
  return host.plug({
    name: `plain-${number}`,
    bridge: 'br-plain',
    macAddress: `02:00:00:00:99:${number}`,
    addresses: [`10.9.0.${number}/24`],
  })
}

async function gigabits(from: Guest, to: Guest, address: string): Promise<number> {
  const server = to.run('iperf3', '--server', '--one-off')

  // It may not listen yet; iperf3 says so in its answer.
  const call = async () => {
    const told = await from.run('iperf3', '-J', '-t', String(RUN_SECONDS), '-c', address)
    return JSON.parse(told).end.sum_received?.bits_per_second as number | undefined
  }

  const bits = await until(`an answer of ${address}`, call)
  await server
  return bits / 1e9
}

async function benchManyHosts(note: Note): Promise<void> {
  const world = await createTestNodes(1)
  try {
    const [host] = world.hosts as [TestNode]
    const tenant = createTenant('large', 12)
    const others = Array.from({ length: OTHERS + ROUNDS }, (_, index) => portElsewhere(index))
    const items = [tenant.network(host), tenant.port(11, host)]
    host.want([...items, ...others.slice(0, OTHERS)])
    await host.settled()

    const delays: number[] = []
    for (let round = 1; round <= ROUNDS; round++) {
      const began = performance.now()
      const before = (await countsOf(host)).written
      host.want([...items, ...others.slice(0, OTHERS + round)])
      await until('rules for one more port', async () => {
        const { carriedOut, written } = await countsOf(host)
        return written > before && carriedOut >= written ? true : undefined
      })
      delays.push(performance.now() - began)
    }

    const name = `networks: ${OTHERS} hosts in one`
    const less = { better: 'lower' } as const
    note({
      name: `${name}, one more port works`,
      value: median(delays),
      unit: 'ms',
      goal: 2_000,
      ...less,
    })

    const bytes = [...host.daemons().values()].map(residentBytes)
    const value = bytes.reduce((sum, one) => sum + one, 0) / 2 ** 20
    note({ name: `${name}, daemons of a host`, value, unit: 'MiB', goal: 300, ...less })
  } finally {
    await world.stop()
  }

  function portElsewhere(index: number) {
    const [high, low] = [Math.floor(index / 250) + 1, (index % 250) + 1]
    const digits = [high, low].map((part) => part.toString(16).padStart(2, '0')).join(':')
    const elsewhere = { node: `other-${index}`, tunnelAddress: `10.78.${high}.${low}` }
    return createTenant('large', 12).port(100 + index, elsewhere as TestNode, {
      macAddress: `02:00:00:01:${digits}`,
      addresses: [`10.1.${high}.${low}`],
    })
  }
}

/** What OVN was told, and what of it Open vSwitch has. */
async function countsOf({ runDirectory }: TestNode) {
  const db = `--db=unix:${runDirectory}/nb.sock`
  const columns = ['get', 'NB_Global', '.', 'nb_cfg', 'hv_cfg']
  const { stdout } = await promisify(execFile)('ovn-nbctl', [db, ...columns])
  const [written = 0, carriedOut = 0] = stdout.split('\n').map(Number)
  return { written, carriedOut }
}

function residentBytes(pid: string): number {
  const [, kibibytes = '0'] =
    /^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? []

  return Number(kibibytes) * 1024
}
