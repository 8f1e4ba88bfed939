/** Benchmarks creates under three quotas, alternating with the operator's creates. */
import {
  CreateTenantRequest,
  TenantServiceService,
  VolumeServiceService,
} from '@keelson/shared/api'
import { type BenchCluster, createVolume, startCluster } from './cluster.ts'
import type { Note } from './figures.ts'
import { median, RUN_MS, rate } from './measure.ts'

const HOSTS = 100
const TURNS = 5
/** Many tenants have quotas; three of them bound what is made. */
const TENANTS = Number(process.env.BENCH_TENANTS ?? 5_000)
const DEEPEST = 'deep-er-est'

/** Processor time of the coordinator for a create, until its host has made the volume. */
export async function benchQuotas(note: Note): Promise<void> {
  await using cluster = await startCluster(HOSTS)

  const quota = (name: string) => {
    const resources = { storageBytes: 2n ** 50n, volumes: 1_000_000, virtualMachines: 10 }
    return cluster.client.call(
      TenantServiceService.createTenant,
      CreateTenantRequest.fromPartial({ name, spec: { quota: resources } }),
    )
  }

  for (const name of ['deep', 'deep-er', DEEPEST]) await quota(name)

  for (let i = 0; i < TENANTS; i += 50) {
    await Promise.all(Array.from({ length: 50 }, (_, at) => quota(`t${i + at}`)))
  }

  const costs: Readonly<Record<string, number[]>> = { '': [], [DEEPEST]: [] }
  for (let turn = 0; turn < TURNS; turn++) {
    for (const tenant of turn % 2 === 0 ? ['', DEEPEST] : [DEEPEST, '']) {
      costs[tenant]!.push(await costOfCreate(cluster, tenant, turn))
    }
  }

  const [peer, value] = ['', DEEPEST].map((tenant) => median(costs[tenant]!))
  note({
    name: `CPU of a create under 3 quotas, ${TENANTS} tenants`,
    value: value!,
    peer: peer!,
    goal: 1.1,
    unit: 'µs',
    better: 'lower',
  })
}

async function costOfCreate(
  { client, cpuSeconds, quiet }: BenchCluster,
  tenant: string,
  turn: number,
): Promise<number> {
  const before = await cpuSeconds()
  let created = 0
  await rate(16, RUN_MS / 2, (index) => {
    created++
    const volume = createVolume(`q${turn}${tenant}-${index}`)
    return client.call(VolumeServiceService.createVolume, { ...volume, tenant })
  })
  await quiet()

  const after = await cpuSeconds()
  return ((after.coordinator - before.coordinator) * 1e6) / created
}
