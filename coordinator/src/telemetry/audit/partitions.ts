/**
 * Assigns audit entries to size-limited partitions by caller, so that a flood evicts only entries
 * of its own partition.
 */
import type { AuditEntry } from '@keelson/shared/model'

/** An entry that has no position yet. */
export type AuditDraft = Omit<AuditEntry, 'sequence' | 'time'>

/** How long entries are kept, and how many in each partition. */
export interface AuditRetention {
  /** 0 disables the log. */
  readonly days: number
  readonly clusterEntries: number
  readonly tenantEntries: number
  /** For partitions of refused, failed or anonymous calls. */
  readonly untrustedEntries: number
}

/** Every coordinator holds all entries in memory. */
export const DEFAULT_RETENTION: AuditRetention = {
  days: 90,
  clusterEntries: 20_000,
  tenantEntries: 5_000,
  untrustedEntries: 2_000,
}

/** Such as "shop/admin/ok". Callers cannot add partitions, because tenants cannot issue tokens. */
export function auditPartitionKey({ actor, outcome, role, tenant }: AuditDraft): string {
  const caller = role || actor.split('/')[0] || 'several'
  return `${tenant || '-'}/${caller}/${outcome === 'Succeeded' ? 'ok' : 'error'}`
}

/** Whether a caller without any permission can cause such an entry. */
export function isUntrusted({ actor, outcome }: AuditDraft): boolean {
  return outcome !== 'Succeeded' || actor === 'anonymous'
}

/** The capacity of an entry's partition. */
export function partitionCapacity(entry: AuditDraft, retention: AuditRetention): number {
  if (isUntrusted(entry)) return retention.untrustedEntries
  return entry.tenant === '' ? retention.clusterEntries : retention.tenantEntries
}
