/** Reports planned work that has not been ended: maintenance mode and a cluster shutdown. */
import type { Node } from '@keelson/shared/model'
import { createSelection, type StateView } from '../../state/index.ts'
import type { FindingGroup } from './finding-group.ts'

const inMaintenance = createSelection(({ status }: Node) => status.maintenanceUntil !== undefined)

/** Time to stop the VMs and to power the servers off. */
const SHUTDOWN_MS = 3_600_000

/** A cluster that waits for `cluster start`. */
export function clusterShutdown(state: StateView, now: number): FindingGroup {
  const since = state.cluster.get('info')?.shutDownAt
  return {
    reason: 'ClusterShutDown',
    urgency: since !== undefined && awaitsStart(state, since, now) ? 'Now' : 'Soon',
    one: 'The cluster is shut down',
    many: '',
    command: 'keelson cluster start',
    effect: () => 'no VM starts, and fencing and replica rebuilds are suspended',
    cases: since === undefined ? [] : [{ subject: 'cluster/info', since }],
  }
}

/** A shutdown is planned work until a node has come back, or it seems to have been forgotten. */
function awaitsStart({ nodes }: StateView, since: number, now: number): boolean {
  const hasReturned = ({ status }: Node): boolean =>
    status.phase === 'Online' &&
    status.conditions.some(
      ({ lastTransitionAt, type }) => type === 'Ready' && lastTransitionAt > since,
    )

  return now - since >= SHUTDOWN_MS || [...nodes.values()].some(hasReturned)
}

/** Nodes whose maintenance has outlasted its stated time. */
export function overdueMaintenance(state: StateView, now: number): FindingGroup {
  return {
    reason: 'MaintenanceOverdue',
    urgency: 'Soon',
    one: '{} is still in maintenance mode',
    many: '{} nodes are still in maintenance mode',
    command: 'keelson node resume {}',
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
