/** Benchmarks a tenant's latency while another one sends requests as fast as it is allowed to. */
import { setTimeout as delay } from 'node:timers/promises'
import {
  ClusterServiceService,
  CreateTenantRequest,
  CreateUserTokenRequest,
  ListVolumesRequest,
  ResourceServiceService,
  TenantServiceService,
  UpdateLabelsRequest,
  VolumeServiceService,
} from '@keelson/shared/api'
import { connect, type PlainClient } from '../programs/index.ts'
import { type BenchCluster, createVolume, startCluster } from './cluster.ts'
import type { Note } from './figures.ts'
import { median, RUN_MS, timed } from './measure.ts'

type Request = (client: PlainClient) => Promise<unknown>

const ROUNDS = 3
const VOLUMES = 20
const NOISY_CLIENTS = 32
/** More requests than a tenant can save up. */
const BURST = 2_500
/** Keeps the measured tenant below its own limit. */
const PAUSE_MS = 5

let changeCount = 0

const relabel: Request = (client) => {
  const fields = { kind: 'volume', name: 'v0', setLabels: { run: `${changeCount++}` } }
  return client.call(ResourceServiceService.updateLabels, UpdateLabelsRequest.fromPartial(fields))
}

const list: Request = (client) =>
  client.call(VolumeServiceService.listVolumes, ListVolumesRequest.fromPartial({}))

/** The p99 latency of changes beside a tenant at its limit, against that on an idle cluster. */
export async function benchNoisyTenant(note: Note): Promise<void> {
  await using cluster = await startCluster(3)
  using clients = new DisposableStack()
  const close = (client: PlainClient): void => client.close()
  const bank = clients.adopt(await createTenant(cluster, 'bank'), close)
  const shop = clients.adopt(await createTenant(cluster, 'shop'), close)
  await cluster.quiet()

  for (const [load, request] of Object.entries({ changes: relabel, lists: list })) {
    const beside: number[] = []
    const alone: number[] = []
    for (let round = 0; round < ROUNDS; round++) {
      beside.push(await whileAtLimit(shop, request, () => p99Ms(bank)))
      alone.push(await p99Ms(bank))
    }

    note({
      name: `p99 of a change beside a tenant at its limit of ${load}`,
      value: median(beside),
      peer: median(alone),
      goal: 2,
      unit: 'ms',
      better: 'lower',
    })
  }
}

async function createTenant({ access, client }: BenchCluster, name: string): Promise<PlainClient> {
  await client.call(
    TenantServiceService.createTenant,
    CreateTenantRequest.fromPartial({ name, spec: { quota: {} } }),
  )

  const { token } = await client.call(
    ClusterServiceService.createUserToken,
    CreateUserTokenRequest.fromJSON({ user: name, role: 'ROLE_ADMIN', tenant: name }),
  )

  const own = connect(access.server, access.authority, token)
  for (let index = 0; index < VOLUMES; index++) {
    await own.call(VolumeServiceService.createVolume, createVolume(`v${index}`))
  }

  return own
}

/** Measures once the tenant has used up its burst. */
async function whileAtLimit(
  client: PlainClient,
  request: Request,
  measure: () => Promise<number>,
): Promise<number> {
  const atLimit = Promise.withResolvers<void>()
  let isOver = false
  let sent = 0

  async function send(): Promise<void> {
    while (!isOver) {
      await request(client)
      if (++sent === BURST) atLimit.resolve()
    }
  }

  const measured = atLimit.promise.then(measure).finally(() => {
    isOver = true
  })

  await Promise.all([measured, ...Array.from({ length: NOISY_CLIENTS }, send)])
  return measured
}

async function p99Ms(client: PlainClient): Promise<number> {
  const latencies: number[] = []

  for (const end = performance.now() + RUN_MS; performance.now() < end; await delay(PAUSE_MS)) {
    latencies.push(await timed(() => relabel(client)))
  }

  return latencies.sort((a, b) => a - b)[Math.floor(latencies.length * 0.99)]!
}
