import { IsolationLevel, TenantSpec } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { ISOLATION_LEVELS, toCoordinatorSpec, toObjectSpec } from './spec.ts'

it.each(ISOLATION_LEVELS)('says all that is wanted, and takes it back: %s', (isolationLevel) => {
  const spec = {
    allowedStorageClasses: ['gold'],
    isolationLevel,
    nodeSelector: 'pool=shop',
    resourceQuotas: { storage: '5Gi' },
  }

  expect(toObjectSpec(TenantSpec.fromPartial(toCoordinatorSpec(spec)))).toEqual(spec)
})

it('leaves what an object does not say', () => {
  expect(Object.keys(toCoordinatorSpec({}))).toEqual(['quota'])
  expect(toCoordinatorSpec({ nodeSelector: '' })).toMatchObject({ nodeSelector: '' })
  expect(toCoordinatorSpec({ isolationLevel: 'Host' })).toMatchObject({
    isolationLevel: IsolationLevel.ISOLATION_LEVEL_HOST,
  })
})
