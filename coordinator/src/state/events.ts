/** Reads a range of the stored events, and says whose history each belongs to. */
import type { Event } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import { eventId } from './records.ts'
import { lowerBound } from './table.ts'

/** The stored events with a greater sequence, oldest first. */
export function eventsAfter(state: StateView, sequence: number): Event[] {
  const ids = state.events.sortedIds()
  return ids.slice(lowerBound(ids, eventId(sequence + 1))).map((id) => state.events.get(id)!)
}

/**
 * The share of the history that an event counts against. The cluster's events are divided by their
 * subject's kind, because tenants cause some of them, such as sign-ins.
 */
export function eventShare({ subject, tenant }: Event): string {
  return tenant || `/${subject.split('/', 1)[0]}`
}
