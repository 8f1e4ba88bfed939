/**
 * Two coordinators on an etcd with 10,000 hosts, ten times as many volumes and machines, and a
 * session from every host.
 */
import { fork } from 'node:child_process'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { createEtcdClient } from '@keelson/coordinator/store'
import { ClusterServiceService } from '@keelson/shared/api'
import {
  createAuthority,
  createUserToken,
  issueServerCertificate,
  type KeyPairPem,
  loadAuthority,
} from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { freePort } from '@keelson/shared/testing'
import { openEtcdStore } from '../../../coordinator/src/store/etcd.ts'
import { startEtcd } from '../../../coordinator/src/store/etcd-fixture.ts'
import {
  connect,
  type PlainClient,
  type Program,
  start,
  temporaryDirectory,
  until,
} from '../../programs/index.ts'
import type { Note } from '../figures.ts'
import { type PauseWatch, watchPauses } from '../pauses.ts'
import type { BareOrder } from './bare-server.ts'
import type { SessionsOrder, SessionsReport } from './sessions.ts'
import { largeCluster } from './state.ts'

const SIZES = (process.env.BENCH_HOSTS ?? '10000').split(',').map(Number)
/** Hosts that one process of clients has. */
const HOSTS_PER_PROCESS = 5_000
const WATCHED_MS = Number(process.env.BENCH_MS ?? 20_000)
/** Records written together. */
const BATCH = 100
const parts = { clock: systemClock, rng: systemRng }

const SOONER = { unit: 'ms', better: 'lower' } as const
const FEWER = { unit: '', better: 'lower' } as const

/** Measures clusters of each size. */
export async function benchHosts(note: Note): Promise<void> {
  for (const hosts of SIZES) {
    const size = `${hosts.toLocaleString('en-US')} hosts`
    await measure(hosts, (measured) => note({ ...measured, name: `${size}: ${measured.name}` }))
  }
}

async function measure(hosts: number, note: Note): Promise<void> {
  await using directory = await temporaryDirectory()
  await using etcd = await startEtcd('--quota-backend-bytes', String(6 * 2 ** 30))
  const clusterId = systemRng.uuid()
  const authority = await createAuthority({ ...parts, name: 'bench' })
  const { id, secretHash, text } = createUserToken(systemRng)
  const token = { id, secretSha256: secretHash }
  const readMs = await fill(etcd.endpoint, hosts, { clusterId, authority, token })
  note({ name: 'etcd alone, reading all records', value: readMs, ...SOONER })
  const pauses = watchPauses(directory.path)

  const ports = [await freePort(), await freePort()]
  const coordinators: Program[] = []
  const clients = ports.map((port) => connect(`127.0.0.1:${port}`, authority.certificatePem, text))
  const serve = (index: number) => {
    coordinators[index] = start(
      'keelson-coordinator',
      [
        ...['run', '--data', join(directory.path, String(index)), '--log-level', 'warn'],
        ...['--listen', `127.0.0.1:${ports[index]}`, '--store', `etcd://${etcd.endpoint}`],
      ],
      pauses.environment,
    )
  }
  // Made first: hosts that are not back soon after a start are offline.
  const sessions = await makeSessions(hosts, { clusterId, authority, ports })
  try {
    const began = performance.now()
    serve(0)
    await until('the first coordinator', () => statusOf(clients[0]!), 300_000)
    const coldMs = performance.now() - began - readMs
    note({ name: 'cold start, beyond the reading of etcd', value: coldMs, goal: 6_000, ...SOONER })
    note(await memoryOf(coordinators[0]!, 'memory before any is connected'))
    const dialled = Date.now()
    sessions.dial()
    note({ name: 'all dial at once', value: await sessions.connected(), goal: 60_000, ...SOONER })
    note({ name: 'attempts made twice', value: sessions.attempts() - hosts, goal: 0, ...FEWER })
    note({ name: 'longest pause of the hosts themselves', value: sessions.stillMs(), ...SOONER })
    for (const why of sessions.lastEnds()) process.stderr.write(`    one ended while ${why}\n`)
    await measureRest(coordinators[0]!, note)
    note(await pauses.longest('while they dial and rest', dialled))
    const portMs = await pauses.longestOfPortMs(dialled)
    if (portMs)
      note({ name: 'longest pause of its port meanwhile', value: portMs, goal: 100, ...SOONER })
    const collectionMs = await pauses.longestCollectionMs(dialled)
    note({ name: 'its bound: the longest collection of garbage', value: collectionMs, ...SOONER })
    serve(1)
    await until('a warm standby', () => isWarm(clients[0]!, ports[1]!), 300_000)
    await coordinators[0]!.stop('SIGKILL')
    await measureTakeover(clients[1]!, sessions, note)
    await coordinators[1]!.stop('SIGKILL')
    await measureBare(authority, ports[0]!, { pauses, sessions }, note)
  } finally {
    sessions.stop()
    for (const client of clients) client.close()
    await Promise.all(coordinators.map((coordinator) => coordinator.stop('SIGKILL')))
  }
}

