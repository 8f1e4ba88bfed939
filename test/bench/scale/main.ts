import { setTimeout as delay } from 'node:timers/promises'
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
import { campaign } from '../../../coordinator/src/store/etcd/election.ts'
import { openEtcdStore } from '../../../coordinator/src/store/etcd/etcd.ts'
import { startEtcd } from '../../../coordinator/src/store/etcd/fixture.ts'
import { createCluster } from '../../programs/cluster.ts'
import {
  connect,
  type PlainClient,
  type Program,
  start,
  temporaryDirectory,
  until,
} from '../../programs/index.ts'
import type { Note } from '../figures.ts'
import { timed } from '../measure.ts'
import { type PauseWatch, watchPauses } from '../pauses.ts'
import type { BareOrder } from './bare-server.ts'
import { makeSessions, type Sessions } from './hosts.ts'
import { largeCluster } from './state.ts'

const SIZES = (process.env.BENCH_HOSTS ?? '10000').split(',').map(Number)
/** Readings are written down once in this time: a shorter look would meet that or not. */
const WATCHED_MS = Number(process.env.BENCH_MS ?? 60_000)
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
  await fill(etcd.endpoint, hosts, { clusterId, authority, token })
  await measureReading(etcd.endpoint, note)

  const pauses = watchPauses(directory.path)

  await using cluster = await createCluster({
    coordinators: 3,
    etcd: [etcd.endpoint],
    environment: pauses.environment,
    checksInvariants: false,
  })
  const ports = cluster.servers.map((server) => Number(server.split(':')[1]))
  const clients = cluster.servers.map((server) => connect(server, authority.certificatePem, text))
  const coordinators: Program[] = []

  const serve = (index: number): void => {
    coordinators[index] = cluster.startCoordinator(index)
  }

  // Made first: hosts that are not back soon after a start are offline.
  const sessions = await makeSessions(hosts, { clusterId, authority, ports })
  try {
    const began = performance.now()
    serve(0)
    await until('the first coordinator', () => statusOf(clients[0]!), 300_000)
    note({ name: 'cold start', value: performance.now() - began, goal: 6_000, ...SOONER })
    note(await memoryOf(coordinators[0]!, 'memory before any is connected'))
    await coordinators[0]!.stop('SIGKILL')
    await whileNoneLeads(etcd.endpoint, `127.0.0.1:${ports[0]}`, async () => {
      for (const index of ports.keys()) serve(index)
      for (const client of clients) await until('a warm standby', () => isUp(client), 300_000)
    })

    const leader = await leaderOf(clients)

    // The others learn of it within a second.
    await delay(2_000)
    await measureDialling(coordinators, leader, { pauses, sessions }, note)
    await coordinators[leader]!.stop('SIGKILL')
    await measureTakeover(clients.toSpliced(leader, 1), sessions, note)
    await Promise.all(coordinators.map((coordinator) => coordinator.stop('SIGKILL')))
    await measureBare(authority, ports, { pauses, sessions }, note)
  } finally {
    sessions.stop()
    for (const client of clients) client.close()
  }
}

function statusOf(client: PlainClient) {
  return client.call(ClusterServiceService.getClusterStatus, {}).then(
    (answer) => answer.status,
    () => undefined,
  )
}

/** Hosts that do not come soon after a leader has begun are offline: all three are loaded first. */
async function whileNoneLeads(endpoint: string, name: string, act: () => Promise<void>) {
  const client = await createEtcdClient({ endpoints: [endpoint] })
  const lead = await campaign(client, { ...parts, name, leaseMs: 60_000 }, AbortSignal.any([]))
  await act()
  await lead.resign()
  client.close()
}

/** A coordinator opens its port when it has all records. */
function isUp(client: PlainClient): Promise<true | undefined> {
  return client.call(ClusterServiceService.getClusterStatus, {}).then(
    () => true,
    ({ details }) => /stands by|is a standby/.test(String(details)) || undefined,
  )
}

/** Which of them takes a write, as soon as one does. */
function leaderOf(clients: readonly PlainClient[]): Promise<number> {
  const request = { validForSeconds: 1, uses: 1, node: '' }
  const write = (client: PlainClient, index: number) =>
    client.call(ClusterServiceService.createJoinToken, request).then(() => index)

  return until('a leader', () => Promise.any(clients.map(write)).catch(() => undefined), 120_000)
}

type Watched = { readonly pauses: PauseWatch; readonly sessions: Sessions }

