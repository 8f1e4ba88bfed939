/** What targets hear while problems grow and shrink, from the planner to each format. */
import type { Finding, NotificationTargetSpec } from '@keelson/shared/model'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import type { Delivery } from './delivery.ts'
import { formatPayload } from './format.ts'
import { pagerDutyRequests } from './pagerduty.ts'
import { planNotification } from './plan.ts'

function offline(nodes: readonly number[], urgency: Finding['urgency'] = 'Now'): Finding[] {
  if (nodes.length === 0) return []

  const subjects = nodes.slice(0, 10).map((index) => `node/n${index}`)
  const summary = `${nodes.length} offline`
  return [
    {
      reason: 'HostOffline',
      urgency,
      count: nodes.length,
      subjects,
      summary,
      effect: '',
      command: '',
    },
  ]
}

/** Returns the function that shows the target the next findings, and gives its message. */
function follow(options: Partial<NotificationTargetSpec>) {
  const spec = { groupSeconds: 0, ...options } as NotificationTargetSpec
  let cursor = { findings: [] as readonly Finding[], eventSequence: 0 }

  return (findings: readonly Finding[]) => {
    const plan = planNotification({ spec, cursor, findings, events: [], burst: undefined, now: 0 })
    if (plan.action === 'wait') return undefined

    cursor = plan.cursor
    const { changes } = plan
    return changes && ({ id: 'm', type: 'cluster.changed', time: 0, changes } as const)
  }
}

it('PagerDuty has a critical alert for exactly the nodes that are urgently offline', async () => {
  const nodes = fc.subarray(Array.from({ length: 14 }, (_, index) => index))
  const steps = fc.array(fc.tuple(nodes, fc.constantFrom('Now' as const, 'Soon' as const)))

  await fc.assert(
    fc.property(steps, fc.boolean(), (history, urgentOnly) => {
      const observe = follow({ format: 'Pagerduty', urgentOnly })
      const open = new Set<string>()

      for (const [down, urgency] of [...history, [[], 'Now'] as const]) {
        const message = observe(offline(down, urgency))
        const delivery = { clusterId: 'c', message, secrets: { routingKey: 'key' } } as Delivery
        for (const { body } of message ? pagerDutyRequests(delivery) : []) {
          const event = JSON.parse(body)
          open[event.event_action === 'trigger' ? 'add' : 'delete'](event.dedup_key)
        }

        const key = 'keelson/c/HostOffline/critical'
        const each = down.length > 10 ? [key] : down.map((index) => `${key}/node/n${index}`)
        const critical = [...open].filter((one) => one.startsWith(key))
        expect(critical.sort()).toEqual(urgency === 'Now' ? each.sort() : [])
      }

      expect([...open]).toEqual([])
    }),
  )
})

it.each([false, true])('a webhook hears of each return (--no-warnings: %s)', (urgentOnly) => {
  const observe = follow({ urgentOnly })
  const dataOf = (findings: Finding[]) => JSON.parse(formatPayload(observe(findings)!, 'c')).data
  observe(offline([1, 2, 3]))

  expect(dataOf(offline([1, 2]))).toMatchObject({
    title: '[Keelson c] Recovered: node/n3; 2 offline',
    resolved: [],
    recovered: [{ subjects: ['node/n3'], isNoLongerUrgent: false }],
  })
  expect(dataOf(offline([1], 'Soon'))).toMatchObject({
    resolved: [],
    recovered: [{ subjects: ['node/n2'], isNoLongerUrgent: true }],
  })
})

it('a consequence that shrinks sends nothing', () => {
  const observe = follow({})
  const degraded = (volumes: number[]) =>
    offline(volumes).map((one) => ({ ...one, reason: 'VolumeDegraded', causedBy: 'HostOffline' }))

  observe([...offline([1]), ...degraded([1, 2])])
  expect(observe([...offline([1]), ...degraded([1])])).toBeUndefined()
})
