/** Defines the API resource for tenants. */
import { tenantCodec } from '@keelson/shared/codec'
import { isWithin } from '@keelson/shared/model'
import { defineResource } from '../../kind.ts'
import { withUsageTotals } from './present.ts'

/** Tenants in the API. */
export const tenants = defineResource({
  message: 'Tenant',
  kind: 'tenant',
  codec: tenantCodec,
  convergence: { unchecked: 'only its deletion takes time, and that is an operation' },
  derived: ['status'],
  present: (tenant, { state }) => withUsageTotals(tenant, state),
  selects({ ancestor = '' }) {
    return ({ meta }) =>
      ancestor === '' || (meta.name !== ancestor && isWithin(meta.name, ancestor))
  },
})
