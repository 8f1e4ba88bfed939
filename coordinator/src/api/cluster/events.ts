/** The gRPC handlers of EventService. */
import type { EventServiceService } from '@keelson/shared/api'
import { eventCodec, int64 } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { type Event, eventMessage } from '@keelson/shared/model'
import { eventShare, eventsAfter } from '../../state/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { pageSize } from '../listing/index.ts'
import type { CurrentTerm, Term } from '../term.ts'
import { eventMatcher, eventPage } from './event-page.ts'

const DEFAULT_EVENTS = 100

/** EventService. */
export function eventHandlers(current: CurrentTerm): ServiceHandlers<typeof EventServiceService> {
  return {
    async listEvents(request, context) {
      requireReadAccess(context)
      const { pipeline } = current(context)
      const { afterSequence: after, beforeSequence: before, grouped, newestFirst } = request
      const { events, firstSequence } = eventPage(pipeline.state, {
        grouped,
        newestFirst,
        matches: eventMatcher(request),
        after: after === undefined ? undefined : int64.read(after, 'after_sequence'),
        before: before === undefined ? undefined : int64.read(before, 'before_sequence'),
        limit: pageSize(request.pageSize, DEFAULT_EVENTS),
      })

      const newest = events.at(newestFirst ? 0 : -1)
      const lastSequence = BigInt(newest?.sequence ?? pipeline.state.lastEventSequence)
      await pipeline.settled()
      return {
        events: events.map(shown),
        lastSequence,
        ...(firstSequence !== undefined && { firstSequence: BigInt(firstSequence) }),
      }
    },

    async *watchEvents(request, context) {
      requireReadAccess(context)
      const term = current(context)
      const { pipeline } = term
      const matches = eventMatcher(request)
      const revision = pipeline.state.revision
      const earlier =
        request.afterSequence === undefined
          ? []
          : kept(term, int64.read(request.afterSequence, 'after_sequence'), matches)

      await pipeline.settled()
      for (const event of earlier) yield { event: shown(event) }

      for await (const { changes } of pipeline.feed.follow(revision, context.signal)) {
        for (const change of changes) {
          if (change.kind === 'event' && change.value && matches(change.value)) {
            yield { event: shown(change.value) }
          }
        }
      }
    },
  }
}

/** Older versions kept messages of any length. */
function shown(event: Event) {
  return eventCodec.write({ ...event, message: eventMessage(event.message) })
}

/** The matching events after the sequence; OUT_OF_RANGE if some of them may have expired. */
function kept(
  { pipeline, whole = pipeline.state }: Term,
  sequence: number,
  matches: (event: Event) => boolean,
): Event[] {
  const later = eventsAfter(pipeline.state, sequence).filter(matches)
  if (sequence + eventsAfter(whole, sequence).length >= whole.lastEventSequence) return later

  // A share expires oldest first, so one that still has an earlier event has lost no later one.
  const intact = new Set<string>()
  for (const event of whole.events.values()) {
    if (event.sequence <= sequence + 1) intact.add(eventShare(event))
  }

  if (intact.size > 0 && later.every((event) => intact.has(eventShare(event)))) return later

  throw new KeelsonError('OUT_OF_RANGE', `some events after sequence ${sequence} have expired`, {
    reason: 'compacted',
    details: ['list the events again, and watch from there'],
  })
}
