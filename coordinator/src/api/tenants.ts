import type { TenantServiceService } from '@keelson/shared/api'
import {
  int64,
  required,
  tenantResourcesCodec,
  tenantSpecCodec,
  tenantUsageCodec,
} from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { isWithin } from '@keelson/shared/model'
import {
  admitNamed,
  admitOwner,
  admitTenantSpec,
  checkTenantName,
  tenants,
  usageRows,
} from '../kinds/index.ts'
import { reader } from './access.ts'
import { changing } from './changing.ts'
import { decodeToken, encodeToken, pageSize } from './listing/index.ts'
import { left, resourceHandlers } from './resource.ts'
import type { CurrentTerm } from './term.ts'

const DAY = /^\d{4}-\d{2}-\d{2}$/
const DEFAULT_ROWS = 500

/** TenantService. */
export function tenantHandlers(current: CurrentTerm): ServiceHandlers<typeof TenantServiceService> {
  const specOf = required(tenantSpecCodec)
  return {
    ...resourceHandlers(current, tenants),

    async createTenant(request, context) {
      const { submit, term } = changing(current, context)
      const name = checkTenantName(request.name)
      const { kubernetes } = request
      const committed = await submit('CreateTenant', {
        ...admitNamed(request),
        spec: admitTenantSpec(name, specOf.read(request.spec, 'spec')),
        ...admitOwner({ kubernetes }),
      })
      return { tenant: left(term, tenants, name, committed) }
    },

    async updateTenant(request, context) {
      const { submit, term } = changing(current, context)
      const { dryRun, kubernetes, name, removeLabels, setLabels, spec } = request
      const expectedResourceVersion = int64.read(
        request.expectedResourceVersion,
        'expected_resource_version',
      )
      if (spec && expectedResourceVersion === 0)
        throw new KeelsonError(
          'INVALID_ARGUMENT',
          'expected_resource_version: is required when replacing the whole spec',
        )
      const committed = await submit('UpdateTenant', {
        name,
        setLabels,
        removeLabels,
        dryRun,
        expectedResourceVersion,
        ...(spec && { spec: admitTenantSpec(name, specOf.read(spec, 'spec')) }),
        ...admitOwner({ kubernetes }),
      })
      return { tenant: left(term, tenants, name, committed) }
    },

    async deleteTenant({ dryRun, force, name }, context) {
      const { submit, term } = changing(current, context)
      const before = left(term, tenants, name, { record: () => undefined })
      await submit('DeleteTenant', { name, dryRun, force })
      return { tenant: before }
    },

    async grantQuota({ enforced, tenant, used }, context) {
      const resources = required(tenantResourcesCodec)
      const { outcome } = await changing(current, context).submit('GrantQuota', {
        tenant,
        enforced: resources.read(enforced, 'enforced'),
        used: resources.read(used, 'used'),
      })
      return { limits: tenantResourcesCodec.write(outcome.limits!) }
    },

    async listTenantUsage({ fromDay, pageSize: asked, pageToken, tenant, toDay }, context) {
      reader(context)
      const { pipeline } = current(context)
      for (const [name, day] of Object.entries({ from_day: fromDay, to_day: toDay }))
        if (day !== '' && !DAY.test(day))
          throw new KeelsonError(
            'INVALID_ARGUMENT',
            `${name}: "${day}" is not a date such as "2026-12-24"`,
          )
      const after = pageToken === '' ? '' : decodeToken(pageToken)
      const limit = pageSize(asked, DEFAULT_ROWS)
      const rows = []
      let nextPageToken = ''
      const query = {
        fromDay,
        toDay: toDay || '9999',
        isMeant: (name: string) => isWithin(name, tenant),
      }
      for (const row of usageRows(pipeline.state, query)) {
        const key = `${row.tenant}/${row.day}`
        if (key <= after) continue
        if (rows.length === limit) {
          const last = rows.at(-1)!
          nextPageToken = encodeToken(`${last.tenant}/${last.day}`)
          break
        }
        rows.push(row)
      }
      await pipeline.settled()
      return { usage: rows.map((row) => tenantUsageCodec.write(row)), nextPageToken }
    },
  }
}
