import type { Event } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { eventId } from '../../state/index.ts'
import { createTable } from '../../state/table.ts'
import { type EventPageRequest, eventMatcher, eventPage } from './event-page.ts'

/** Events by their reasons, from sequence 1; a small letter is a warning. */
function eventsOf(reasons: string) {
  const events = createTable<Event>()
  for (const [index, reason] of [...reasons].entries()) {
    const sequence = index + 1
    const type = reason === reason.toLowerCase() ? 'Warning' : 'Normal'
    const [subject, message] = [`volume/${sequence}`, `${reason}${sequence}`]
    const event = { sequence, time: sequence, type, reason, subject, message, actor: 'user/ada' }
    events.set(eventId(sequence), event as Event)
  }

  return { events }
}

const ALL = { subject: '', subjects: [], warningsOnly: false }

function page(reasons: string, request: Partial<EventPageRequest>) {
  const { events, firstSequence } = eventPage(eventsOf(reasons), {
    limit: 9,
    matches: () => true,
    newestFirst: false,
    grouped: false,
    ...request,
  })

  const shown = events.map(({ count, firstTime, message }) =>
    count === undefined ? message : `${message}×${count} since ${firstTime}`,
  )

  return [shown.join(' '), firstSequence]
}

describe('a page of events', () => {
  const cases: [request: Partial<EventPageRequest>, events: string, first?: number][] = [
    [{}, 'A1 A2 B3 A4 A5', 1],
    [{ limit: 2 }, 'A4 A5', 4],
    [{ limit: 2, newestFirst: true }, 'A5 A4', 4],
    [{ limit: 2, after: 1 }, 'A2 B3', 2],
    [{ limit: 2, after: 1, newestFirst: true }, 'A5 A4', 4],
    [{ limit: 2, before: 4, newestFirst: true }, 'B3 A2', 2],
    [{ after: 1, before: 4 }, 'A2 B3', 2],
    [{ after: 5 }, ''],
    [{ grouped: true }, 'A2×2 since 1 B3 A5×2 since 4', 1],
    [{ grouped: true, newestFirst: true }, 'A5×2 since 4 B3 A2×2 since 1', 1],
    [{ grouped: true, limit: 1 }, 'A5×2 since 4', 4],
    [{ grouped: true, limit: 1, after: 0 }, 'A2×2 since 1', 1],
    [{ grouped: true, matches: ({ reason }) => reason === 'A' }, 'A5×4 since 1', 1],
  ]

  it.each(cases)('requested with %j contains the events "%s"', (request, events, first) => {
    expect(page('AABAA', request)).toEqual([events, first])
  })

  it('does not group repeated events if only one of them is a warning', () => {
    const { events } = eventsOf('AA')
    events.set(eventId(2), { ...events.get(eventId(2))!, type: 'Warning' })
    const all = { grouped: true, limit: 9, matches: () => true, newestFirst: true }
    expect(eventPage({ events }, all).events).toHaveLength(2)
  })
})

it.each([
  [{}, '1 2 3 4 5'],
  [{ subject: 'volume' }, '1 2 3 4 5'],
  [{ subject: 'volume/2' }, '2'],
  [{ subjects: ['volume/2', 'volume/4'] }, '2 4'],
  [{ subject: 'volume/1', subjects: ['volume/4'] }, '1 4'],
  [{ subjects: ['vol'] }, ''],
  [{ warningsOnly: true }, '3'],
])('the event filter %j selects the events with the sequence numbers "%s"', (filter, expected) => {
  const events = [...eventsOf('AAbAA').events.values()]
  const found = events.filter(eventMatcher({ ...ALL, ...filter }))
  expect(found.map(({ sequence }) => sequence).join(' ')).toBe(expected)
})
