import { IsolationLevel, TenantSpec } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { ISOLATION_LEVELS, toCoordinatorSpec, toObjectSpec } from './spec.ts'

it.each(ISOLATION_LEVELS)(
  "a Tenant spec with the isolation level %s is unchanged after conversion to the coordinator's format and back",
  (isolationLevel) => {
    const spec = {
      allowedStorageClasses: ['gold'],
      isolationLevel,
      nodeSelector: 'pool=shop',
      resourceQuotas: { storage: '5Gi' },
    }

    expect(toObjectSpec(TenantSpec.fromPartial(toCoordinatorSpec(spec)))).toEqual(spec)
  },
)

it('the tenant spec for the coordinator omits settings that the Tenant object does not specify', () => {
  expect(Object.keys(toCoordinatorSpec({}))).toEqual(['quota'])
  expect(toCoordinatorSpec({ nodeSelector: '' })).toMatchObject({ nodeSelector: '' })
  expect(toCoordinatorSpec({ isolationLevel: 'Host' })).toMatchObject({
    isolationLevel: IsolationLevel.ISOLATION_LEVEL_HOST,
  })
})
