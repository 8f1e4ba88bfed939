/** Prunes events, finished operations and expired tokens. */
import type { Event, Operation } from '@keelson/shared/model'
import {
  createDraft,
  createSurplusFinder,
  type Draft,
  eventId,
  eventShare,
  isEndedOidcSession,
  MAXIMUM_WRITES,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { mayBeRetried } from '../../common/request-id.ts'

/** Expired join tokens are kept this long, so that a late node gets "expired", not "unknown". */
const KEEP_EXPIRED_TOKENS_MS = 24 * 3600 * 1000
const MAX_TOKENS_PER_CALL = 10

const surplusEvents = createSurplusFinder<Event>({
  shareOf: eventShare,
  orderOf: ({ sequence }) => sequence,
})

const surplusOperations = createSurplusFinder<Operation>({
  // Running operations are never pruned. Others count per tenant, or per kind if they have none.
  shareOf: ({ kind, meta, phase }) => (phase === 'Running' ? undefined : meta.tenant || `/${kind}`),
  orderOf: ({ finishedAt = 0 }) => finishedAt,
})

/**
 * Deletes the oldest events and finished operations beyond the numbers to keep, which apply per
 * top-level tenant, and deletes expired tokens. Each type of record gets only a part of the
 * transaction's write limit, so a large backlog takes several calls.
 */
export function decidePruneHistory(state: StateView, command: CommandOf<'PruneHistory'>): Decision {
  const draft = createDraft(state, command.stamp)

  // Always keep the newest event: after a restart, event numbering continues from its number.
  const events = surplusEvents(state, state.events, command.keepEvents).filter(
    ({ sequence }) => sequence !== state.lastEventSequence,
  )

  for (const { sequence } of events.slice(0, MAXIMUM_WRITES / 3)) {
    draft.remove('event', eventId(sequence))
  }

  // An operation stays while its request may be retried, or else the retry would act again.
  const operations = surplusOperations(state, state.operations, command.keepOperations).filter(
    (operation) => !mayBeRetried(operation, command.stamp.now),
  )

  // A rebalance record is removed with its operation, so an operation may take two writes.
  for (const { meta } of operations.slice(0, MAXIMUM_WRITES / 4)) {
    draft.remove('operation', meta.name)
    if (state.rebalances.has(meta.name)) draft.remove('rebalance', meta.name)
  }

  removeExpiredTokens(state, draft, command.stamp.now)
  return draft.decision({ name: eventId(state.lastEventSequence) })
}

/** Removes a batch of long-expired join and user tokens, and of ended single sign-on sessions. */
function removeExpiredTokens(state: StateView, draft: Draft, now: number): void {
  const isLongExpired = (expiresAt: number): boolean => expiresAt + KEEP_EXPIRED_TOKENS_MS < now

  const joinTokens = [...state.joinTokens.values()].filter((token) =>
    isLongExpired(token.expiresAt),
  )

  for (const { id } of joinTokens.slice(0, MAX_TOKENS_PER_CALL)) draft.remove('joinToken', id)

  const userTokens = [...state.userTokens.values()].filter(
    (token) => isEndedOidcSession(state, token, now) || isLongExpired(token.expiresAt ?? Infinity),
  )

  for (const { id } of userTokens.slice(0, MAX_TOKENS_PER_CALL)) draft.remove('userToken', id)
}