/** All dial, and then have nothing to say but that they are there. */
async function measureDialling(
  coordinators: readonly Program[],
  leader: number,
  { pauses, sessions }: Watched,
  note: Note,
): Promise<void> {
  const usedSeconds = () => Promise.all(coordinators.map((one) => one.cpuSeconds()))
  const idle = await usedSeconds()
  const dialled = Date.now()
  sessions.dial()
  note({ name: 'all dial at once', value: await sessions.connected(), goal: 60_000, ...SOONER })
  note({ name: 'attempts made twice', value: sessions.spareAttempts(), goal: 0, ...FEWER })
  note({ name: 'longest pause of the hosts themselves', value: sessions.stillMs(), ...SOONER })
  for (const why of sessions.lastEnds()) process.stderr.write(`    one ended while ${why}\n`)
  await delay(10_000)

  const before = await usedSeconds()
  const connecting = before[leader]! - idle[leader]!
  note({
    name: "the leader's CPU time until 10 s later",
    value: connecting,
    unit: 's',
    better: 'lower',
  })
  await delay(WATCHED_MS)

  const used = (await usedSeconds()).map((after, at) => ((after - before[at]!) * 1e5) / WATCHED_MS)
  const standby = (leader + 1) % coordinators.length
  for (const [who, at] of Object.entries({ 'the leader': leader, 'a standby': standby })) {
    const name = `${who} at rest, of a core`
    note({ name, value: used[at]!, unit: '%', better: 'lower', goal: 50 })
    note({ ...(await memoryOf(coordinators[at]!, `memory of ${who}, all connected`)), goal: 1_536 })
  }

  note(await pauses.longest('while they dial and rest', dialled))

  const portMs = await pauses.longestOfPortMs(dialled)
  if (portMs) {
    note({ name: 'longest pause of a port meanwhile', value: portMs, goal: 100, ...SOONER })
  }

  const collectionMs = await pauses.longestCollectionMs(dialled)
  note({ name: 'their bound: the longest collection of garbage', value: collectionMs, ...SOONER })
}

async function memoryOf(coordinator: Program, name: string) {
  const value = (await coordinator.residentBytes()) / 2 ** 20
  return { name, value, unit: 'MiB', better: 'lower' } as const
}

/** From the death of the leader on: when can be written, and when all hosts are back. */
async function measureTakeover(others: readonly PlainClient[], sessions: Sessions, note: Note) {
  const killed = performance.now()
  const handshakesBefore = sessions.handshakes()
  const next = others[await leaderOf(others)]!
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

  const handshakes = sessions.handshakes() - handshakesBefore
  note({ name: 'connections made anew for that', value: handshakes, ...FEWER })

  // Whoever is judged is judged by then.
  await delay(15_000)

  const judged = (await statusOf(next))?.counts['nodes.offline'] ?? 0n
  note({ name: 'wrongly judged offline', value: Number(judged), goal: 0, ...FEWER })
}

/** The same hosts on servers that do nothing for them: what the libraries alone take. */
async function measureBare(
  authority: KeyPairPem,
  ports: readonly number[],
  { pauses, sessions }: Watched,
  note: Note,
): Promise<void> {
  const pair = await issueServerCertificate(await loadAuthority(authority, parts), {
    commonName: 'bare',
    dnsNames: [],
    ipAddresses: ['127.0.0.1'],
    validForMs: 3_600_000,
  })

  const servers = ports.map((port) => {
    const order: BareOrder = { port, authorityPem: authority.certificatePem, ...pair }
    const environment = { ...pauses.environment, BENCH_BARE_SERVER: JSON.stringify(order) }
    return start('test/bench/scale/bare-server.ts', [], environment)
  })

  try {
    await delay(1_000)
    const began = Date.now()
    const name = 'bound of dialling: all dial three bare servers of grpc-js'
    note({ name, value: await sessions.connected(), ...SOONER })
    await delay(10_000)
    note(await memoryOf(servers[0]!, 'memory of one of those, all connected'))

    const { value } = await pauses.longest('', began)
    note({ name: 'longest pause of those', value, ...SOONER })
  } finally {
    await Promise.all(servers.map((server) => server.stop('SIGKILL')))
  }
}

/** Writes the cluster into etcd. */
async function fill(
  endpoint: string,
  hosts: number,
  founders: Parameters<typeof largeCluster>[1],
): Promise<void> {
  const client = await createEtcdClient({ endpoints: [endpoint] })
  const store = await openEtcdStore(client, parts)
  let operations: { type: 'put'; key: string; value: string }[] = []
  let last: Promise<unknown> = Promise.resolve()

  const flush = async () => {
    await last
    last = store.commit({ guards: [], operations })
    operations = []
  }

  for (const [key, value] of largeCluster(hosts, founders)) {
    if (operations.push({ type: 'put', key, value }) === BATCH) await flush()
  }

  await flush()
  await last
  await store.close()
  client.close()
}

/** To get the records, which no cold start can do without, and to parse every one of them. */
async function measureReading(endpoint: string, note: Note): Promise<void> {
  const client = await createEtcdClient({ endpoints: [endpoint] })
  const store = await openEtcdStore(client, parts)
  const readMs = (take: (text: string) => unknown) =>
    timed(async () => {
      const kept: unknown[] = []
      for await (const { records } of store.range('')) {
        for (const { value } of records) kept.push(take(value))
      }
    })

  // The first reading takes about twice as long, and the coordinator is spared it, too.
  await readMs(() => 0)

  const name = 'bound of a cold start: reading all records of etcd alone'
  note({ name, value: await readMs(() => 0), ...SOONER })
  note({ name: 'reading and parsing each of them', value: await readMs(JSON.parse), ...SOONER })
  await store.close()
  client.close()
}
