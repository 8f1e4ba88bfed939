/** Reports why a node has not converged. */
import type { Node } from '@keelson/shared/model'
import {
  type ConvergenceCheck,
  notReady,
  type Problem,
  SETUP_DELAY_MS,
} from '../../common/convergence.ts'

const OFFLINE: Problem = {
  reason: 'HostOffline',
  urgency: 'Now',
  one: '{} is offline',
  many: '{} nodes are offline',
}

const NODE_NOT_READY = notReady('NodeNotReady', 'node')

/** A node has converged while its agent is connected. */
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
