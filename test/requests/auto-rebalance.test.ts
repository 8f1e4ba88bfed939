/** Automatic rebalancing under simulated load. Its controller runs on a faster clock. */
import type { VirtualMachine } from '@keelson/shared/model'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { createAutoRebalanceController } from '../../coordinator/src/controllers/auto-rebalance.ts'
import type { NodePresence } from '../../coordinator/src/kinds/index.ts'
import { createSeededRandom } from '../../coordinator/src/placement/seeded-random.ts'
import { checkGuarantees } from '../../coordinator/src/placement-worker/guarantees.ts'
import { startCluster, type TestCluster } from './cluster.ts'
import { vm } from './examples.ts'

const HOUR = 60
const DAY = 24 * HOUR
const VCPUS = 20
const HOMES: ReadonlyMap<string, string> = new Map(
  Array.from({ length: 16 }, (_, index) => [`vm-${index}`, `n${index % 4}`]),
)

interface SeenMove {
  readonly minute: number
  readonly name: string
  readonly from: string
  readonly to: string
}

/** The CPUs that a VM uses in the current minute. */
type Load = (name: string) => number

let cluster: TestCluster
let minute: number

const vms = (): VirtualMachine[] => [...cluster.state.virtualMachines.values()]
const set = (values: object): Promise<object> => cluster.call('UpdateSettings', { values })
const events = (reason: string): string[] =>
  [...cluster.state.events.values()].flatMap((one) => (one.reason === reason ? one.message : []))

const busyOn =
  (...nodes: string[]): Load =>
  (name) =>
    nodes.includes(HOMES.get(name)!) ? 14 : 2

function expectGuarantees(): void {
  const checks = checkGuarantees(cluster.state, { guarantees: [], tenant: '' })
  expect(new Set(checks.map(({ holds }) => holds))).toEqual(new Set([true]))
  const pair = vms().filter(({ spec }) => spec.rules.groups.length > 0)
  expect(new Set(pair.map(({ status }) => status.node)).size).toBe(2)

  for (const { status } of vms()) {
    expect(status).toMatchObject({ phase: 'Running', standbyNode: expect.stringMatching(/^n/) })
  }
}

/** Runs a new controller, as a new leader would, and lets the nodes complete each migration. */
async function simulate(minutes: number, load: Load): Promise<readonly SeenMove[]> {
  const { admission, pipeline } = cluster.term()
  const now = (): number => Date.UTC(2100, 0) + minute * 60_000
  const pass = createAutoRebalanceController({
    pipeline,
    clock: { now },
    admission: {
      plain(type, actor, fields) {
        const command = admission.plain(type, actor, fields)
        return { ...command, stamp: { ...command.stamp, now: now() } }
      },
    },
    presence(node) {
      const machines = vms()
        .filter(({ status }) => status.node === node)
        .map(({ meta }) => ({ uid: meta.uid, rates: { cpus: load(meta.name) } }))

      return { connected: true, readings: { machines: { machines } } } as unknown as NodePresence
    },
  })

  const { signal } = new AbortController()
  const moves: SeenMove[] = []
  for (const end = minute + minutes; minute < end; minute++) {
    await pass(signal)

    for (const { meta, status } of vms().filter((one) => one.status.targetNode !== '')) {
      moves.push({ minute, name: meta.name, from: status.node, to: status.targetNode })
      await cluster.wait(3)
      expect(cluster.state.virtualMachines.get(meta.name)?.status.node).toBe(status.targetNode)
      expectGuarantees()
    }
  }

  return moves
}

/** Four nodes of 64 CPUs with four VMs each, under an N+1 guarantee. */
beforeEach(async () => {
  cluster = await startCluster({ checked: false })
  minute = 0

  const guarantees = [{ mode: 'GUARANTEE_MODE_ENFORCE' }]
  await cluster.call('SetPolicy', { policy: { scope: 'POLICY_SCOPE_CLUSTER', guarantees } })

  const compute = { vcpus: VCPUS, memoryBytes: 8 * 2 ** 30 }
  for (const [index, name] of [...HOMES.keys()].entries()) {
    const nodes = [0, 1, 2].map((offset) => `n${(index + offset) % 4}`)
    const disks = [
      { name: 'root', newVolume: { spec: { sizeBytes: 2 ** 20, replicas: 3, nodes } } },
    ]

    const groups = index < 2 ? [{ name: 'pair', relation: 'RULE_RELATION_APART' }] : []
    await cluster.submit('CreateVirtualMachine', vm(name, { compute, disks, rules: { groups } }))
    await cluster.submit('MoveVirtualMachine', { name, toNode: HOMES.get(name) })
  }

  await cluster.wait(5)
  expect(new Map(vms().map(({ meta, status }) => [meta.name, status.node]))).toEqual(HOMES)
})