function statusOf(client: PlainClient) {
  return client.call(ClusterServiceService.getClusterStatus, {}).then(
    (answer) => answer.status,
    () => undefined,
  )
}

/** Whether the coordinator at a port has all records at hand; undefined while it has not. */
async function isWarm(client: PlainClient, port: number): Promise<true | undefined> {
  // To answer, etcd counts all its keys.
  await delay(1_000)
  const { coordinators = [], revision } = (await statusOf(client)) ?? {}
  const standby = coordinators.find(({ address }) => address.endsWith(`:${port}`))
  return standby !== undefined && standby.revision === revision ? true : undefined
}

/** What sessions cost that have nothing to say but that they are there. */
async function measureRest(coordinator: Program, note: Note): Promise<void> {
  await delay(10_000)
  const before = await coordinator.cpuSeconds()
  await delay(WATCHED_MS)
  const share = ((await coordinator.cpuSeconds()) - before) / (WATCHED_MS / 1_000)
  note({ name: 'at rest, of a core', value: share * 100, unit: '%', better: 'lower', goal: 50 })
  note({ ...(await memoryOf(coordinator, 'memory with all connected')), goal: 1_536 })
}

async function memoryOf(coordinator: Program, name: string) {
  const value = (await coordinator.residentBytes()) / 2 ** 20
  return { name, value, unit: 'MiB', better: 'lower' } as const
}

/** From the death of the leader on: when can be written, and when all hosts are back. */
async function measureTakeover(next: PlainClient, sessions: Sessions, note: Note): Promise<void> {
  const killed = performance.now()
  const request = { validForSeconds: 1, uses: 1, node: '' }
  const write = () =>
    next.call(ClusterServiceService.createJoinToken, request).catch(() => undefined)
  await until('the standby to take over', write, 120_000)
  const takeoverMs = performance.now() - killed
  note({
    name: 'kill -9 of the leader to the next write',
    value: takeoverMs,
    goal: 5_000,
    ...SOONER,
  })
  await sessions.connected()
  const stormMs = performance.now() - killed
  note({ name: 'the same, to all connected again', value: stormMs, goal: 60_000, ...SOONER })
  // Whoever is judged is judged by then.
  await delay(15_000)
  const judged = (await statusOf(next))?.counts['nodes.offline'] ?? 0n
  note({ name: 'wrongly judged offline', value: Number(judged), goal: 0, ...FEWER })
}

