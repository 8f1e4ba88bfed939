/** The power states that a VM gets when it enters and leaves rescue mode. */
import type { PowerState, VmRecord } from '../../../state/index.ts'
import { HALTED } from '../vm/phase.ts'

/**
 * The power state after `keelson vm start`. The `poweredOn` flag applies only to the run policy
 * Manual, and is false under all other policies.
 */
export function powerAfterStart({ runPolicy }: PowerState): PowerState {
  if (runPolicy === 'Halted') return { runPolicy: 'Always', poweredOn: false }
  return { runPolicy, poweredOn: runPolicy === 'Manual' }
}

/** The power state after `keelson vm stop`. A Manual VM keeps its run policy; others are halted. */
export function powerAfterStop({ runPolicy }: PowerState): PowerState {
  return runPolicy === 'Manual' ? { runPolicy, poweredOn: false } : HALTED
}

/**
 * The VM without its pending boot disk change. While `bootChange` is set, all updates of the spec
 * are refused, including those that the operation itself has to make.
 */
export function withoutBootChange({ bootChange: _, ...vm }: VmRecord): VmRecord {
  return vm
}
