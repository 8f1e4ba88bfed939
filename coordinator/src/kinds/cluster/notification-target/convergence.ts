/** Says why a notification target is not as requested. */
import type { NotificationTarget } from '@keelson/shared/model'
import type { ConvergenceCheck, Problem } from '../../common/convergence.ts'

const NOTIFICATIONS_FAIL: Problem = {
  reason: 'NotificationFailing',
  urgency: 'Soon',
  one: 'notifications to {} are failing',
  many: 'notifications to {} targets are failing',
  command: 'keelson notification-target test {}',
}

/** The other targets are notified of one that fails. */
export const notificationTargetCheck: ConvergenceCheck<NotificationTarget> = {
  title: 'notification target',
  isSettled: ({ status }) => !status.error,
  divergences: ({ status }) => [{ problem: NOTIFICATIONS_FAIL, message: status.error }],
}
