/** AuditService: lists audit log entries. */
import type { AuditServiceService, ListAuditEntriesRequest } from '@keelson/shared/api'
import { auditEntryCodec, auditOutcomeCodec, int64 } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { type AuditEntry, isWithin, matchesName } from '@keelson/shared/model'
import { type AuditExpiry, eventId, lowerBound, type StateView } from '../../state/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { pageSize } from '../listing/index.ts'
import { tenantOf } from '../tenancy/index.ts'
import type { CurrentTerm } from '../term.ts'

const DEFAULT_ENTRIES = 100

/** Only the leader answers, because a reader's position must never pass an entry. */
export function auditHandlers(current: CurrentTerm): ServiceHandlers<typeof AuditServiceService> {
  return {
    async listAuditEntries(request, context) {
      requireReadAccess(context)
      const { audit, pipeline } = current()
      if (!audit?.isActive()) throw inactive()

      const { state } = pipeline
      const { afterSequence } = request

      // After a restore, a reader is ahead of the log until the next entry.
      const newest = Math.max(
        audit.lastSequence(),
        int64.read(afterSequence ?? 0n, 'after_sequence'),
      )

      const isVisible = visibleTo(state, tenantOf(context))
      const matches = matcherOf(request)
      const { entries, more } = pageOf(state, request, (one) => isVisible(one) && matches(one))
      const expired = [...state.table('securityAuditExpiry').values()].filter(isVisible)
      await pipeline.settled()
      return {
        entries: entries.map((entry) => auditEntryCodec.write(entry)),
        more,
        lastSequence: BigInt(
          more && afterSequence !== undefined ? entries.at(-1)!.sequence : newest,
        ),
        expiredSequence: BigInt(expired.reduce((max, one) => Math.max(max, one.sequence), 0)),
      }
    },
  }
}

function inactive(): KeelsonError {
  return new KeelsonError('FAILED_PRECONDITION', 'the audit log is not active', {
    details: ['the coordinator runs with --audit-days 0'],
  })
}

/** A tenant does not see the entries of an earlier tenant with the same name. */
function visibleTo(state: StateView, tenant: string | undefined): (one: AuditExpiry) => boolean {
  if (tenant === undefined) return () => true

  const since = state.table('tenant').get(tenant)?.meta.createdAt ?? Infinity
  return (one) => one.time >= since && isWithin(one.tenant, tenant)
}

function matcherOf(request: ListAuditEntriesRequest): (entry: AuditEntry) => boolean {
  const { actor, address, target, tenant } = request
  const method = request.method.toLowerCase()
  const outcome = request.outcome ? auditOutcomeCodec.read(request.outcome, 'outcome') : undefined
  const since = request.since?.getTime() ?? 0
  return (entry) =>
    entry.time >= since &&
    (!outcome || entry.outcome === outcome) &&
    (!actor || entry.actor === actor || entry.actor === `user/${actor}`) &&
    (!address || entry.address === address) &&
    (!tenant || isWithin(entry.tenant, tenant)) &&
    (!method || entry.method.toLowerCase().includes(method)) &&
    (!target || matchesName(target, entry.target, entry.tenant))
}

function pageOf(
  state: StateView,
  request: ListAuditEntriesRequest,
  matches: (entry: AuditEntry) => boolean,
): { entries: AuditEntry[]; more: boolean } {
  const { afterSequence: after, beforeSequence: before } = request
  const limit = pageSize(request.pageSize, DEFAULT_ENTRIES)
  const table = state.table('securityAudit')
  const ids = table.sortedIds()
  const start = lowerBound(ids, eventId(Number(after ?? 0n) + 1))
  const end = before ? lowerBound(ids, eventId(int64.read(before, 'before_sequence'))) : ids.length
  const isForward = after !== undefined
  const found: AuditEntry[] = []
  for (let step = 0; step < end - start && found.length <= limit; step++) {
    const entry = table.get(ids[isForward ? start + step : end - 1 - step]!)!
    if (matches(entry)) found.push(entry)
  }

  const entries = found.slice(0, limit)
  return { entries: isForward ? entries : entries.reverse(), more: found.length > limit }
}
