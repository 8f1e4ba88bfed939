/** Decides whether a VM has an unplanned outage. */
import type { StateView, VmRecord } from '../../../state/index.ts'
import type { VmHoldKind } from '../../common/vm-holds.ts'
import { vmRunState } from './run-state.ts'

const IS_PLANNED: Readonly<Record<VmHoldKind, boolean>> = {
  Suspension: true,
  Shutdown: true,
  Reinstall: true,
  Rescue: true,
  Rollback: true,
  Clone: true,
  PartialRestore: false,
  DiskOperation: true,
  DisksElsewhere: false,
}

/**
 * Whether the VM has an unplanned outage: it should run, but is not Ready. A "hold" is a cause that
 * keeps the VM stopped. Some holds are planned, such as a reinstall, whereas a failed restore is
 * not.
 */
export function isVmDown(state: StateView, vm: VmRecord): boolean {
  const { conditions, phase } = vm.status
  if (conditions.some(({ status, type }) => type === 'Ready' && status === 'True')) return false

  const { hold, intent } = vmRunState(state, vm)
  if (hold) return !IS_PLANNED[hold.kind]

  // Stopping is no outage: a guest may shut itself down, and a restart begins with a stop.
  return intent === 'Run' && phase !== 'Stopped' && phase !== 'Stopping'
}
