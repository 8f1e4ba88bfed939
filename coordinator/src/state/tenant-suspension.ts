/** Whether a tenant is suspended or being deleted. Descendants inherit both. */
import { type Tenant, type TenantSuspension, tenantAncestry } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'

function lineOf(state: StateView, tenant: string): Tenant[] {
  return tenantAncestry(tenant).flatMap((name) => state.table('tenant').get(name) ?? [])
}

/** The nearest suspension. It stops VMs if any of those that apply does. */
export function suspensionOf(state: StateView, tenant = ''): TenantSuspension | undefined {
  const all = lineOf(state, tenant).flatMap(({ status }) => status.suspension ?? [])
  return all[0] && { ...all[0], stopVms: all.some(({ stopVms }) => stopVms) }
}

/** The tenant or ancestor whose cascading deletion is running. */
export function deletingTenantOf(state: StateView, tenant = ''): string | undefined {
  return lineOf(state, tenant).find(({ meta }) => meta.deletionRequestedAt !== undefined)?.meta.name
}
