/** Reads a range of the stored events. */
import type { Event } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import { eventId } from './records.ts'
import { lowerBound } from './table.ts'

/** The stored events with a greater sequence, oldest first. */
export function eventsAfter(state: StateView, sequence: number): Event[] {
  const ids = state.events.sortedIds()
  return ids.slice(lowerBound(ids, eventId(sequence + 1))).map((id) => state.events.get(id)!)
}
