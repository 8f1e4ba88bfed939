/** Defines the table columns of cluster events, listed singly or in groups. */
import { type Event, eventTypeToJSON } from '@keelson/shared/api'
import { type Column, count, enumLabel, timestamp, toneOf } from '../../output/index.ts'

/** Times rather than ages: what is followed for hours must not grow old on the screen. */
export const eventColumns: readonly Column<Event>[] = [
  { title: 'TIME', cell: ({ time }) => timestamp(time) },
  {
    title: 'TYPE',
    cell: ({ type }) => enumLabel(eventTypeToJSON(type), 'EVENT_TYPE_'),
    tone: toneOf,
  },
  { title: 'REASON', cell: ({ reason }) => reason },
  { title: 'SUBJECT', cell: ({ subject }) => subject },
  { title: 'ACTOR', cell: ({ actor }) => actor, wide: true },
  { title: 'SEQUENCE', cell: ({ sequence }) => count(sequence), right: true, wide: true },
  { title: 'MESSAGE', cell: ({ message }) => message },
]

const [time, ...others] = eventColumns

/** Of groups: when the first and the last of them happened, and how many there are. */
export const groupColumns: readonly Column<Event>[] = [
  { title: 'FIRST', cell: (event) => timestamp(event.firstTime ?? event.time) },
  { ...time!, title: 'LAST' },
  { title: 'COUNT', cell: (event) => count(event.count ?? 1), right: true },
  ...others,
]

/** "event/17". */
export function eventName({ sequence }: Event): string {
  return `event/${sequence}`
}
