/** Reports notification targets whose deliveries fail. */
import type { NotificationTarget } from '@keelson/shared/model'
import type { ConvergenceCheck, Problem } from '../../common/convergence.ts'

const NOTIFICATIONS_FAIL: Problem = {
  reason: 'NotificationFailing',
  urgency: 'Soon',
  one: 'notifications to {} are failing',
  many: 'notifications to {} targets are failing',
  command: 'keelson notification-target test {}',
}

/** A failing target is a cluster problem, so the other targets are notified of it. */
export const notificationTargetCheck: ConvergenceCheck<NotificationTarget> = {
  title: 'notification target',
  isSettled: ({ status }) => !status.error,
  divergences: ({ status }) => [{ problem: NOTIFICATIONS_FAIL, message: status.error }],
}
