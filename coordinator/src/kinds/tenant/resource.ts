/** Defines the API resource for tenants. */
import { tenantCodec } from '@keelson/shared/codec'
import { isWithin } from '@keelson/shared/model'
import { defineResource } from '../kind.ts'
import { withSums } from './present.ts'

/** Tenants in the API. */
export const tenants = defineResource({
  message: 'Tenant',
  kind: 'tenant',
  noun: 'tenant',
  codec: tenantCodec,
  derived: ['status'],
  present: (tenant, { state }) => withSums(tenant, state),
  selects({ ancestor = '' }) {
    return ({ meta }) =>
      ancestor === '' || (meta.name !== ancestor && isWithin(meta.name, ancestor))
  },
})
