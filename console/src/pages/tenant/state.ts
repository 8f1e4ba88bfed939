/** Derives a tenant's status label. */
import type { Tenant } from '@keelson/shared/model'
import type { StatusLabel } from '../../status-labels.ts'

export function tenantStatusLabel({ status }: Tenant): StatusLabel {
  const isOver = status.conditions.some(
    (one) => one.type === 'WithinQuota' && one.status === 'False',
  )
  if (status.phase === 'Deleting') return ['work', 'Being deleted']
  if (status.suspension) return ['warn', 'Suspended']
  return isOver ? ['warn', 'Over its quota'] : ['ok', 'In use']
}
