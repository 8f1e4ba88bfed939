/** Halts a VM for a change of its boot disk, and starts it afterward. */
import type { VirtualMachine } from '@keelson/shared/model'
import type { Draft, PowerState, VmRecord } from '../../../state/index.ts'
import { enforceQuotas } from '../../cluster/tenant/quota.ts'
import { includeDecision } from '../../common/compose.ts'
import { requireSeedFits } from '../cloud-init/index.ts'
import { hasFinished } from '../vm/phase.ts'
import { decideUpdateVirtualMachine } from '../vm/update.ts'

/** Stopped, without a reservation. */
export const HALTED: PowerState = { runPolicy: 'Halted', poweredOn: false }

/** The state that brings the VM back as it is now. */
export function powerStateOf(vm: VirtualMachine): PowerState {
  if (hasFinished(vm)) return HALTED
  return { runPolicy: vm.spec.runPolicy, poweredOn: vm.status.poweredOn === true }
}

/** Whether no guest runs in this state. */
export function isOff({ poweredOn, runPolicy }: PowerState): boolean {
  return runPolicy === 'Halted' || (runPolicy === 'Manual' && !poweredOn)
}

/** The state after `vm start`. */
export function started({ runPolicy }: PowerState): PowerState {
  if (runPolicy === 'Halted') return { runPolicy: 'Always', poweredOn: false }
  return { runPolicy, poweredOn: runPolicy === 'Manual' }
}

/** The state after `vm stop`. */
export function stopped({ runPolicy }: PowerState): PowerState {
  return runPolicy === 'Manual' ? { runPolicy, poweredOn: false } : HALTED
}

/** The VM without the record of its operation, whose claim would refuse an update. */
export function withoutBootChange({ bootChange: _, ...vm }: VmRecord): VmRecord {
  return vm
}

/** Changes the run policy of the VM in the draft, and raises what a user's update would. */
export function setPowerState(
  draft: Draft,
  name: string,
  { poweredOn, runPolicy }: PowerState,
  graceSeconds?: number,
): VmRecord {
  includeDecision(draft, (state) => {
    const decision = decideUpdateVirtualMachine(state, {
      type: 'UpdateVirtualMachine',
      stamp: draft.stamp,
      name,
      runPolicy,
      graceSeconds,
      setLabels: {},
      removeLabels: [],
      expectedResourceVersion: 0,
    })
    enforceQuotas(state, decision.writes)
    for (const { kind, value } of decision.writes)
      if (kind === 'virtualMachine' && value && runPolicy !== 'Halted')
        requireSeedFits(state, value.status.node, value)
    return decision
  })
  const vm = draft.get('virtualMachine', name)!
  if (poweredOn) draft.put('virtualMachine', name, { ...vm, status: { ...vm.status, poweredOn } })
  return draft.get('virtualMachine', name)!
}
