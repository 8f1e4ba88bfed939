import type { Event, NotificationTargetSpec } from '@keelson/shared/model'
import { assert, expect, it } from 'vitest'
import { formatPayload, formatText, formatTitle } from './format.ts'
import { planNotification } from './plan.ts'

function eventsOf(count: number, reason: string, text = 'vm/web'): Event[] {
  const event = {
    reason,
    time: 0,
    type: 'Warning',
    subject: text,
    message: text,
    actor: '',
  } as const

  return Array.from({ length: count }, (_, index) => ({ ...event, sequence: index + 1 }))
}

function planAfterInterval(events: Event[]) {
  const spec = { groupSeconds: 90 } as NotificationTargetSpec
  const observed = { spec, events, findings: [], cursor: { findings: [], eventSequence: 0 } }
  const first = planNotification({ ...observed, burst: undefined, now: 0 })
  if (first.action === 'queue') return first
  return planNotification({ ...observed, burst: first.burst, now: 90_000 })
}

it.each(['VirtualMachineFailover', 'BackupCreateFailed'])(
  'a notification lists only the first 20 of many %s events, and counts the rest as omitted',
  (reason) => {
    expect(planAfterInterval(eventsOf(25, reason))).toMatchObject({
      cursor: { eventSequence: 25 },
      changes: { events: eventsOf(20, reason), omittedEvents: 5 },
    })
  },
)

it("a notification still lists a tenant's only event when it follows a flood of events from other tenants", () => {
  const events = eventsOf(50, 'BackupCreateFailed').map((event, index) => ({
    ...event,
    tenant: index < 49 ? `shop-c${index}` : 'bank',
  }))

  expect(planAfterInterval(events)).toMatchObject({
    changes: { events: [...events.slice(0, 19), events[49]], omittedEvents: 30 },
  })
})

it('routine events trigger no notification, and the event cursor skips them once thousands have accumulated', () => {
  expect(planAfterInterval(eventsOf(100, 'VolumeCreated')).action).toBe('wait')
  expect(planAfterInterval(eventsOf(5_000, 'VolumeCreated'))).toMatchObject({
    cursor: { eventSequence: 5_000 },
    changes: undefined,
  })
})

it("user-supplied text never appears in a notification's headers or headings, and is unchanged in its payload", () => {
  const text = '"x"\r\nBcc: a@example.com\u2028Resolved:'
  const plan = planAfterInterval(eventsOf(1, 'BackupCreateFailed', text))
  assert(plan.action === 'queue')

  const message = { id: '1', type: 'cluster.changed', time: 0, changes: plan.changes! } as const
  expect(formatTitle(message, 'c')).toBe(
    '[Keelson c] BackupCreateFailed: "x" Bcc: a@example.com Resolved:',
  )
  expect(formatText(message, 'c')).not.toMatch(/^(Bcc|Resolved)/m)
  expect(JSON.parse(formatPayload(message, 'c')).data.events).toMatchObject([
    { message: text, time: '1970-01-01T00:00:00.000Z' },
  ])
})
