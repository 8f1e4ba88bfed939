/** Flags that many commands share. */
import { usageError } from '../errors/index.ts'
import { type Flag, negatable, repeated, text, toggle, wholeNumber } from './flags.ts'

/** For every verb that changes something. */
export const mutationFlags = {
  dryRun: toggle('validate and show what would happen, without changing anything'),
} as const

/** For commands whose work the nodes finish after the response. */
export const waitFlags = {
  wait: negatable('return immediately instead of waiting for completion'),
} as const

/** `--wait` for commands that scripts expect to return at once. `--no-wait` is accepted too. */
export function optionalWait(summary: string): Flag<boolean> {
  return { ...negatable(summary), absent: false }
}

/** For verbs whose retry would otherwise destroy data, or be refused for its name. */
export const safeRetryFlags = {
  requestId: text('id', 'idempotency key: repeating the command with the same ID changes nothing'),
} as const

/** For verbs that list. */
export const listingFlags = {
  selector: text('selector', 'filter by label selector, such as "rack=a,!spare"', {
    short: 'l',
  }),
  where: repeated(
    'condition',
    'filter by field value, such as status.phase=Degraded; if repeated, all must match',
    (condition) => condition,
  ),
  match: text('part', 'filter by a substring of the name'),
  limit: wholeNumber('count', 'maximum number of results', [1, 1_000_000]),
  all: toggle('fetch all pages (the default, unless --limit is given)'),
  sortBy: text('column', 'sort by a column, or by a field such as status.phase'),
  watch: toggle('keep watching for changes', { short: 'w' }),
} as const

/** For commands that delete a permanently lost resource. */
export function lostResourceFlags(what: string) {
  return {
    lost: toggle(
      `the ${what} is permanently lost: also remove its replicas from the cluster state`,
    ),
    acceptDataLoss: toggle('with --lost: accept losing volumes that have no other replica'),
  } as const
}

/**
 * The values of `lostResourceFlags`. Throws INVALID_ARGUMENT if data loss is accepted but nothing
 * is declared lost.
 */
export function checkLostResourceFlags<
  T extends { readonly lost: boolean; readonly acceptDataLoss: boolean },
>(flags: T): T {
  if (flags.acceptDataLoss && !flags.lost) throw usageError('--accept-data-loss requires --lost')
  return flags
}
