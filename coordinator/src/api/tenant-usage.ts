/** The method of TenantService that reports usage. */

import type { TenantServiceService } from '@keelson/shared/api'
import { tenantUsageCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { isWithin } from '@keelson/shared/model'
import { appUsageRows, usageRowKey, usageRows } from '../kinds/index.ts'
import { requireReadAccess } from './authorization.ts'
import { decodeToken, encodeToken, pageSize } from './listing/index.ts'
import { tenantOf } from './tenancy/index.ts'
import type { CurrentTerm } from './term.ts'

const DAY = /^\d{4}-\d{2}-\d{2}$/
const DEFAULT_ROWS = 500

/** Lists usage by tenant and day, in pages. */
export function tenantUsageHandlers(
  current: CurrentTerm,
): Pick<ServiceHandlers<typeof TenantServiceService>, 'listTenantUsage'> {
  return {
    async listTenantUsage(request, context) {
      const { byApp, fromDay, pageSize: asked, pageToken, tenant, toDay } = request
      requireReadAccess(context)
      const { admission, pipeline } = current(context)
      for (const [name, day] of Object.entries({ from_day: fromDay, to_day: toDay })) {
        if (day !== '' && !DAY.test(day)) {
          throw new KeelsonError(
            'INVALID_ARGUMENT',
            `${name}: "${day}" is not a date such as "2026-12-24"`,
          )
        }
      }

      const after = pageToken === '' ? '' : decodeToken(pageToken)
      const limit = pageSize(asked, DEFAULT_ROWS)
      const rows = []
      let nextPageToken = ''
      const createdAt = (name = ''): number =>
        pipeline.state.table('tenant').get(name)?.meta.createdAt ?? 0

      const query = {
        since: Math.max(createdAt(tenant), createdAt(tenantOf(context))),
        fromDay,
        toDay: toDay || '9999',
        includesTenant: (name: string) => isWithin(name, tenant),
      }

      const all = byApp
        ? appUsageRows(pipeline.state, query, admission.stamp('').now)
        : usageRows(pipeline.state, query)

      for (const row of all) {
        if (usageRowKey(row) <= after) continue

        if (rows.length === limit) {
          nextPageToken = encodeToken(usageRowKey(rows.at(-1)!))
          break
        }

        rows.push(row)
      }

      await pipeline.settled()
      return { usage: rows.map((row) => tenantUsageCodec.write(row)), nextPageToken }
    },
  }
}
