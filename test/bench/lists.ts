/** Benchmarks the console's repeated queries on a large cluster while nodes report. */
import type { ClusterState } from '@keelson/coordinator/state'
import type { Volume } from '@keelson/shared/model'
import { startCluster } from '../../coordinator/src/api/tenancy/fixture.ts'
import type { Note } from './figures.ts'
import { median } from './measure.ts'

const VOLUMES = Number(process.env.BENCH_VOLUMES ?? 100_000)
/** Volumes that change between two lists, and one that is new. */
const CHANGES = 100
const ROUNDS = 15
const GIB = 2 ** 30

const LISTS: Readonly<Record<string, object>> = {
  'first by name': {},
  'Degraded ones': { where: ['status.phase=Degraded'] },
  'Ready ones, largest first': { where: ['status.phase=Ready'], orderBy: '-spec.sizeBytes' },
  'of one host, newest first': { where: ['status.replicas.node=n2'], orderBy: '-meta.createdAt' },
  'all by age, from the middle': { orderBy: 'meta.createdAt', skip: VOLUMES / 2 },
}

/** Time of the coordinator's thread for a page of 100 with its total. */
export async function benchLists(note: Note): Promise<void> {
  const { ask, report, state } = await startCluster()
  await ask('CreateVolume', { name: 'model', spec: { sizeBytes: String(GIB), replicas: 2 } })
  await report()

  const model = state.volumes.get('model')!

  const put = (...volumes: readonly Volume[]) => {
    const writes = volumes.map((value) => ({ kind: 'volume', id: value.meta.name, value }) as const)

    ;(state as ClusterState).apply(writes, state.revision + 1)
  }

  for (let index = 0; index < VOLUMES; index++) put(volumeLike(model, index))

  for (const [name, request] of Object.entries(LISTS)) {
    const times: number[] = []
    for (let round = 0; round < ROUNDS; round++) {
      for (let change = 0; change < CHANGES; change++) {
        put(volumeLike(model, (round * CHANGES + change) * 37))
      }

      put(volumeLike(model, VOLUMES + times.length, `${name.length}-${round}`))
      const before = threadMs()
      await ask('ListVolumes', { pageSize: 100, countTotal: true, ...request })
      times.push(threadMs() - before)
    }

    const what = `${VOLUMES} volumes, ${name}`
    note({ name: what, value: median(times), goal: 50, unit: 'ms', better: 'lower' })
    note({ name: `${what}, the first time`, value: times[0]!, unit: 'ms', better: 'lower' })
  }
}

function volumeLike(model: Volume, index: number, mark = ''): Volume {
  const { meta, spec, status } = model
  return {
    meta: {
      ...meta,
      name: `v${mark}${index}`,
      createdAt: meta.createdAt + ((index * 7_919) % 1e6),
    },
    spec: { ...spec, sizeBytes: GIB * (1 + (index % 100)) },
    status: {
      ...status,
      phase: index % 40 === 0 ? 'Degraded' : 'Ready',
      replicas: status.replicas.map((replica, at) => ({
        ...replica,
        node: `n${(index + at) % 4}`,
      })),
    },
  }
}

function threadMs(): number {
  const { system, user } = process.threadCpuUsage()
  return (system + user) / 1_000
}
