/** Reports notification targets whose last delivery failed. */
import type { StateView } from '../../state/index.ts'
import type { FindingGroup } from './finding-group.ts'

/** The other targets are notified of this finding. */
export function failingNotifications(state: StateView): FindingGroup {
  const targets = state.table('notificationTarget')
  return {
    reason: 'NotificationFailing',
    urgency: 'Soon',
    one: 'notifications to {} are failing',
    many: 'notifications to {} targets are failing',
    command: 'keelson notification-target test {}',
    commandOfMany: 'keelson notification-target list',
    cases: targets.sortedIds().flatMap((name) => {
      const message = targets.get(name)!.status.error
      return message ? [{ subject: `notification-target/${name}`, message }] : []
    }),
  }
}
