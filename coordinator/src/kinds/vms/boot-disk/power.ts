/** The power states that a VM gets when it enters and leaves rescue mode. */
import type { PowerState, VmRecord } from '../../../state/index.ts'
import { HALTED } from '../vm/phase.ts'

/** The state after `vm start`. */
export function powerAfterStart({ runPolicy }: PowerState): PowerState {
  if (runPolicy === 'Halted') return { runPolicy: 'Always', poweredOn: false }
  return { runPolicy, poweredOn: runPolicy === 'Manual' }
}

/** The state after `vm stop`. */
export function powerAfterStop({ runPolicy }: PowerState): PowerState {
  return runPolicy === 'Manual' ? { runPolicy, poweredOn: false } : HALTED
}

/** The VM without `bootChange`, so that the operation's claim does not refuse its own updates. */
export function withoutBootChange({ bootChange: _, ...vm }: VmRecord): VmRecord {
  return vm
}
