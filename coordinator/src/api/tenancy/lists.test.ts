import { expect, it } from 'vitest'
import { tenantRequest } from '../../testing/index.ts'
import { startCluster } from './fixture.ts'

const SPEC = { sizeBytes: String(2 ** 30), replicas: 1 }
const SHOP = { tenant: 'shop' }

it('a tenant filters, sorts and counts only its own resources', async () => {
  const { ask } = await startCluster()
  for (const name of ['shop', 'bank']) await ask('CreateTenant', tenantRequest(name))

  for (const [name, tenant] of [
    ['a', 'bank'],
    ['b', 'shop'],
    ['c', 'bank'],
    ['d', 'shop'],
  ]) {
    await ask('CreateVolume', { name, tenant, spec: SPEC })
  }

  const list = async (asker: object, request: object) => {
    const answer = await ask('ListVolumes', { countTotal: true, ...request }, asker)
    const { totalSize = 0, volumes = [] } = answer as {
      readonly totalSize?: number
      readonly volumes?: readonly { readonly meta: { readonly name: string } }[]
    }

    return [totalSize, ...volumes.map(({ meta }) => meta.name)]
  }

  const descending = { orderBy: '-meta.name' }
  expect(await list({}, descending)).toEqual([4, 'd', 'c', 'b', 'a'])
  expect(await list(SHOP, descending)).toEqual([2, 'd', 'b'])
  expect(await list(SHOP, { skip: 1 })).toEqual([2, 'd'])
  expect(await list(SHOP, { where: ['meta.tenant=bank'] })).toEqual([0])
  expect(await list({}, { where: ['meta.tenant=bank'], pageSize: 1 })).toEqual([2, 'a'])
})

it.each([
  { where: ['status.replicas.message=full'] },
  { where: ['meta.name=a', 'status.conditions.message!='] },
  { orderBy: '-status.conditions.message' },
])('a tenant cannot filter or sort by a redacted field: %j', async (request) => {
  const { ask } = await startCluster()
  await expect(ask('ListVolumes', request, SHOP)).rejects.toMatchObject({
    code: 'PERMISSION_DENIED',
    message: expect.stringMatching(/^a tenant cannot filter or sort by status\..*message$/),
  })
  expect(await ask('ListVolumes', { where: ['meta.labels.message=a'] }, SHOP)).toBeTruthy()
  expect(await ask('ListVolumes', request)).toBeTruthy()
})
