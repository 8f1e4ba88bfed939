/** Filters and paginates events in either direction, and collapses consecutive duplicates. */
import type { Event } from '@keelson/shared/model'
import { matchesSubject, ownedKindOf, splitSubject } from '../../kinds/index.ts'
import { eventId, lowerBound, type StateView } from '../../state/index.ts'

/** Which events are asked about, such as "volume" or "volume/data"; none for all. */
export interface EventFilter {
  readonly subject: string
  readonly subjects: readonly string[]
  readonly warningsOnly: boolean
}

/** What a page has. */
export interface EventPageRequest {
  readonly matches: (event: Event) => boolean
  /** Only events between these sequences. */
  readonly after?: number | undefined
  readonly before?: number | undefined
  readonly limit: number
  readonly newestFirst: boolean
  readonly grouped: boolean
}

/** Whether an event is asked for. */
export function eventMatcher({ subject, subjects, warningsOnly }: EventFilter) {
  const wanted = [subject, ...subjects].filter((one) => one !== '')

  const isOn = (event: Event) => (one: string) => {
    const [word, name] = splitSubject(one)
    if (name !== '' && ownedKindOf(word)) return matchesSubject(one, event.subject, event.tenant)
    return event.subject === one || event.subject.startsWith(`${one}/`)
  }

  return (event: Event) =>
    (!warningsOnly || event.type === 'Warning') && (wanted.length === 0 || wanted.some(isOn(event)))
}

/** The events of a page, and the sequence of the oldest that is in it. */
export function eventPage(
  state: Pick<StateView, 'events'>,
  { grouped, limit, matches, newestFirst, ...between }: EventPageRequest,
): { readonly events: readonly Event[]; readonly firstSequence: number | undefined } {
  // What follows a sequence is read from there on; everything else from its end.
  const isForward = between.after !== undefined && !newestFirst
  const events: Event[] = []
  let sequences: readonly [number, number] | undefined
  for (const event of eventsBetween(state, between, isForward)) {
    if (!matches(event)) continue

    const last = events.at(-1)
    const isEqual = grouped && last?.reason === event.reason && last.type === event.type
    if (isEqual) events[events.length - 1] = isForward ? joined(last, event) : joined(event, last)
    else if (events.length === limit) break
    else events.push(event)

    sequences = [sequences?.[0] ?? event.sequence, event.sequence]
  }

  const isOldestFirst = isForward || newestFirst ? events : events.reverse()
  return { events: isOldestFirst, firstSequence: sequences && Math.min(...sequences) }
}

/** The newer event for both, each of which may stand for several. */
function joined(older: Event, newer: Event): Event {
  return {
    ...newer,
    count: (older.count ?? 1) + (newer.count ?? 1),
    firstTime: older.firstTime ?? older.time,
  }
}

function* eventsBetween(
  { events }: Pick<StateView, 'events'>,
  { after, before }: Pick<EventPageRequest, 'after' | 'before'>,
  isForward: boolean,
): Generator<Event> {
  const ids = events.sortedIds()
  const from = after === undefined ? 0 : lowerBound(ids, eventId(after + 1))
  const to = before === undefined ? ids.length : lowerBound(ids, eventId(before))
  if (isForward) {
    for (let at = from; at < to; at++) yield events.get(ids[at]!)!
  } else {
    for (let at = to - 1; at >= from; at--) yield events.get(ids[at]!)!
  }
}