afterEach(async () => {
  await cluster[Symbol.asyncDispose]()
  expect(cluster.problems).toEqual([])
})

it('automatic rebalancing is off by default, only proposes a move in "suggest" mode, and makes one move in "apply" mode', async () => {
  expect(await simulate(HOUR, busyOn('n0'))).toEqual([])
  await set({ 'rebalance.mode': 'suggest' })
  expect(await simulate(HOUR, busyOn('n0'))).toEqual([])
  expect(events('RebalanceSuggested')).toEqual([expect.stringContaining('keelson vm migrate vm-')])
  await set({ 'rebalance.mode': 'apply' })

  const bursts: Load = (name) => (minute % HOUR < 20 ? busyOn('n0')(name) * 1.4 : 2)
  expect(await simulate(3 * HOUR, bursts)).toEqual([])
  expect(await simulate(2 * DAY, busyOn('n0'))).toMatchObject([{ from: 'n0' }])
  expect(events('RebalanceMove')).toEqual([
    expect.stringMatching(/^VMs used \d+% of the CPU of n0 over 30m; migrating vm.* \(14.0 CPUs\)/),
  ])
})

it('automatic rebalancing waits for its time window, its move budget and an offline node, and reports why it waits', async () => {
  const load = busyOn('n0', 'n1')
  await expect(set({ 'rebalance.window': '22:00-25:00' })).rejects.toThrow('time range')
  await set({
    'rebalance.mode': 'apply',
    'rebalance.window': '2:00-0:10',
    'rebalance.moves-per-day': '1',
  })
  expect(await simulate(2 * HOUR, load)).toEqual([])
  expect(await simulate(HOUR, load)).toHaveLength(1)
  await cluster.failOver()
  expect(await simulate(HOUR, load)).toEqual([])
  minute += DAY
  cluster.agents[3]!.disconnect()
  await cluster.wait(20)
  expect(await simulate(HOUR, load)).toEqual([])
  expect(events('RebalanceBlocked').join()).toMatch(/outside .* is spent.* n3 is offline/)
})

it('moves no VM back and forth, and breaks no guarantee, in a week of noisy load', async () => {
  const random = createSeededRandom(Number(process.env.SEED ?? 1))
  // The VMs of each node peak together, at another time of day than those of the other nodes.
  const peaks = new Map(
    [...HOMES].map(([name, node]) => [name, Number(node.slice(1)) / 4 + random.next() / 12]),
  )

  const levels = new Map<string, number>()

  const load: Load = (name) => {
    if (!levels.has(name) || random.next() < 1 / (6 * HOUR)) levels.set(name, 5 + 9 * random.next())

    const cycle = 6 * Math.cos(2 * Math.PI * (minute / DAY - peaks.get(name)!))
    const noise = random.next() < 0.02 ? VCPUS : 6 * (random.next() - 0.5)
    return Math.max(0, Math.min(VCPUS, levels.get(name)! + cycle + noise))
  }

  await set({ 'rebalance.mode': 'apply' })

  const moves = [...(await simulate(3 * DAY, load))]
  await cluster.failOver()
  moves.push(...(await simulate(4 * DAY, load)))

  expect(moves.length).toBeGreaterThan(6)

  for (const [index, move] of moves.entries()) {
    const earlier = moves.slice(0, index)
    const lastDay = earlier.filter((one) => one.minute > move.minute - DAY)
    expect(lastDay.length).toBeLessThan(6)
    expect(lastDay.map(({ name }) => name)).not.toContain(move.name)
    expect(earlier.filter(({ from, name }) => name === move.name && from === move.to)).toEqual([])
  }
})
