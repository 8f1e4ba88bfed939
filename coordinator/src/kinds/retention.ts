/** Expires idempotency keys and former names. One tenant cannot push out those of another. */
import { MAXIMUM_WRITES, type StateView, type Write } from '../state/index.ts'
import type { CommandOf, Decision } from './common/command.ts'

declare module './common/command.ts' {
  interface Commands {
    readonly ExpireRecords: object
  }
}

const DAY_MS = 86_400_000
const RETENTION = [
  { kind: 'idempotencyKey', maxAgeMs: DAY_MS, maxPerTenant: 10_000 },
  { kind: 'formerName', maxAgeMs: 365 * DAY_MS, maxPerTenant: 10_000 },
] as const

/** The deletions that are due. */
export function expiredRecords(state: StateView, now: number): Write[] {
  return RETENTION.flatMap(({ kind, maxAgeMs, maxPerTenant }) => {
    const table = state.table(kind)
    const rows = table.sortedIds().map((id) => ({ id, record: table.get(id)! }))
    return [...Map.groupBy(rows, ({ record }) => record.tenant).values()].flatMap((own) => {
      if (own.length > maxPerTenant) own.sort((a, b) => b.record.time - a.record.time)
      return own
        .filter(({ record }, index) => index >= maxPerTenant || record.time + maxAgeMs < now)
        .map(({ id }): Write => ({ kind, id, value: undefined }))
    })
  })
}

/** Deletes as many as fit in one transaction. */
export function decideExpireRecords(
  state: StateView,
  { stamp }: CommandOf<'ExpireRecords'>,
): Decision {
  const writes = expiredRecords(state, stamp.now).slice(0, MAXIMUM_WRITES)
  return { writes, outcome: { name: '' } }
}
