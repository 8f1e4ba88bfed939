/** The audit log and the rate limit, on a fake clock. */
import { tenantRequest } from '@keelson/coordinator/testing'
import { KeelsonError } from '@keelson/shared/errors'
import type { Identity } from '@keelson/shared/pki'
import { seededRng } from '@keelson/shared/runtime'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { rpcMethodName } from '../../coordinator/src/api/authorization.ts'
import { mayCallMethod, NO_COORDINATOR, servedMethods } from '../../coordinator/src/api/fixture.ts'
import { DEFAULT_RETENTION } from '../../coordinator/src/telemetry/audit/index.ts'
import { type AuditedApi, adminOf, auditedApi } from './audited.ts'
import { startCluster, type TestCluster } from './cluster.ts'
import { createDraw, TENANTS } from './draw.ts'
import { randomRequest } from './random-requests.ts'

const VIEWER: Identity = { kind: 'user', name: 'eve', role: 'viewer' }
const ANONYMOUS: Identity = { kind: 'anonymous' }
const ignore = (): void => undefined
const volume = (name: string): object => ({ name, spec: { sizeBytes: String(2 ** 30) } })

let cluster: TestCluster
let api: AuditedApi

beforeEach(async () => {
  cluster = await startCluster({ checked: false })

  for (const name of new Set([...TENANTS, 'shop', 'shop-web', 'bank'])) {
    await cluster.call('CreateTenant', tenantRequest(name))
  }

  api = auditedApi(cluster)
})
afterEach(() => cluster[Symbol.asyncDispose]())

it("records a viewer's denied call in the audit log, for every RPC that viewers may not call", async () => {
  const unrecorded: string[] = []
  const { call, entries } = api
  let count = 0
  for (const served of [...servedMethods(NO_COORDINATOR).values()].flat()) {
    if (await mayCallMethod(served, VIEWER)) continue

    const method = rpcMethodName(served[0].path)
    // Otherwise flood control would summarize these calls.
    if (count % 30 === 29) await cluster.wait(60)

    await call(method, {}, VIEWER).catch(ignore)
    expect(entries().at(-1)).toMatchObject({ actor: 'user/eve', method, outcome: 'Denied' })
    await call(method, {}).catch(ignore)
    if (entries().at(-1)?.actor !== 'user/ada') unrecorded.push(method)

    count++
  }

  expect(count).toBeGreaterThan(100)
  expect(unrecorded.sort()).toEqual([
    'GetCaStatus',
    'HashImportRange',
    'ListJoinTokens',
    'ListUserTokens',
    'WriteConsole',
    'WriteImportChunk',
  ])
})

it("stores the audit entry of each randomly generated change in that change's first transaction", async () => {
  const rng = seededRng(1)
  const draws = ['', ...TENANTS].map((tenant) => createDraw(rng, cluster.state, tenant))
  const changed = new Set<string>()
  for (let step = 0; step < 400; step++) {
    const draw = draws[step % draws.length]!
    const [method, request] = randomRequest(draw)
    const { pipeline } = cluster.term()
    const written: unknown[][] = []
    const stop = pipeline.feed.subscribe(({ changes }) => {
      if (changes[0]?.kind !== 'securityAudit') written.push(changes.map(({ value }) => value))
    })

    await api.call(method, request, adminOf(draw.tenant)).catch(ignore)
    stop()
    if (written.length === 0) continue

    expect(written[0]!.at(-1)).toMatchObject({ method, outcome: 'Succeeded', tenant: draw.tenant })
    changed.add(method)
    await cluster.settle()
  }

  expect(changed.size).toBeGreaterThan(15)
})

it('records each item of a batch, and no read, dry run or status report', async () => {
  await api.call('ListVolumes', {})
  await api.call('CreateVolume', { ...volume('dry'), dryRun: true })
  await api.call('ReportKubeVirt', { installed: true }, { ...VIEWER, role: 'kubernetes' })

  const requests = [volume('a'), { ...volume('b'), tenant: 'bank' }, volume('c'), volume('D')]
  await api.call('BatchCreateVolumes', { requests }, adminOf('shop'))
  await cluster.settle()
  expect(api.entries().map(({ outcome, target }) => `${target} ${outcome}`)).toEqual([
    'shop/a Succeeded',
    'shop/c Succeeded',
    'b Denied',
    'D Failed',
  ])
})

it('records a streaming call in the audit log before its first message', async () => {
  await api.call('BackupCluster', {})
  expect(api.entries()).toMatchObject([{ method: 'BackupCluster', outcome: 'Succeeded' }])
})

it('keeps secrets out of the audit log, even a token that is pasted as an ID', async () => {
  const created = await api.call('CreateUserToken', { user: 'bob', role: 'ROLE_VIEWER' })
  const token = /kut\.[0-9a-f.]+/.exec(Object.values(created as object).join())![0]
  await api.call('DeleteUserToken', { id: token }).catch(ignore)

  const secrets = { recoveryKey: 'hunter2', accessKeyId: 'hunter2', secretAccessKey: 'hunter2' }
  await api.call('SetBackupTargetSecrets', { name: 's3', ...secrets }).catch(ignore)
  await api.call('CreateVolume', { ...volume('a'), labels: { password: 'hunter2' } })
  expect(api.entries()).toMatchObject([
    { target: 'bob', parameters: 'role=viewer' },
    { target: '[redacted]' },
    { target: 's3' },
    { target: 'a' },
  ])
  expect(JSON.stringify(api.entries())).not.toMatch(/hunter2|kut\./)
})

