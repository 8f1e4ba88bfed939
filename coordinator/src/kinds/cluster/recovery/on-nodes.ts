/** After a restore, keeps nodes from starting VMs that may be running elsewhere. */
import type { ItemSpec, MigrationOrder } from '@keelson/shared/node-items'
import type { Command } from '../../common/command.ts'
import type { TrackedOnNodes } from '../../common/on-nodes.ts'
import type { Kind } from '../../kind.ts'
import { onNodes as vms } from '../../vms/vm/on-nodes.ts'
import { trackFoundGuest } from './found-guest.ts'
import { removeUnmanaged } from './unmanaged.ts'
import { recoverVm } from './vms.ts'

/** With this order, an agent leaves a running VM running, but does not start a stopped VM. */
const HOLD: MigrationOrder = { role: 'Waits', peer: { node: 'another node' } }

const onNodes: TrackedOnNodes<'machine'> = {
  ...vms,
  /** The VM's desired state on the node, with an order not to start it while it is in recovery. */
  desired(state, name, node) {
    const desired = vms.desired(state, name, node)
    if (!desired || !state.table('virtualMachine').get(name)?.recovery) return desired

    // If the spec already has a migration order, keep it: like HOLD, it never starts a guest.
    const { move = HOLD, ...rest } = desired.spec
    const spec: ItemSpec<'machine'> = { move, ...rest }
    return { uid: desired.uid, spec }
  },
  /** Handles a node's report on a VM. A VM in recovery that is reported as running is recovered. */
  observed(draft, assignment, report) {
    const { name, node, uid } = assignment
    if (report.status.state === 'Running' && draft.get('virtualMachine', name)?.recovery) {
      // This report lacks the start count, ports and diskless clients. Empty values add nothing
      // to the record.
      recoverVm(draft, node, { uid, name, claim: 'Running', starts: 0, ports: [], clients: [] })
    }

    trackFoundGuest(draft, name, node, report.status)
    vms.observed(draft, assignment, report)
  },
  removed(draft, assignment) {
    removeUnmanaged(draft, assignment.node, assignment.uid)
    vms.removed?.(draft, assignment)
  },
}

/**
 * Returns the VM kind with node handlers that take a cluster restore into account. They are added
 * from outside, because importing this module from the VM kind would create an import cycle.
 */
export function withRecovery<T extends Command['type']>(virtualMachine: Kind<T>): Kind<T> {
  return { ...virtualMachine, onNodes }
}
