/**
 * Live migration of a guest with 1 GiB of data in memory: by the agents, directly and relayed, and
 * by `virsh migrate --tls --parallel`. virsh has its own guest and nodes, and the three take turns.
 */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { globSync, mkdtempSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import {
  createTwoNodes,
  type MigrationTestNode,
  openTlsDirectory,
  type TwoNodes,
} from '@keelson/agent/vms/testing'
import type { DesiredItem } from '@keelson/shared/model'
import { decodeItem, type ItemStatus } from '@keelson/shared/node-items'
import { createMigrationCredentials, MIGRATION_SERVER_NAME } from '@keelson/shared/pki'
import { until } from '../programs/index.ts'
import { installTools } from '../suites/packages.ts'
import type { Note } from './figures.ts'
import { nextNumber, SPEC } from './machines.ts'
import { median, timed } from './measure.ts'

const ROUNDS = Number(process.env.BENCH_ROUNDS ?? 7)
const MEMORY_BYTES = 1408 * 2 ** 20
/** QEMU skips pages of zeros, but does not notice repeated ones. */
const FILL_MEMORY = `#!/bin/sh
set -e
mkdir /fill; mount -t tmpfs -o size=1100m tmpfs /fill
head -c 16777216 /dev/urandom >/fill/0
for i in $(seq 63); do cp /fill/0 /fill/$i; done
echo filled | dd of=$(disk data) bs=4096 seek=1 conv=fsync
`

const FILL_TIMEOUT_MS = 900_000
const TICKS_PER_SECOND = 100
/** Lets the work that follows a migration finish before the next is measured. */
const SETTLE_MS = 2_000

/** Two nodes and their guest. */
interface Pair extends TwoNodes, AsyncDisposable {
  readonly uid: string
}

interface Sample {
  readonly totalMs: number
  readonly downtimeMs: number
  /** Of QEMU, libvirtd, virsh and the agents, on both nodes. */
  readonly cpuSeconds: number
  /** The share of the agents and the tools that they run. */
  readonly agentPercent: number
}

/** Measures live migration. */
export async function benchMigration(note: Note): Promise<void> {
  installTools(['agent/src/vms', 'test/bench/machines'])
  await using own = await startPair()
  await using peer = await startPair()
  for (const host of peer.hosts) await host.killAgent()
  const [direct, virsh, relayed]: [Sample[], Sample[], Sample[]] = [[], [], []]
  const turns = [
    async () => direct.push(await migrateWithAgents(own, false)),
    async () => virsh.push(await migrateWithVirsh(peer)),
  ]

  for (let round = 0; round < ROUNDS; round++) {
    for (const turn of round % 2 === 0 ? turns : turns.toReversed()) await turn()
    relayed.push(await migrateWithAgents(own, true))
  }

  const rows = [
    ['total time', 'totalMs', 'ms', 1.05],
    ['CPU time per GiB', 'cpuSeconds', 's', 1.05],
    ['downtime', 'downtimeMs', 'ms', 1.2],
    ["agents' share of the CPU time", 'agentPercent', '%', 2],
  ] as const

  for (const [name, field, unit, goal] of rows) {
    const of = (samples: readonly Sample[]): number => median(samples.map((one) => one[field]))
    const common = { unit, better: 'lower', ...(unit !== '%' && { peer: of(virsh) }) } as const
    note({ ...common, name: `migration: ${name}`, value: of(direct), goal })
    note({ ...common, name: `relayed migration: ${name}`, value: of(relayed) })
  }
}

function vmItem(uid: string, change: object = {}): DesiredItem {
  const files = { 'user-data': FILL_MEMORY }
  const seed = { ...SPEC.disks[0], name: 'cloud-init', volume: `cloud-init.${uid}`, files }
  const spec = { ...SPEC, memoryBytes: MEMORY_BYTES, disks: [...SPEC.disks, seed], ...change }
  return { kind: 'machine', uid, intent: 'Present', spec }
}

async function startPair(): Promise<Pair> {
  const uid = crypto.randomUUID()
  const directory = mkdtempSync(join(tmpdir(), 'keelson-bench-'))
  const two = await createTwoNodes(directory, uid)
  try {
    two.hosts[0].want(vmItem(uid))
    two.hosts[1].want()
    const data = join(directory, 'data')
    await until(
      'the guest fills its memory',
      () => readFileSync(data).includes('filled') || undefined,
      FILL_TIMEOUT_MS,
    )

    return { ...two, uid, [Symbol.asyncDispose]: two.stop }
  } catch (error) {
    await two.stop()
    throw error
  }
}

function sourceAndTarget({
  hosts: [n1, n2],
}: Pair): readonly [MigrationTestNode, MigrationTestNode] {
  return n1.state().startsWith('running') ? [n1, n2] : [n2, n1]
}

function statusOf(host: MigrationTestNode): ItemStatus<'machine'> {
  return decodeItem('machine', 'status', host.told()?.status ?? {})
}

async function migrateWithAgents(pair: Pair, isRelayed: boolean): Promise<Sample> {
  const { uid } = pair
  const [from, to] = sourceAndTarget(pair)
  const firewall = ['dport', '49152-49215', 'prohibit']
  if (isRelayed) from.libvirt.run('ip', 'rule', 'add', ...firewall)

  const sample = await measure(pair, async () => {
    const move = { role: 'Arrives', peer: from.place, address: to.place.address }
    to.want(vmItem(uid, { isRunning: false, move }))

    // As with a coordinator, the source starts when the target knows of the VM.
    await until('the target expects the guest', () => to.told())
    from.want(vmItem(uid, { move: { role: 'Leaves', peer: to.place, id: crypto.randomUUID() } }))
    await until('the guest arrives', () => statusOf(from).movedTo)
  })

  const { relayReason } = statusOf(from)
  assert.equal(relayReason !== undefined, isRelayed, relayReason)
  if (isRelayed) from.libvirt.run('ip', 'rule', 'delete', ...firewall)

  from.want({ kind: 'machine', uid, intent: 'Absent', spec: {} })
  await until('the source forgets the VM', () => from.told()?.phase === 'Absent' || undefined)
  to.want(vmItem(uid))
  return sample
}

/** With the agents' kind of certificates and DH parameters, and QEMU's default of two channels. */
async function migrateWithVirsh(pair: Pair): Promise<Sample> {
  const [from, to] = sourceAndTarget(pair)
  const credentials = await createMigrationCredentials()
  for (const [{ libvirt }, role] of [
    [from, 'client'],
    [to, 'server'],
  ] as const) {
    await openTlsDirectory(`/proc/${libvirt.pid}/root`).lease().install(role, credentials[role])
  }

  const args = [
    [
      '-q',
      '-c',
      from.libvirt.uri,
      'migrate',
      pair.uid,
      to.libvirt.uri,
      `tcp://${to.place.address}`,
    ],
    ['--live', '--persistent', '--undefinesource'],
    ['--parallel', '--tls', '--tls-destination', MIGRATION_SERVER_NAME],
  ]

  return measure(pair, () => promisify(execFile)('virsh', args.flat()))
}

async function measure(pair: Pair, migrate: () => Promise<unknown>): Promise<Sample> {
  const agentTicks = (): number => treeTicks(pair.hosts.flatMap((host) => host.agentPid() ?? []))
  const otherTicks = (): number =>
    treeTicks(pair.hosts.map(({ libvirt }) => libvirt.pid)) + readTicks(process.pid).reaped

  await delay(SETTLE_MS)
  pair.longestGapMs()

  const before = { agents: agentTicks(), others: otherTicks() }
  const totalMs = await timed(migrate)
  const agents = agentTicks() - before.agents
  const all = agents + otherTicks() - before.others
  await nextNumber(pair)()
  await delay(SETTLE_MS)
  return {
    totalMs,
    downtimeMs: pair.longestGapMs(),
    cpuSeconds: all / TICKS_PER_SECOND,
    agentPercent: (100 * agents) / all,
  }
}

/** CPU time of processes and their descendants, including those that have exited. */
function treeTicks(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => {
    const { own, reaped } = readTicks(pid)
    const children = globSync(`/proc/${pid}/task/*/children`).map(readProc).join(' ').match(/\d+/g)
    return sum + own + reaped + treeTicks(children?.map(Number) ?? [])
  }, 0)
}

function readTicks(pid: number): { own: number; reaped: number } {
  const fields = readProc(`/proc/${pid}/stat`)
    .replace(/^.*\) /, '')
    .split(' ')
    .map(Number)

  const [utime = 0, stime = 0, cutime = 0, cstime = 0] = fields.slice(11)
  return { own: utime + stime, reaped: cutime + cstime }
}

/** Empty if the process or thread has just exited. */
function readProc(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
