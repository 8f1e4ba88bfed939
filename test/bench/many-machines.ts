/**
 * Hosts with many machines: a drain beside what its dry run has said, and the agent at rest beside
 * itself without any. The guests have no disk, so that they sit in their firmware.
 */
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { startGuestCluster } from '../machines/host.ts'
import { startGuestHosts } from '../machines/hosts.ts'
import { type Ask, askerOf } from '../machines/life.ts'
import { type Program, temporaryDirectory, until } from '../programs/index.ts'
import { installTools } from '../suites/packages.ts'
import type { Note } from './figures.ts'

const DRAINED = 20
const AT_REST = 100
const REST_MS = Number(process.env.BENCH_REST_MS ?? 60_000)
const SMALL = '--cpu 1 --memory 32MiB'
const LESS = { better: 'lower' } as const

/** Measures both. */
export async function benchManyMachines(note: Note): Promise<void> {
  installTools(['agent/src/vms', 'test/bench/machines'])
  await benchDrain(note)
  await benchRest(note)
}

async function benchDrain(note: Note): Promise<void> {
  await using cluster = await startGuestHosts(2)
  const { ask } = cluster
  await ask('node cordon n2')
  await ask(`vm create web ${SMALL} --count ${DRAINED}`)
  await untilRunning(ask, DRAINED)
  await ask('node uncordon n2')

  // The first has no moves to go by.
  for (const [node, which] of [
    ['n1', 'first'],
    ['n2', 'second'],
  ]) {
    const { durationMs, planId, steps } = await ask(`node drain ${node} --dry-run`)
    const began = performance.now()
    await ask(`node drain ${node} --plan ${planId} --timeout 20m`)

    const [value, peer] = [performance.now() - began, Number(durationMs)]
    await ask(`node resume ${node}`)

    const name = `machines: ${which} drain of ${DRAINED}`
    note({ name: `${name}, beside its dry run`, value, peer, unit: 'ms', goal: 2, ...LESS })
    note({
      name: `${name}, its dry run beside it`,
      value: peer,
      peer: value,
      unit: 'ms',
      goal: 2,
      ...LESS,
    })

    const { operations } = await ask('operation list --all')
    const begun = (operations as { kind: string; subject: string; meta: { createdAt: string } }[])
      .filter(({ kind }) => kind === 'OPERATION_KIND_VIRTUAL_MACHINE_MOVE')
      .map(({ meta, subject }) => [subject, Date.parse(meta.createdAt)] as const)
      .toSorted(([, a], [, b]) => a - b)
      .slice(-DRAINED)

    const begins = new Map(begun)
    const times = (steps as { subject: string }[]).map(({ subject }) => begins.get(subject) ?? NaN)
    const inOrder = times.filter((time, index) => time >= (times[index - 1] ?? 0)).length
    note({
      name: `${name}, out of order`,
      value: DRAINED - inOrder,
      unit: '',
      goal: 0,
      ...LESS,
    })
  }
}

async function benchRest(note: Note): Promise<void> {
  await using temporary = await temporaryDirectory()
  await using cluster = await startGuestCluster(['--sysroot', withMoreMemory(temporary.path)])
  const ask = askerOf(cluster.keelson)
  const policy = join(temporary.path, 'policy')
  writeFileSync(policy, 'cpuOvercommitPercent: 100000\n')
  await ask(`placement policy set --file ${policy}`)

  const without = await atRest(cluster.agent)
  const began = performance.now()
  await ask(`vm create web ${SMALL} --count ${AT_REST}`)
  await untilRunning(ask, AT_REST)

  const value = performance.now() - began
  note({ name: `machines: ${AT_REST} started at once`, value, unit: 'ms', ...LESS })

  const { percent, residentMib } = await atRest(cluster.agent)
  const name = `machines: agent at rest with ${AT_REST}`
  note({ name: `${name}, CPU`, value: percent, unit: '%', goal: 0.5, ...LESS })
  note({
    name: `${name}, CPU beside none`,
    value: percent,
    peer: without.percent,
    unit: '%',
    ...LESS,
  })
  note({
    name: `${name}, memory`,
    value: residentMib,
    peer: without.residentMib,
    unit: 'MiB',
    goal: 1.1,
    ...LESS,
  })
}

async function atRest(agent: Program) {
  await delay(REST_MS / 2)
  const before = await agent.cpuSeconds()
  await delay(REST_MS)
  const percent = (((await agent.cpuSeconds()) - before) * 100_000) / REST_MS
  return { percent, residentMib: (await agent.residentBytes()) / 2 ** 20 }
}

function untilRunning(ask: Ask, count: number): Promise<unknown> {
  const look = async () => {
    const { virtualMachines = [] } = await ask('vm list --where status.phase=Running')
    return virtualMachines.length === count || delay(1_000)
  }

  return until(`${count} machines`, look, 900_000)
}

/** This machine as a root that says it has 256 GiB: placement counts more than guests use. */
function withMoreMemory(directory: string): string {
  const root = join(directory, 'root')
  for (const from of ['/', '/proc']) {
    for (const name of readdirSync(from)) {
      const path = join(from, name)
      mkdirSync(dirname(join(root, path)), { recursive: true })
      if (path !== '/proc' && path !== '/proc/meminfo') symlinkSync(path, join(root, path))
    }
  }

  const memory = readFileSync('/proc/meminfo', 'utf8').replace(/\d+/, String(2 ** 28))
  writeFileSync(join(root, 'proc/meminfo'), memory)
  return root
}
