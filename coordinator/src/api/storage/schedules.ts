/** The gRPC handlers of ScheduleService, for scheduled snapshots, backups and restore tests. */
import type { ScheduleServiceService } from '@keelson/shared/api'
import { backupCoverageCodec, backupSummaryCodec } from '@keelson/shared/codec'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { parseSelector } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { backupCoverage, schedules, summarizeCoverage } from '../../kinds/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { decodeToken, encodeToken, pageSize } from '../listing/index.ts'
import { authorizeMutation } from '../mutation.ts'
import { presentCommitted, resourceHandlers } from '../resource.ts'
import type { CurrentTerm } from '../term.ts'

/** ScheduleService. */
export function scheduleHandlers(
  current: CurrentTerm,
  clock: Clock,
): ServiceHandlers<typeof ScheduleServiceService> {
  return {
    ...resourceHandlers(current, schedules),

    async runSchedule(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      return {
        schedule: presentCommitted(
          term,
          schedules,
          request.name,
          await submit('RunSchedule', request),
        ),
      }
    },

    async listBackupCoverage(request, context) {
      requireReadAccess(context)
      const { atRisk, labelSelector, pageToken, tenant } = request
      const { pipeline, whole = pipeline.state } = current(context)
      const hasLabels = parseSelector(labelSelector)
      const after = pageToken === '' ? '' : decodeToken(pageToken)
      const selected = backupCoverage(whole, clock.now(), pipeline.state).filter(
        (row) => (tenant === '' || row.tenant === tenant) && hasLabels(row.meta.labels),
      )

      const rows = selected.filter(
        (row) => row.subject > after && (!atRisk || row.overdue || row.backupCount === 0),
      )

      const page = rows.slice(0, pageSize(request.pageSize))
      await pipeline.settled()
      return {
        sources: page.map((row) => backupCoverageCodec.write(row)),
        nextPageToken: rows.length > page.length ? encodeToken(page.at(-1)!.subject) : '',
        summary: backupSummaryCodec.write(summarizeCoverage(selected)),
      }
    },
  }
}
