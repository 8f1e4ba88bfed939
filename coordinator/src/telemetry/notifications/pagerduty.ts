/** Formats a notification for PagerDuty's Events API v2, with one alert per root cause. Pure. */
// biome-ignore-all lint/style/useNamingConvention: PagerDuty's field names.
import { KeelsonError } from '@keelson/shared/errors'
import { type Finding, groupByCause } from '@keelson/shared/model'
import type { Notification } from '../../kinds/index.ts'
import type { Delivery, WebhookRequest } from './delivery.ts'
import { eventItem, problemItem, singleLine } from './format.ts'
import { namesAll, successorOf } from './recoveries.ts'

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
  const open = [...changes.opened, ...changes.ongoing]
  const all = groupByCause(open).flatMap((problem): AlertChange[] => {
    const isUrgent = [problem.cause, ...problem.consequences].some((one) => one.urgency === 'Now')
    const severity = isUrgent ? 'critical' : 'warning'
    const details = problemItem(problem)

    return alertsOf(problem.cause, severity).map(({ key, summary }) => ({
      key,
      alert: { summary, severity, details },
    }))
  })

  const [event] = changes.events
  if (event) {
    const others = changes.events.length + changes.omittedEvents - 1
    const summary = `${event.reason}: ${event.subject}${others > 0 ? ` (and ${others} more)` : ''}`
    const details = changes.events.map(eventItem).join('\n')
    all.push({ key: id, alert: { summary, severity: 'warning', details } })
  }

  const ended = new Set(changes.resolved.flatMap((former) => endedAlerts(former, open)))
  return [...all, ...[...ended].map((key) => ({ key }))]
}

/**
 * An open alert pages nobody again. A problem therefore gets a new one when it becomes urgent, and
 * for each resource that an urgent one reaches, unless those are too many to name.
 */
function alertsOf(
  finding: Finding,
  severity: 'critical' | 'warning',
): readonly { readonly key: string; readonly summary: string }[] {
  const { count, reason, subjects, summary } = finding
  const key = `${reason}/${severity}`
  if (severity === 'warning' || !namesAll(finding)) return [{ key, summary }]

  return subjects.map((subject) => ({
    key: `${key}/${subject}`,
    summary: count > 1 ? `${subject}: ${summary}` : summary,
  }))
}

/** The keys of the alerts that a reported problem may have, and that the open ones do not need. */
export function endedAlerts(former: Finding, open: readonly Finding[]): string[] {
  const criticalKeys = (finding: Finding | undefined): string[] =>
    finding?.urgency === 'Now' ? alertsOf(finding, 'critical').map(({ key }) => key) : []

  const current = successorOf(former, open)
  const needed = criticalKeys(current)
  const ended = criticalKeys(former).filter((key) => !needed.includes(key))
  if (current) return ended

  return [...new Set([...ended, `${former.reason}/critical`, `${former.reason}/warning`])]
}
