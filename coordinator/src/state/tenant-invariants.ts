/**
 * Checks that tenants' incremental quota sums match a full recount, and that every tenant's
 * ancestors exist.
 */
import { tenantAncestry, type Violation } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import { createTenantIndex, QUOTA_KINDS } from './tenant-index.ts'

type Report = (rule: Violation['rule'], subject: string, message: string) => void

/** Quotas are checked against incremental sums, which must match a full recount. */
function sumsMatchRecount(state: StateView, report: Report): void {
  const { tenancy } = state
  const rebuilt = createTenantIndex()
  for (const kind of ['tenant', ...QUOTA_KINDS] as const) {
    for (const [id, value] of state.table(kind).entries()) {
      rebuilt.replace({ kind, id, value } as Parameters<typeof rebuilt.replace>[0], undefined)
    }
  }

  for (const name of new Set([...rebuilt.names(), ...tenancy.names()])) {
    const [actual, expected] = [tenancy, rebuilt].map((index) => index.standing(name))
    const keys = [actual!, expected!].flatMap((standing) =>
      Object.values(standing).flatMap((amounts) => [...amounts.keys()]),
    )

    for (const key of new Set(keys)) {
      const [load, sum] = [tenancy, rebuilt].map((index) => index.load(name, key))
      if (load !== sum) report('tenant-sums', `tenant/${name}`, `${key} is ${load}, not ${sum}`)
    }
  }
}

/** Names make the tree, so each of them has to be there. */
function ancestorsAreThere(state: StateView, report: Report): void {
  const tenants = state.table('tenant')
  for (const name of tenants.sortedIds()) {
    for (const above of tenantAncestry(name)) {
      if (!tenants.has(above)) report('tenant-parent-exists', `tenant/${name}`, `no "${above}"`)
    }
  }
}

/** Checked with all others. */
export const TENANT_INVARIANTS = [sumsMatchRecount, ancestorsAreThere] as const
