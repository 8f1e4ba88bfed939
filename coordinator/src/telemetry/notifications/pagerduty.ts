/** Formats a notification for PagerDuty's Events API v2, with one alert per problem. Pure. */
// biome-ignore-all lint/style/useNamingConvention: PagerDuty's field names.
import { KeelsonError } from '@keelson/shared/errors'
import { groupByCause } from '@keelson/shared/model'
import type { Notification } from '../../kinds/index.ts'
import type { Delivery, WebhookRequest } from './delivery.ts'
import { eventItem, problemItem, singleLine } from './format.ts'

const MAX_SUMMARY_LENGTH = 250

/** Triggers the alert of a key, or resolves it if there is no `alert`. */
interface AlertChange {
  readonly key: string
  readonly alert?: {
    readonly summary: string
    readonly severity: 'critical' | 'warning' | 'info'
    readonly details: string
  }
}

/** PagerDuty merges events by key, so they can all be repeated. Raises without a routing key. */
export function pagerDutyRequests({ clusterId, message, secrets }: Delivery): WebhookRequest[] {
  if (!secrets.routingKey) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      'PagerDuty needs an integration key; set it with "keelson notification-target update --routing-key-file"',
    )
  }

  return alertChanges(message).map(({ alert, key }) => ({
    body: JSON.stringify({
      routing_key: secrets.routingKey,
      dedup_key: `keelson/${clusterId}/${key}`,
      event_action: alert ? 'trigger' : 'resolve',
      payload: alert && {
        summary: singleLine(alert.summary).slice(0, MAX_SUMMARY_LENGTH).toWellFormed(),
        severity: alert.severity,
        source: `Keelson ${clusterId}`,
        timestamp: new Date(message.time).toISOString(),
        custom_details: { details: alert.details },
      },
    }),
  }))
}

function alertChanges({ changes, id }: Notification): AlertChange[] {
  if (!changes) {
    const details = 'Keelson resolves this alert at once.'
    return [
      { key: id, alert: { summary: 'Test notification', severity: 'info', details } },
      { key: id },
    ]
  }

  // An ongoing problem has no alert yet if it has outlasted its cause, or its message was dropped.
  const all = groupByCause([...changes.opened, ...changes.ongoing]).map((problem): AlertChange => {
    const { reason, summary } = problem.cause
    const isUrgent = [problem.cause, ...problem.consequences].some((one) => one.urgency === 'Now')
    const severity = isUrgent ? 'critical' : 'warning'

    // A problem that becomes urgent needs a new alert, because an open one pages nobody again.
    return {
      key: `${reason}/${severity}`,
      alert: { summary, severity, details: problemItem(problem) },
    }
  })

  const [event] = changes.events
  if (event) {
    const others = changes.events.length + changes.omittedEvents - 1
    const summary = `${event.reason}: ${event.subject}${others > 0 ? ` (and ${others} more)` : ''}`
    const details = changes.events.map(eventItem).join('\n')
    all.push({ key: id, alert: { summary, severity: 'warning', details } })
  }

  for (const { reason } of changes.resolved) {
    all.push({ key: `${reason}/critical` }, { key: `${reason}/warning` })
  }

  return all
}