/** The same hosts on a server that does nothing for them: what the libraries alone take. */
async function measureBare(
  authority: KeyPairPem,
  port: number,
  { pauses, sessions }: { readonly pauses: PauseWatch; readonly sessions: Sessions },
  note: Note,
): Promise<void> {
  const pair = await issueServerCertificate(await loadAuthority(authority, parts), {
    ...{ commonName: 'bare', dnsNames: [], ipAddresses: ['127.0.0.1'], validForMs: 3_600_000 },
  })
  const order: BareOrder = { port, authorityPem: authority.certificatePem, ...pair }
  const environment = { ...pauses.environment, BENCH_BARE_SERVER: JSON.stringify(order) }
  const server = start('test/bench/scale/bare-server.ts', [], environment)
  try {
    await delay(1_000)
    const began = Date.now()
    note({ name: 'all dial a bare grpc-js server', value: await sessions.connected(), ...SOONER })
    await delay(10_000)
    note(await memoryOf(server, 'memory of that server with all connected'))
    const { value } = await pauses.longest('', began)
    note({ name: 'longest pause of that server', value, ...SOONER })
  } finally {
    await server.stop('SIGKILL')
  }
}

/** Writes the cluster into etcd; resolves to how long it takes to read it back. */
async function fill(
  endpoint: string,
  hosts: number,
  founders: Parameters<typeof largeCluster>[1],
): Promise<number> {
  const client = await createEtcdClient({ endpoints: [endpoint] })
  const store = await openEtcdStore(client, parts)
  let operations: { type: 'put'; key: string; value: string }[] = []
  let last: Promise<unknown> = Promise.resolve()
  const flush = async () => {
    await last
    last = store.commit({ guards: [], operations })
    operations = []
  }
  for (const [key, value] of largeCluster(hosts, founders))
    if (operations.push({ type: 'put', key, value }) === BATCH) await flush()
  await flush()
  await last
  const began = performance.now()
  for await (const _ of store.range(''));
  const readMs = performance.now() - began
  await store.close()
  client.close()
  return readMs
}

/** The hosts of all processes. */
interface Sessions {
  dial(): void
  /** How often they have dialled. */
  attempts(): number
  /** Longest time that a process of hosts stood still; from 4.5 s on they may be judged offline. */
  stillMs(): number
  /** Why sessions have ended, one for each process in which any has. */
  lastEnds(): readonly string[]
  /** Resolves when all are connected anew, to how long that took. */
  connected(): Promise<number>
  stop(): void
}

/** Hosts in processes of their own; they dial when told. */
async function makeSessions(
  hosts: number,
  order: Omit<SessionsOrder, 'from' | 'to'>,
): Promise<Sessions> {
  const reports: SessionsReport[] = []
  const children = Array.from({ length: Math.ceil(hosts / HOSTS_PER_PROCESS) }, (_, index) => {
    const from = index * HOSTS_PER_PROCESS
    const to = Math.min(hosts, from + HOSTS_PER_PROCESS)
    const script = fileURLToPath(new URL('./sessions.ts', import.meta.url))
    const child = fork(script, [JSON.stringify({ ...order, from, to })])
    process.once('exit', () => child.kill('SIGKILL'))
    child.on('message', (report) => {
      reports[index] = report as SessionsReport
    })
    return child
  })
  await until(
    'the hosts to be made',
    () => (children.every((_, index) => reports[index]?.ready) ? true : undefined),
    600_000,
  )
  const sumOf = (key: 'attempts' | 'connected') => reports.reduce((sum, one) => sum + one[key], 0)
  let attemptsBefore = 0
  return {
    dial() {
      for (const child of children) child.send('dial')
    },
    attempts: () => sumOf('attempts'),
    stillMs: () => Math.max(...reports.map(({ stillMs }) => stillMs)),
    lastEnds: () => reports.map(({ lastEnd }) => lastEnd).filter(Boolean),
    async connected() {
      const began = performance.now()
      // A process that is busy with thousands of ends has not told of them yet.
      const areNew = () => sumOf('attempts') >= attemptsBefore + hosts
      const areAll = () => (areNew() && sumOf('connected') === hosts) || undefined
      await until('every host to be connected', areAll, 300_000)
      attemptsBefore = sumOf('attempts')
      return performance.now() - began
    },
    stop() {
      for (const child of children) child.kill('SIGKILL')
    },
  }
}
