/** The gRPC handlers of EventService. */
import type { EventServiceService } from '@keelson/shared/api'
import { eventCodec, int64 } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { type Event, eventMessage } from '@keelson/shared/model'
import { eventsAfter, type StateView } from '../../state/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { pageSize } from '../listing/index.ts'
import type { CurrentTerm } from '../term.ts'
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
      const { pipeline } = current(context)
      const matches = eventMatcher(request)
      const revision = pipeline.state.revision
      const earlier =
        request.afterSequence === undefined
          ? []
          : kept(pipeline.state, int64.read(request.afterSequence, 'after_sequence')).filter(
              matches,
            )
      await pipeline.settled()
      for (const event of earlier) yield { event: shown(event) }
      for await (const { changes } of pipeline.feed.follow(revision, context.signal))
        for (const change of changes)
          if (change.kind === 'event' && change.value && matches(change.value))
            yield { event: shown(change.value) }
    },
  }
}

/** Older versions kept messages of any length. */
function shown(event: Event) {
  return eventCodec.write({ ...event, message: eventMessage(event.message) })
}

/** Every event after the sequence; OUT_OF_RANGE when some of them are pruned. */
function kept(state: StateView, sequence: number): Event[] {
  const oldest = state.events.get(state.events.sortedIds()[0] ?? '')?.sequence ?? 1
  if (sequence + 1 < oldest)
    throw new KeelsonError(
      'OUT_OF_RANGE',
      `some events after sequence ${sequence} have expired; the oldest available is ${oldest}`,
      { reason: 'compacted' },
    )
  return eventsAfter(state, sequence)
}
