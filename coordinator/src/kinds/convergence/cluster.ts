/** Convergence of nodes and notification targets. */
import type { Node, NotificationTarget } from '@keelson/shared/model'
import { type ConvergenceCheck, notReady, type Problem, SETUP_DELAY_MS } from './divergence.ts'

const OFFLINE: Problem = {
  reason: 'HostOffline',
  urgency: 'Now',
  one: '{} is offline',
  many: '{} nodes are offline',
}
const NODE_NOT_READY = notReady('NodeNotReady', 'node')

/** A node is as requested while its agent is connected. */
export const nodeCheck: ConvergenceCheck<Node> = {
  title: 'node',
  isSettled: ({ status }) => status.phase === 'Online',
  divergences({ status }) {
    if (status.phase === 'Offline') {
      return [{ problem: OFFLINE, message: '', since: status.offlineSince }]
    }

    const message = 'it is enrolled, but its agent has never connected'
    return [{ problem: NODE_NOT_READY, message, delayMs: SETUP_DELAY_MS }]
  },
}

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
