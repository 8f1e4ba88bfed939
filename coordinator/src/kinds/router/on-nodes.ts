/** Routers on nodes. */
import type { TrackedOnNodes } from '../common/on-nodes.ts'
import { endDeletion } from '../network/deletion.ts'
import { recordSilence } from '../network/probing.ts'
import { hostsOf, routerItem } from '../network/routing.ts'

/** A node gets a router with the first of its networks. */
export const onNodes: TrackedOnNodes<'router'> = {
  item: 'router',
  table: 'router',
  dependsOn: ['loadBalancer', 'network', 'virtualMachine'],
  nodesOf: (state, name) => hostsOf(state, { kind: 'router', name }),
  desired(state, name, node) {
    const router = state.table('router').get(name)
    return router && routerItem(state, router, node)
  },
  observed(draft, before, { message, phase, status }) {
    if (phase === 'Failed' && before.phase !== phase)
      draft.event('Warning', 'RouterFailed', `router/${before.name}`, `${before.node}: ${message}`)
    recordSilence(draft, before, status.silent)
  },
  removed(draft, assignment) {
    recordSilence(draft, assignment)
    endDeletion(draft, { kind: 'router', name: assignment.name })
  },
}
