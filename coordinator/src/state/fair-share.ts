/**
 * Divides limited capacity among tenants, so that none loses its part to another's activity, and
 * none gains by creating descendants.
 */
import { ROOT_TENANT, tenantAncestry, topLevelTenant } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import { createGrouping, createTally } from './selections.ts'
import type { ReadonlyTable } from './table.ts'

/** Limits something that cannot be taken back, such as an open stream or a request ID. */
export interface TenantAllowance {
  /** For a top-level tenant and its descendants together. */
  readonly limit: number
  /** What each of them may hold even if the others have reached the limit. */
  readonly reserved: number
}

/** Whether a tenant may hold no more, given what each tenant holds. Administrators always may. */
export function isAllowanceUsed(
  counts: ReadonlyMap<string, number>,
  tenant: string,
  { limit, reserved }: TenantAllowance,
): boolean {
  if (tenant === '' || (counts.get(tenant) ?? 0) < reserved) return false

  const top = topLevelTenant(tenant)
  let total = 0
  for (const [other, count] of counts) {
    if (other.startsWith(top) && topLevelTenant(other) === top) total += count
  }

  return total >= limit
}

/** How the records of a history, such as events, are accounted. */
export interface History<T> {
  /** A tenant, or "/" and a topic for the cluster's own records. Undefined for what must stay. */
  shareOf(record: T): string | undefined
  /** Records with a lower value expire first. */
  orderOf(record: T): number
  /** All tenants together keep this many times as much as one, which bounds memory. Default 5. */
  readonly totalFactor?: number
}

/** Finds the records beyond `keep` for the cluster and for each top-level tenant. */
export type FindSurplus<T> = (state: StateView, table: ReadonlyTable<T>, keep: number) => T[]

const UNCOUNTED = ''

interface Share {
  readonly name: string
  readonly count: number
  /** Its position in the tree of tenants, from the top. */
  readonly path: readonly string[]
}

/** Shares at one position, and how many of their records have to go. */
interface Cut {
  readonly shares: readonly Share[]
  readonly surplus: number
}

/** Wherever shares compete, the largest loses its oldest records first (max-min fairness). */
export function createSurplusFinder<T>({
  orderOf,
  shareOf,
  totalFactor = 5,
}: History<T>): FindSurplus<T> {
  const keyOf = (record: T): string => shareOf(record) ?? UNCOUNTED
  const countByShare = createTally(keyOf)
  const recordsOf = createGrouping(keyOf)

  return (state, table, keep) => {
    if (table.size <= keep) return []

    const ofCluster: Share[] = []
    const ofTenants: Share[] = []
    for (const [name, count] of countByShare(table)) {
      if (name.startsWith('/')) ofCluster.push({ name, count, path: [name] })
      else if (name !== UNCOUNTED) ofTenants.push({ name, count, path: pathOf(state, name) })
    }

    const cuts = [...divide(ofCluster, 0, keep), ...divide(ofTenants, 0, keep * totalFactor, keep)]
    return cuts.flatMap(({ shares, surplus }) =>
      shares
        .flatMap(({ name }) => recordsOf(table, name))
        .sort((a, b) => orderOf(a) - orderOf(b))
        .slice(0, surplus),
    )
  }
}

/** A deleted tenant's records count as its parent's, or they would keep a share forever. */
function pathOf(state: StateView, tenant: string): readonly string[] {
  return tenantAncestry(tenant)
    .filter((name) => name !== ROOT_TENANT && state.table('tenant').has(name))
    .reverse()
}

function divide(
  all: readonly Share[],
  depth: number,
  capacity: number,
  branchLimit: number = capacity,
): Cut[] {
  const branches = [...Map.groupBy(all, ({ path }) => path[depth] ?? '')]
    .map(([name, shares]) => ({ name, shares, count: totalOf(shares) }))
    .sort((a, b) => a.count - b.count || (a.name < b.name ? -1 : 1))

  const cuts: Cut[] = []
  let left = capacity
  for (const [index, { count, name, shares }] of branches.entries()) {
    // What the smaller branches have not used goes to the larger ones.
    const kept = Math.min(count, branchLimit, Math.floor(left / (branches.length - index)))
    left -= kept
    if (kept === count) continue

    if (name === '') cuts.push({ shares, surplus: count - kept })
    else cuts.push(...divide(shares, depth + 1, kept))
  }

  return cuts
}

function totalOf(shares: readonly Share[]): number {
  return shares.reduce((sum, { count }) => sum + count, 0)
}
