/** Reports nodes that have been in maintenance mode for longer than announced. */
import type { Node } from '@keelson/shared/model'
import { createSelection, type StateView } from '../../state/index.ts'
import type { FindingGroup } from './finding-group.ts'

const inMaintenance = createSelection(({ status }: Node) => status.maintenanceUntil !== undefined)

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
