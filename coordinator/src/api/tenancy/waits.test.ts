import { expect, it } from 'vitest'
import type { WritablePipeline } from '../../store/commit/index.ts'
import { tenantRequest } from '../../testing/index.ts'
import { startCluster } from './fixture.ts'

const SHOP = { tenant: 'shop' }

it('a tenant sees why its operation is waiting, but not the remedy for administrators or names that belong to other tenants', async () => {
  const { ask, report, state, term } = await startCluster()
  for (const name of ['shop', 'bank']) await ask('CreateTenant', tenantRequest(name))

  const spec = { sizeBytes: String(2 ** 30), replicas: 1 }
  await ask('CreateVolume', { name: 'ledger', tenant: 'bank', spec })
  await ask('CreateVolume', { name: 'data', spec }, SHOP)
  await report()
  await ask('ResizeVolume', { name: 'data', sizeBytes: String(2 ** 31) }, SHOP)

  const operation = state.runningOperations()[0]!
  const { name } = operation.meta
  const waiting = {
    reason: `${operation.subject} to follow volume/ledger of bank`,
    remedy: 'keelson node delete n0 --lost',
    node: 'n0',
    since: 1,
    stalled: true,
  }

  const pipeline = term.pipeline as WritablePipeline
  await pipeline.append([{ kind: 'operation', id: name, value: { ...operation, waiting } }])

  for (const [method, request] of [
    ['GetOperation', { name }],
    ['ListOperations', {}],
  ] as const) {
    expect(JSON.stringify(await ask(method, request))).toContain(waiting.remedy)
    const answer = JSON.stringify(await ask(method, request, SHOP))
    expect(answer).toContain('volume/data to follow volume/… of …')
    expect(answer).not.toMatch(/ledger|bank|--lost/)
  }

  await expect(ask('CreateSnapshot', { name: 's', volume: 'data' }, SHOP)).rejects.toMatchObject({
    reason: 'in-use',
    details: [],
  })
  await expect(ask('ListOperations', { where: ['waiting.remedy!='] }, SHOP)).rejects.toMatchObject({
    code: 'PERMISSION_DENIED',
  })
})