it('shows a tenant only the calls that it and its descendants have made since the tenant was created', async () => {
  for (const tenant of ['', 'shop', 'shop-web', 'bank']) {
    await api.call('DeleteVolume', { name: 'x' }, adminOf(tenant)).catch(ignore)
  }

  const seenBy = async (tenant: string, filter = {}): Promise<string[]> =>
    (await api.list(filter, adminOf(tenant))).entries.map((entry) => entry.tenant)

  expect(await seenBy('')).toEqual(['', 'shop', 'shop-web', 'bank'])
  expect(await seenBy('', { target: 'bank/x', method: 'delete', actor: 'ada' })).toEqual(['bank'])
  expect(await seenBy('shop')).toEqual(['shop', 'shop-web'])
  expect(await seenBy('shop', { tenant: 'bank' })).toEqual([])
  await cluster.call('DeleteTenant', { name: 'bank' })
  await cluster.wait(2)
  await cluster.call('CreateTenant', { name: 'bank', spec: { quota: {} } })
  expect(await seenBy('bank')).toEqual([])
})

it('summarizes a flood of refusals, and still records other callers', async () => {
  for (let call = 0; call < 500; call++) await api.call('ListNodes', {}, ANONYMOUS).catch(ignore)
  expect(api.entries()).toHaveLength(30)

  for (let host = 0; host < 250; host++) {
    await api.call('ListNodes', {}, ANONYMOUS, `198.51.100.${host}`).catch(ignore)
  }

  await api.call('DeleteNode', { name: 'n1' }, VIEWER).catch(ignore)
  await cluster.wait(60)
  expect(api.entries().slice(120)).toMatchObject([
    { actor: 'user/eve', target: 'n1' },
    { actor: 'anonymous', address: '', method: 'ListNodes', count: 630 },
  ])
})

it('a tenant over its audit entry limit loses only its own entries, and unrelated tenants are shown no gap', async () => {
  await api.call('CreateVolume', volume('a'))
  await api.call('CreateVolume', volume('b'), adminOf('bank'))

  const others = api.entries()
  const { tenantEntries } = DEFAULT_RETENTION
  const create = (): Promise<unknown> => api.call('CreateVolume', volume('c'), adminOf('shop'))
  for (let done = 0; done < tenantEntries + 200; done += 100) {
    await Promise.all(Array.from({ length: 100 }, create))
  }

  expect(api.entries()).toHaveLength(tenantEntries + 2)
  expect(api.entries().slice(0, 2)).toEqual(others)
  expect((await api.list({})).expiredSequence).toBe(BigInt(api.entries()[2]!.sequence - 1))
  expect((await api.list({}, adminOf('bank'))).expiredSequence).toBe(0n)
})

it('expires entries by age', async () => {
  await api.call('CreateVolume', volume('old'))
  await cluster.wait(120)
  await api.call('CreateVolume', volume('new'))

  const { now } = cluster.clock
  const laterMs = DEFAULT_RETENTION.days * 86_400_000 - 100_000
  vi.spyOn(cluster.clock, 'now').mockImplementation(() => now() + laterMs)
  await cluster.wait(60)
  expect(api.entries()).toMatchObject([{ target: 'new' }])
})

it('a client that pages through the audit log gets each entry once, even across a leader change and a cluster restore', async () => {
  const shipped: string[] = []
  let afterSequence = '0'

  async function ship(): Promise<void> {
    const page = await api.list({ afterSequence, pageSize: 2 })
    shipped.push(...page.entries.map(({ target }) => target))
    afterSequence = String(page.lastSequence)
    if (page.more) await ship()
  }

  const backup = await cluster.records()
  for (const name of 'abc') await api.call('CreateVolume', volume(name))
  await ship()
  await api.call('CreateVolume', volume('d'))
  await cluster.restart(await cluster.records())
  await api.call('CreateVolume', volume('e'))
  await ship()
  await cluster.restart(backup)
  await cluster.clock.advance(1)
  await ship()
  await api.call('CreateVolume', volume('f'))
  await ship()
  expect(shipped.join('')).toBe('abcdef')
})

it('withholds a response if its audit entry cannot be stored, except for a cluster backup', async () => {
  await api.call('CreateVolume', volume('a'))
  const full = new KeelsonError('RESOURCE_EXHAUSTED', 'disk full')
  vi.spyOn(cluster.term().audit!, 'append').mockRejectedValue(full)
  await expect(api.call('CreateVolume', volume('a'))).rejects.toMatchObject({
    reason: 'outcome-unknown',
  })
  expect(await api.call('BackupCluster', {})).toHaveProperty('data')
})

it('delays a tenant over its rate limit, then refuses it, and affects nobody else', async () => {
  const { call, entries } = auditedApi(cluster, 10)
  const results = { done: 0, 'rate-limited': 0 }
  for (let index = 0; index < 160; index++) {
    call('ListVolumes', {}, adminOf('shop')).then(
      () => results.done++,
      ({ reason }: { reason: 'rate-limited' }) => results[reason]++,
    )
  }

  await expect.poll(() => results).toEqual({ done: 100, 'rate-limited': 10 })
  expect(entries().at(-1)).toMatchObject({ outcome: 'Denied', code: 'RESOURCE_EXHAUSTED' })
  await call('ListVolumes', {}, adminOf('bank'))
  for (let index = 0; index < 200; index++) await call('ListVolumes', {})
  await expect(call('WriteConsole', {}, adminOf('shop'))).rejects.toThrow('session is closed')
  await cluster.clock.advance(1_000)
  await expect.poll(() => results.done).toBe(110)
  await cluster.clock.advance(4_000)
  await expect.poll(() => results.done).toBe(150)
})
