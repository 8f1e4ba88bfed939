/**
 * Sends a router to the nodes that need it, and handles their reports of failure, removal and
 * unhealthy load balancer backends.
 */
import type { TrackedOnNodes } from '../../common/on-nodes.ts'
import { finishNetworkDeletion } from '../network/deletion.ts'
import { recordFailedBackends } from '../network/health-checks.ts'
import { nodesNeeding, routerItem } from '../network/routing.ts'

/** A node gets a router with the first of its networks. */
export const onNodes: TrackedOnNodes<'router'> = {
  item: 'router',
  table: 'router',
  dependsOn: ['floatingIp', 'loadBalancer', 'network', 'ovsBridge', 'virtualMachine'],
  nodesOf: (state, name) => nodesNeeding(state, { kind: 'router', name }),
  desired(state, name, node) {
    const router = state.table('router').get(name)
    return router && routerItem(state, router, node)
  },
  observed(draft, before, { message, phase, status }) {
    if (phase === 'Failed' && before.phase !== phase) {
      draft.event('Warning', 'RouterFailed', `router/${before.name}`, `${before.node}: ${message}`)
    }

    recordFailedBackends(draft, before, status.silent)
  },
  removed(draft, assignment) {
    recordFailedBackends(draft, assignment)
    finishNetworkDeletion(draft, { kind: 'router', name: assignment.name })
  },
}
