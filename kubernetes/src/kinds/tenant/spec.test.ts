import { IsolationLevel, TenantSpec } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { ISOLATION_LEVELS, toCoordinatorSpec, toObjectSpec } from './spec.ts'

it.each(ISOLATION_LEVELS)('round-trips a spec with the isolation level %s', (isolationLevel) => {
  const spec = {
    allowedStorageClasses: ['gold'],
    isolationLevel,
    nodeSelector: 'pool=shop',
    resourceQuotas: { storage: '5Gi' },
  }

  expect(toObjectSpec(TenantSpec.fromPartial(toCoordinatorSpec(spec)))).toEqual(spec)
})

it('omits settings that the Tenant object does not specify', () => {
  expect(Object.keys(toCoordinatorSpec({}))).toEqual(['quota'])
  expect(toCoordinatorSpec({ nodeSelector: '' })).toMatchObject({ nodeSelector: '' })
  expect(toCoordinatorSpec({ isolationLevel: 'Host' })).toMatchObject({
    isolationLevel: IsolationLevel.ISOLATION_LEVEL_HOST,
  })
})
