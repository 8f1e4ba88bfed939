/** The Prometheus metric of the traffic in tenants' usage records. */
import type { StateView } from '../../state/index.ts'
import type { Metric, Sample } from './exposition.ts'

const SERIES = [
  ['sentBytes', 'all', 'sent'],
  ['receivedBytes', 'all', 'received'],
  ['externalSentBytes', 'external', 'sent'],
  ['externalReceivedBytes', 'external', 'received'],
] as const

/** Sums each tenant's latest month. */
export function tenantTrafficMetric(state: StateView): Metric {
  const months = state.table('tenantUsage')
  const samples = state
    .table('tenant')
    .sortedIds()
    .flatMap((tenant) => {
      const latest = months.get(months.idsWithPrefix(`${tenant}/`).at(-1) ?? '')
      const days = Object.values(latest?.days ?? {})
      return SERIES.map(
        ([key, scope, direction]): Sample => ({
          labels: { tenant, scope, direction },
          value: days.reduce((sum, day) => sum + (day[key] ?? 0), 0),
        }),
      )
    })

  return {
    name: 'keelson_tenant_traffic_bytes_total',
    help: 'Traffic of the tenant without descendants, as in its usage report. Resets each month.',
    type: 'counter',
    samples,
  }
}
