/** Exports Prometheus metrics of notification targets. */
import type { NotificationTargetStatus } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import { gauge, type Metric, type Sample } from './exposition.ts'

/** One series for each target. */
export function notificationMetrics(state: StateView): readonly Metric[] {
  const perTarget = (read: (status: NotificationTargetStatus) => number): Sample[] =>
    [...state.table('notificationTarget').values()].map(({ meta, status }) => ({
      labels: { target: meta.name },
      value: read(status),
    }))

  return [
    gauge(
      'notifications_queued',
      'Number of notifications that await delivery.',
      perTarget(({ queued }) => queued),
    ),
    {
      name: 'keelson_notifications_dropped_total',
      help: 'Number of notifications dropped from a full queue.',
      type: 'counter',
      samples: perTarget(({ dropped }) => dropped),
    },
    gauge(
      'notification_delivered_timestamp_seconds',
      'Unix time at which the target last accepted a message; 0 if it never has.',
      perTarget(({ deliveredAt = 0 }) => deliveredAt / 1_000),
    ),
  ]
}
