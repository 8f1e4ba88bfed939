/** Expires idempotency keys and former names. One tenant cannot push out those of another. */

import {
  createSurplusFinder,
  createTally,
  isAllowanceUsed,
  MAXIMUM_WRITES,
  type StateView,
  type TenantAllowance,
  type Write,
} from '../../state/index.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { RETRY_PERIOD_MS, refuseTooManyIds } from '../common/request-id.ts'
import type { FormerName } from './former-names.ts'

declare module '../common/command.ts' {
  interface Commands {
    readonly ExpireRecords: object
  }
}

const MAX_AGE_MS = { idempotencyKey: RETRY_PERIOD_MS, formerName: 365 * 86_400_000 } as const
const IDEMPOTENCY_KEYS: TenantAllowance = { limit: 100_000, reserved: 1_000 }
/** For a top-level tenant and its descendants together. */
const MAX_FORMER_NAMES = 10_000

const findSurplusNames = createSurplusFinder<FormerName>({
  shareOf: ({ tenant }) => tenant || '/',
  orderOf: ({ time }) => time,
  totalFactor: Number.POSITIVE_INFINITY,
})

const countKeys = createTally(({ tenant }: { readonly tenant: string }) => tenant)

/** Raises RESOURCE_EXHAUSTED unless another idempotency key of the tenant can be remembered. */
export function requireKeyAllowance(state: StateView, tenant: string): void {
  if (isAllowanceUsed(countKeys(state.table('idempotencyKey')), tenant, IDEMPOTENCY_KEYS)) {
    refuseTooManyIds(tenant, 'idempotency key', IDEMPOTENCY_KEYS)
  }
}

/** Deletions that are due, as many as fit in one transaction. */
export function expiredRecords(state: StateView, now: number): Write[] {
  const expired: Write[] = []

  for (const kind of ['idempotencyKey', 'formerName'] as const) {
    for (const [id, { time }] of state.table(kind).entries()) {
      if (time + MAX_AGE_MS[kind] < now) expired.push({ kind, id, value: undefined })
      if (expired.length === MAXIMUM_WRITES) return expired
    }
  }

  return expired.length > 0 ? expired : surplusNames(state).slice(0, MAXIMUM_WRITES)
}

function surplusNames(state: StateView): Write[] {
  const table = state.table('formerName')
  const surplus = new Set(findSurplusNames(state, table, MAX_FORMER_NAMES))
  if (surplus.size === 0) return []

  return [...table.entries()]
    .filter(([, name]) => surplus.has(name))
    .map(([id]): Write => ({ kind: 'formerName', id, value: undefined }))
}

/** Deletes as many as fit in one transaction. */
export function decideExpireRecords(
  state: StateView,
  { stamp }: CommandOf<'ExpireRecords'>,
): Decision {
  const writes = expiredRecords(state, stamp.now)
  return { writes, outcome: { name: '' } }
}
