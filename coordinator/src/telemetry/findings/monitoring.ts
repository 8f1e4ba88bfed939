/** Reports a cluster whose findings reach nobody. */
import type { NotificationTarget } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import type { ControlPlaneStatus } from './cluster.ts'
import type { FindingGroup } from './finding-group.ts'

/** Open while no notification target works and nothing scrapes the metrics. */
export function nobodyNotified(state: StateView, { isScraped }: ControlPlaneStatus): FindingGroup {
  // A heartbeat says that the cluster is alive, but not what is wrong with it.
  const targets = [...state.table('notificationTarget').values()].filter(
    ({ spec }) => spec.heartbeatSeconds === 0,
  )

  const isSilent = isScraped === false && !targets.some(isWorking)
  const causes = targets.map(({ meta }) => `notification-target/${meta.name}`)
  const hasTarget = targets.length > 0
  return {
    reason: 'NobodyNotified',
    urgency: 'Soon',
    one: 'Nobody is notified of problems',
    many: '',
    command: `keelson notification-target ${hasTarget ? 'list' : 'create --help'}`,
    effect: () =>
      `the cluster has no ${hasTarget ? 'working ' : ''}notification target and nothing scrapes ` +
      'its metrics, so a failed disk or a full pool goes unnoticed',
    cases: isSilent ? [{ subject: 'cluster/notifications', causes }] : [],
  }
}

/** A mail server that refuses only some recipients has an error, but leaves no message queued. */
function isWorking({ status }: NotificationTarget): boolean {
  return status.error === '' || (status.deliveredAt !== undefined && status.queued === 0)
}
