/** Reports planned work that has not been ended: maintenance mode and a cluster shutdown. */
import type { Node } from '@keelson/shared/model'
import { createSelection, type StateView } from '../../state/index.ts'
import type { FindingGroup } from './finding-group.ts'

const inMaintenance = createSelection(({ status }: Node) => status.maintenanceUntil !== undefined)

/** A cluster that waits for `cluster start`. */
export function clusterShutdown(state: StateView): FindingGroup {
  const since = state.cluster.get('info')?.shutDownAt
  return {
    reason: 'ClusterShutDown',
    urgency: 'Now',
    one: 'The cluster is shut down',
    many: '',
    command: 'keelson cluster start',
    effect: () => 'no VM starts, and fencing and replica rebuilds are suspended',
    cases: since === undefined ? [] : [{ subject: 'cluster/info', since }],
  }
}

/** Nodes whose maintenance has outlasted its stated time. */
export function overdueMaintenance(state: StateView, now: number): FindingGroup {
  return {
    reason: 'MaintenanceOverdue',
    urgency: 'Soon',
    one: '{} is still in maintenance mode',
    many: '{} nodes are still in maintenance mode',
    command: 'keelson node restore {}',
    commandOfMany: 'keelson node list',
    effect: () => 'VMs cannot fail over to a cordoned node, and rebuilds are no longer held back',
    cases: inMaintenance(state.nodes)
      .map(({ meta, status }) => ({
        subject: `node/${meta.name}`,
        since: status.maintenanceUntil!,
      }))
      .filter(({ since }) => since <= now),
  }
}
