/** Prometheus metrics of the audit log and the rate limit. */
import type { Term } from '../../api/index.ts'
import { gauge, type Metric } from './exposition.ts'

/** The counters restart with each term. */
export function auditMetrics({ audit, pipeline, rateLimited }: Term): readonly Metric[] {
  return [
    gauge('audit_entries', 'Number of entries in the audit log.', [
      { value: pipeline.state.table('securityAudit').size },
    ]),
    {
      name: 'keelson_audit_calls_total',
      help: 'Audited calls by outcome, including those in summaries.',
      type: 'counter',
      samples: Object.entries(audit?.counts ?? {}).map(([outcome, value]) => ({
        labels: { outcome },
        value,
      })),
    },
    {
      name: 'keelson_rate_limited_requests_total',
      help: 'Requests that a rate limit delayed or refused. Unauthenticated ones have no tenant.',
      type: 'counter',
      samples: [...(rateLimited ?? [])].map(([tenant, value]) => ({ labels: { tenant }, value })),
    },
  ]
}
