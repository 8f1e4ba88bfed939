/** A busy tenant costs no one their history, watches or protection against retries. */
import { tenantRequest } from '@keelson/coordinator/testing'
import { KeelsonError } from '@keelson/shared/errors'
import { seededRng } from '@keelson/shared/runtime'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { rpcMethodName } from '../../coordinator/src/api/authorization.ts'
import { servedMethods } from '../../coordinator/src/api/fixture.ts'
import type { Table } from '../../coordinator/src/state/table.ts'
import { startCluster, type TestCluster } from './cluster.ts'
import { createDraw } from './draw.ts'
import { createEveryKind } from './every-kind.ts'
import { randomRequest } from './random-requests.ts'

const HOUR_MS = 3_600_000
const SIZE = { sizeBytes: 2 ** 20, replicas: 1 }

const METHODS_WITH_ID: readonly string[] = [...servedMethods({}).values()]
  .flat()
  .filter(([method]) => 'requestId' in (method.requestDeserialize(Buffer.alloc(0)) as object))
  .map(([{ path }]) => rpcMethodName(path))

const EXAMPLES: Readonly<Record<string, object>> = {
  RollbackSnapshot: { snapshot: 'monday' },
  RollbackVirtualMachine: { name: 'web', snapshot: 'monday' },
  ReinstallVirtualMachine: { name: 'web', image: 'os', keepVolume: true },
}

let cluster: TestCluster
beforeAll(async () => {
  cluster = await startCluster({ checked: false })

  for (const name of ['shop', 'shop-a', 'shop-b', 'bank']) {
    await cluster.call('CreateTenant', tenantRequest(name))
    await cluster.call('CreateVolume', { name: 'own', spec: SIZE }, name)
  }

  await createEveryKind(cluster)
})
afterAll(() => cluster[Symbol.asyncDispose]())

function relabel(tenant: string, run: number, idempotencyKey?: string): Promise<object> {
  const request = { kind: 'volume', name: `${tenant}/own`, setLabels: { run: `${run}` } }
  return cluster.submit('UpdateLabels', request, tenant, idempotencyKey ? { idempotencyKey } : {})
}

/** Removes every operation and key that need not be kept so many hours from now. */
async function pruneAfter(hours: number): Promise<void> {
  const { admission, pipeline } = cluster.term()
  const now = cluster.clock.now() + hours * HOUR_MS
  const stamp = { ...admission.stamp('controller/history'), now }

  for (let before = -1; before < cluster.state.revision;) {
    before = cluster.state.revision
    await pipeline.submit({ type: 'PruneHistory', stamp, keepEvents: 200, keepOperations: 0 })
    await pipeline.submit({ type: 'ExpireRecords', stamp })
  }
}

it('a busy tenant does not evict the events and operations of other tenants, or break their event watches', async () => {
  const { events, operations } = cluster.state
  await cluster.call('CreateSnapshot', { name: 'one', volume: 'own' }, 'bank')
  await cluster.wait(2)

  const afterSequence = cluster.state.lastEventSequence
  await relabel('bank', 0)

  const ofOthers = [
    ...[...events.values()].filter(({ tenant }) => tenant !== 'shop-a'),
    ...[...operations.values()].filter(({ meta }) => meta.tenant === 'bank'),
  ]

  for (let run = 0; run < 25; run++) {
    await cluster.call('CreateSnapshot', { name: `s${run}`, volume: 'own' }, 'shop-a')
  }

  for (let run = 0; run < 300; run++) await relabel('shop-a', run)
  await cluster.wait(21)

  expect([...events.values(), ...operations.values()]).toEqual(expect.arrayContaining(ofOthers))

  const listed = (method: string): Promise<object> =>
    cluster.submit(method, { pageSize: 999 }, 'shop')

  expect(await listed('ListEvents')).toHaveProperty('events.length', 200)
  expect(await listed('ListOperations')).toHaveProperty('operations.length', 20)

  const resume = async (tenant: string): Promise<unknown> =>
    ((await cluster.submit('WatchEvents', { afterSequence }, tenant)) as AsyncGenerator).next()

  expect(await resume('bank')).toHaveProperty('value.event.sequence', BigInt(afterSequence + 1))
  await expect(resume('shop-a')).rejects.toMatchObject({ reason: 'compacted' })
})

it('these tests have an example request for every method that takes a request ID', () => {
  expect(METHODS_WITH_ID.toSorted()).toEqual(Object.keys(EXAMPLES).sort())
})

it.each(Object.entries(EXAMPLES))(
  '%s runs only once if its request ID is repeated within 24 hours',
  async (method, example) => {
    const send = (): Promise<object> =>
      cluster.submit(method, { ...example, requestId: 'a' }, 'shop')

    const { operation } = (await send()) as { readonly operation: string }
    await cluster.wait(15)
    expect(cluster.state.operations.get(operation)?.phase).toBe('Succeeded')

    await pruneAfter(23.9)
    await cluster.failOver()

    const { revision } = cluster.state
    expect(await send()).toMatchObject({ operation })
    expect(cluster.state.revision).toBe(revision)

    await pruneAfter(24.1)
    expect(cluster.state.operations.has(operation)).toBe(false)
  },
)

it('refuses new request IDs and idempotency keys at the limit, instead of forgetting old ones', async () => {
  const rollBack = (requestId: string): Promise<object> =>
    cluster.submit('RollbackSnapshot', { snapshot: 's0', requestId }, 'shop-a')

  await rollBack('first')
  await relabel('shop-a', 1, 'first')
  await cluster.wait(6)

  // The copies are only in memory, and go with the leader.
  function fill(kind: 'operation' | 'idempotencyKey', count: number): void {
    const table = cluster.state.table(kind) as Table<unknown>
    const newest = [...table.values()].at(-1)
    for (let index = 1; index < count; index++) table.set(`copy-${index}`, newest)
  }

  fill('operation', 10_000)
  fill('idempotencyKey', 100_000)
  await pruneAfter(23)

  await expect(rollBack('second')).rejects.toThrow('limit of 10000 request IDs')
  await expect(relabel('shop-a', 2, 'second')).rejects.toThrow('limit of 100000 idempotency keys')
  await rollBack('first')
  await relabel('shop-a', 1, 'first')
  for (const tenant of ['shop-b', 'bank']) await relabel(tenant, 2, 'second')
  await cluster.failOver()
})

it('never applies a randomly generated request twice if it has an idempotency key', async () => {
  const rng = seededRng(1)
  const accepted: Parameters<TestCluster['call']>[] = []
  for (let index = 0; index < 300; index++) {
    const tenant = index % 2 === 0 ? '' : 'shop'
    const [method, request] = randomRequest(createDraw(rng, cluster.state, tenant))
    if (method.startsWith('Batch')) continue

    const options = { idempotencyKey: `key-${index}` }
    try {
      await cluster.call(method, request, tenant, options)
      accepted.push([method, request, tenant, options])
    } catch (error) {
      if (!(error instanceof KeelsonError)) throw error
    }
  }

  expect(new Set(accepted.map(([method]) => method)).size).toBeGreaterThan(15)

  await pruneAfter(23)
  await cluster.failOver()

  const { revision } = cluster.state
  for (const call of accepted) {
    await cluster.submit(...call).catch((error) => expect(error).toBeInstanceOf(KeelsonError))
    expect(cluster.state.revision, call[0]).toBe(revision)
  }
})
