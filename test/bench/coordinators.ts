/**
 * Benchmarks three local coordinators on a three-member etcd, compared with sending the same bytes
 * directly to etcd.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { createEtcdClient } from '@keelson/coordinator/store'
import { ClusterServiceService, VolumeServiceService } from '@keelson/shared/api'
import { KVService } from '@keelson/shared/etcd-api'
import { callUnary } from '@keelson/shared/grpc'
import { type ChaosCluster, startChaosCluster } from '../chaos/cluster.ts'
import { temporaryDirectory, until } from '../programs/index.ts'
import { createVolume } from './cluster.ts'
import type { Note } from './figures.ts'
import { median, RUN_MS, rate } from './measure.ts'

const FAILOVERS = Number(process.env.BENCH_FAILOVERS ?? 10)
/** A volume writes four records of this size together; a request carries at most 127. */
const RECORDS = 4
const RECORD_BYTES = 300
const JOINED = Math.floor(127 / RECORDS)
const MORE = { unit: '/s', better: 'higher' } as const
const SOONER = { unit: 'ms', better: 'lower' } as const

/** Measures creates, and how soon another one leads. */
export async function benchCoordinators(note: Note): Promise<void> {
  await using directory = await temporaryDirectory()
  await using cluster = await startChaosCluster(directory.path)
  const joined = await rateOfEtcd(cluster, 1, JOINED)
  const alone = await rateOfEtcd(cluster, 16, 1)
  const tokens = await measureCalls(cluster, 128, () =>
    callUnary(cluster.channel, ClusterServiceService.createJoinToken, {
      validForSeconds: 1,
      uses: 1,
      node: '',
    }),
  )

  note({ name: 'etcd: join tokens, 128 at once', value: tokens.perSecond, ...MORE })

  const [one, some] = [await measureCreates(cluster, 1), await measureCreates(cluster, 16)]
  note({ name: 'etcd: a single create, p50', value: one.p50Ms, ...SOONER })

  const name = 'etcd: creates, 16 at once, p99, beside that of etcd'
  note({ name, value: some.p99Ms, peer: alone.p99Ms, goal: 3, ...SOONER })

  const { coordinatorsUs, etcdUs, perSecond } = await measureCreates(cluster, 128)
  note({
    name: 'etcd: creates, 128 at once, beside etcd with the same bytes',
    value: perSecond,
    peer: joined.perSecond * JOINED,
    goal: 0.6,
    ...MORE,
  })
  note({
    name: 'etcd: processor time of a create in the coordinators, beside that in etcd',
    value: coordinatorsUs,
    peer: etcdUs,
    unit: 'µs',
    better: 'lower',
    goal: 0.75,
  })
  note({
    name: 'etcd: the same of a join token, the smallest durable call, beside a create in etcd',
    value: tokens.coordinatorsUs,
    peer: etcdUs,
    unit: 'µs',
    better: 'lower',
  })

  const failoversMs = await measureFailovers(cluster)
  const killed = 'etcd: kill -9 of the leader to the next write'
  note({ name: `${killed}, median`, value: median(failoversMs), goal: 3_000, ...SOONER })
  note({ name: `${killed}, longest`, value: Math.max(...failoversMs), goal: 6_000, ...SOONER })
}

/** Requests with the records of so many volumes each. */
async function rateOfEtcd({ endpoints }: ChaosCluster, concurrency: number, volumes: number) {
  const etcd = await createEtcdClient({ endpoints, prefix: '/bench' })
  const value = Buffer.alloc(RECORD_BYTES, 'x')
  return rate(concurrency, RUN_MS, (index) =>
    etcd.call(KVService.txn, {
      compare: [],
      success: Array.from({ length: volumes * RECORDS }, (_, at) => {
        const key = Buffer.from(`/bench/${volumes}/${index}/${at}`)
        return { request: { $case: 'requestPut', value: { key, value, lease: 0n } } } as const
      }),
      failure: [],
    }),
  ).finally(() => etcd.close())
}

function measureCreates(cluster: ChaosCluster, concurrency: number) {
  return measureCalls(cluster, concurrency, (index) => {
    const request = createVolume(`c${concurrency}-${index}`)
    return callUnary(cluster.channel, VolumeServiceService.createVolume, request)
  })
}

async function measureCalls(
  cluster: ChaosCluster,
  concurrency: number,
  call: (index: number) => Promise<unknown>,
) {
  const before = await cluster.cpuSeconds()
  let made = 0
  const calls = await rate(concurrency, RUN_MS, async (index) => {
    await call(index)
    made++
  })

  const after = await cluster.cpuSeconds()
  const eachUs = (name: 'coordinators' | 'etcd') => ((after[name] - before[name]) * 1e6) / made
  return { ...calls, coordinatorsUs: eachUs('coordinators'), etcdUs: eachUs('etcd') }
}

async function measureFailovers(cluster: ChaosCluster): Promise<readonly number[]> {
  const tookMs: number[] = []
  for (let round = 0; round < FAILOVERS; round++) {
    const restart = await (await cluster.leader())!.kill()
    const began = performance.now()
    const request = createVolume(`f${round}`)

    // The first try may still go to the one that is dead.
    await until('the next write', () =>
      callUnary(cluster.channel, VolumeServiceService.createVolume, request).catch(() => undefined),
    )
    tookMs.push(performance.now() - began)
    restart()

    // The next one to take over is up, and stands by, before this one goes.
    await delay(3_000)
  }

  return tookMs
}
