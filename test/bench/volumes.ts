/** Benchmarks volume creation (gRPC, placement, commit, reply), and the store alone. */
import { join } from 'node:path'
import { openLmdbStore } from '@keelson/coordinator/store'
import { VolumeServiceService } from '@keelson/shared/api'
import { temporaryDirectory } from '../programs/index.ts'
import { createVolume, startCluster } from './cluster.ts'
import type { Note } from './figures.ts'
import { CONCURRENCY, RUN_MS, rate } from './measure.ts'

const HOSTS = Number(process.env.BENCH_HOSTS ?? 1_000)
const VOLUMES = Number(process.env.BENCH_VOLUMES ?? 20_000)
const MORE = { unit: '/s', better: 'higher' } as const

/** What the embedded engine can do: a transaction like that of a volume, durable. */
export async function benchStore(note: Note): Promise<void> {
  await using temporary = await temporaryDirectory()
  const store = await openLmdbStore({ directory: join(temporary.path, 'store') })
  const value = 'x'.repeat(600)
  const generation = '{"v":1,"r":{"generation":1}}'
  for (const concurrency of CONCURRENCY) {
    const { perSecond } = await rate(concurrency, RUN_MS / 2, (index) =>
      store.commit({
        guards: [],
        operations: [
          { type: 'put', key: `volume/v${concurrency}-${index}`, value },
          { type: 'put', key: `event/${concurrency}-${index}`, value: value.slice(300) },
          { type: 'put', key: `generation/n${index % HOSTS}`, value: generation },
        ],
      }),
    )

    note({ name: `durable transactions, ${concurrency} at once`, value: perSecond, ...MORE })
  }

  await store.close()
}

/** A coordinator with simulated hosts. */
export async function benchVolumes(note: Note): Promise<void> {
  await using cluster = await startCluster(HOSTS)
  const { client } = cluster
  const less = { better: 'lower' } as const
  const memoryMib = await cluster.memoryMib()
  note({ name: `coordinator with ${HOSTS} hosts`, value: memoryMib, unit: 'MiB', ...less })

  for (const concurrency of CONCURRENCY) {
    const before = await cluster.cpuSeconds()
    let created = 0
    const { p99Ms, perSecond } = await rate(concurrency, RUN_MS, (index) => {
      created++
      const request = createVolume(`u${concurrency}-${index}`)
      return client.call(VolumeServiceService.createVolume, request)
    })

    const name = `volume creates, ${concurrency} at once`
    note({ name, value: perSecond, ...MORE })
    note({ name: `${name}, p99`, value: p99Ms, unit: 'ms', ...less })
    await cluster.quiet()

    const after = await cluster.cpuSeconds()
    const each = ((after.coordinator - before.coordinator) * 1e6) / created
    note({ name: `${name}, CPU of the coordinator`, value: each, unit: 'µs', ...less })
  }

  if (VOLUMES > 0) await cluster.report(VOLUMES, note)
}
