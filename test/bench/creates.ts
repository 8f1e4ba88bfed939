/** Benchmarks volume creation against an empty call, and on a node with many volumes. */
import { join } from 'node:path'
import { VolumeServiceService } from '@keelson/shared/api'
import { type BenchCluster, createVolume, startCluster } from './cluster.ts'
import { BARE, withServers } from './empty-servers.ts'
import type { Note } from './figures.ts'
import { median } from './measure.ts'
import { ROOT } from './versions.ts'

const ROUNDS = 3
const CALLERS = 128
const BATCH = 64
/** Volumes of a round. */
const MANY = 64 * BATCH
const BESIDE = Number(process.env.BENCH_VOLUMES ?? 20_000)
const NEW = 1_000

/** 100 hosts; empty calls, single creates and batches take turns. */
export async function benchCreates(note: Note): Promise<void> {
  await using cluster = await startCluster(100)
  type Round = Record<'emptyUs' | 'createUs' | 'single' | 'batched' | 'bound', number>
  const found: Round[] = []
  const began = Date.now()
  await withServers([join(ROOT, BARE)], async ([peer]) => {
    // The first round warms both.
    for (let round = 0; round <= ROUNDS; round++) {
      const emptyUs = await costUs(peer!, () => repeat(MANY, CALLERS, peer!.call))
      let single = 0
      const first = await usedSeconds(cluster)
      const createUs = await costUs(cluster, async () => {
        single = await createEach(cluster, `s${round}`, MANY)
        await cluster.quiet()
      })

      const second = await usedSeconds(cluster)
      const batched = await createInBatches(cluster, `b${round}`)
      await cluster.quiet()

      const third = await usedSeconds(cluster)

      // What the coordinator spends on a volume in a batch it spends on a single one, too.
      const own = third.coordinator - second.coordinator
      const bound = (second.all - first.all - own) / (third.all - second.all - own)
      if (round > 0) found.push({ emptyUs, createUs, single, batched, bound })
    }
  })

  const of = (key: keyof Round) => median(found.map((round) => round[key]))
  note({
    name: 'a create until its host has made it, deciding thread, beside an empty call',
    value: of('createUs'),
    peer: of('emptyUs'),
    unit: 'µs',
    better: 'lower',
    goal: 1 / 0.45,
  })
  note({
    name: 'volumes in batches of 64, beside single ones',
    value: of('batched'),
    peer: of('single'),
    unit: '/s',
    better: 'higher',
    goal: 5,
  })
  note({
    name: 'bound of that ratio on shared cores: if a volume cost the coordinator nothing',
    value: of('bound'),
    unit: '×',
    better: 'higher',
  })
  note(await cluster.longestPause('creates', began))
}

/** Two clusters of 100 nodes run at once, so that other load disturbs both alike. */
export async function benchAudit(note: Note): Promise<void> {
  await using audited = await startCluster(100)
  await using plain = await startCluster(100, ['--audit-days', '0'])
  const [rounds, count] = [8, 1_000]

  async function cpuSecondsOf(cluster: BenchCluster, round: number): Promise<number> {
    const before = await cluster.cpuSeconds()
    await createEach(cluster, `a${round}`, count)
    await cluster.quiet()
    return (await cluster.cpuSeconds()).coordinator - before.coordinator
  }

  let [auditedSeconds, plainSeconds] = [0, 0]
  for (let round = 0; round <= rounds; round++) {
    const seconds = await Promise.all([cpuSecondsOf(audited, round), cpuSecondsOf(plain, round)])
    // The first round warms both.
    if (round === 0) continue

    auditedSeconds += seconds[0]
    plainSeconds += seconds[1]
  }

  note({
    name: 'coordinator CPU time per create, with the audit log and without',
    value: (auditedSeconds * 1e6) / (rounds * count),
    peer: (plainSeconds * 1e6) / (rounds * count),
    unit: 'µs',
    better: 'lower',
    goal: 1.1,
  })
}

/** Processor time so far of the coordinator, and of it with the hosts and this client. */
async function usedSeconds(cluster: BenchCluster) {
  const { coordinator, hosts } = await cluster.cpuSeconds()
  const { system, user } = process.cpuUsage()
  return { coordinator, all: coordinator + hosts + (system + user) / 1e6 }
}

/** Resolves to volumes in a second. */
async function createInBatches({ client }: BenchCluster, prefix: string): Promise<number> {
  const batches = await repeat(MANY / BATCH, 4, (index) => {
    const names = Array.from({ length: BATCH }, (_, at) => `${prefix}-${index}-${at}`)
    return client.call(VolumeServiceService.batchCreateVolumes, {
      requests: names.map(createVolume),
    })
  })

  return batches * BATCH
}

/** Two clusters of 30 hosts in turns; what a round makes is deleted after it. */
export async function benchManyVolumes(note: Note): Promise<void> {
  await using empty = await startCluster(30)
  await using full = await startCluster(30)
  await full.fill(BESIDE)

  const [emptyMs, fullMs]: [number[], number[]] = [[], []]
  const since = Date.now()
  for (let round = -ROUNDS; round < ROUNDS; round++) {
    const tookMs = await readyAfterMs(empty)
    // Filling has warmed the other one.
    if (round < 0) continue

    emptyMs.push(tookMs)
    fullMs.push(await readyAfterMs(full))
  }

  note({
    name: `1,000 new volumes ready, beside ${BESIDE.toLocaleString('en-US')} and beside none`,
    value: median(fullMs),
    peer: median(emptyMs),
    unit: 'ms',
    better: 'lower',
    goal: 1.3,
  })
  note(await full.longestPause('many volumes', since))
}

async function readyAfterMs(cluster: BenchCluster): Promise<number> {
  const began = performance.now()
  await createEach(cluster, 'new', NEW)
  await cluster.quiet()

  const tookMs = performance.now() - began
  await repeat(NEW, CALLERS, (index) =>
    cluster.client.call(VolumeServiceService.deleteVolume, { name: `new-${index}`, dryRun: false }),
  )
  await cluster.quiet()
  return tookMs
}

function createEach({ client }: BenchCluster, prefix: string, count: number): Promise<number> {
  return repeat(count, CALLERS, (index) =>
    client.call(VolumeServiceService.createVolume, {
      ...createVolume(`${prefix}-${index}`),
      // As a batch, which has none either.
      omitReport: true,
    }),
  )
}

/** Makes `count` calls; resolves to how many that were in a second. */
async function repeat(count: number, callers: number, call: (index: number) => Promise<unknown>) {
  const began = performance.now()
  let next = 0

  const caller = async () => {
    while (next < count) await call(next++)
  }

  await Promise.all(Array.from({ length: callers }, caller))
  return (count * 1_000) / (performance.now() - began)
}

/** What each of a round's calls costs the first thread of a server. */
async function costUs(server: Pick<BenchCluster, 'threadSeconds'>, work: () => Promise<unknown>) {
  const before = await server.threadSeconds()
  await work()
  return (((await server.threadSeconds()) - before) * 1e6) / MANY
}
