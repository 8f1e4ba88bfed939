/** Sends a network to the nodes that need it, and handles their reports of failure and removal. */
import type { TrackedOnNodes } from '../../common/on-nodes.ts'
import { finishNetworkDeletion } from './deletion.ts'
import { desiredNetwork } from './desired-items.ts'
import { nodesNeeding } from './routing.ts'

/** A node gets a network with its first VM in it, together with all of the network's ports. */
export const onNodes: TrackedOnNodes<'network'> = {
  item: 'network',
  table: 'network',
  dependsOn: ['router', 'securityGroup', 'tenant', 'virtualMachine'],
  // Without its items, a network would keep its ports and lose their security groups.
  isEssential: true,
  nodesOf: (state, name) => nodesNeeding(state, { kind: 'network', name }),
  desired: desiredNetwork,
  observed(draft, before, { message, phase }) {
    if (phase === 'Failed' && before.phase !== phase) {
      draft.event(
        'Warning',
        'NetworkFailed',
        `network/${before.name}`,
        `${before.node}: ${message}`,
      )
    }
  },
  removed: (draft, { name }) => finishNetworkDeletion(draft, { kind: 'network', name }),
}
