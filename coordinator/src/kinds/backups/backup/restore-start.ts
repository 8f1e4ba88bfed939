/** Reserves a node and quota for a restored VM while its disks are written, and starts it. */
import type { Draft, VmRecord } from '../../../state/index.ts'
import { enforceQuotas } from '../../cluster/tenant/quota.ts'
import { includeDecision, stateAfter } from '../../common/compose.ts'
import { notPlaceable, refusalOf } from '../../common/refuse.ts'
import { placeExistingVm } from '../../vms/vm/place.ts'
import { decideUpdateVirtualMachine } from '../../vms/vm/update.ts'
import type { RestoreRecord } from '../backup-job/records.ts'

/** Returns why the VM does not fit now. That is no reason to refuse the recovery of its data. */
export function reserveStart(draft: Draft, name: string, operation: string): string | undefined {
  return refusalOf(() => {
    const state = stateAfter(draft)
    const vm = draft.get('virtualMachine', name)!
    const { node, report, reserved } = placeExistingVm(state, vm, {}, false)
    if (!reserved) throw notPlaceable(report)

    const value: VmRecord = { ...vm, pendingStart: { node, reserved, operation } }
    enforceQuotas(state, [{ kind: 'virtualMachine', id: name, value }])
    draft.put('virtualMachine', name, value)
  })
}

/** Gives the reservation up. A start in the same transaction can still use it. */
export function releaseStart(draft: Draft, restore: RestoreRecord): void {
  const vm = draft.get('virtualMachine', restore.vm?.name ?? '')
  // A later restore can reuse the name.
  if (vm?.pendingStart?.operation !== restore.operation) return

  const { pendingStart: _, ...released } = vm
  draft.put('virtualMachine', vm.meta.name, released)
}

/** Returns why the VM cannot start. */
export function startRestoredVm(draft: Draft, { vm }: RestoreRecord): string | undefined {
  if (!vm || vm.runPolicy === 'Halted') return undefined

  return refusalOf(() =>
    includeDecision(draft, (state) => {
      const decision = decideUpdateVirtualMachine(state, {
        type: 'UpdateVirtualMachine',
        // A restored VMInstance takes its run strategy from the record.
        stamp: { ...draft.stamp, role: 'kubernetes' },
        name: vm.name,
        runPolicy: vm.runPolicy,
        setLabels: {},
        removeLabels: [],
        expectedResourceVersion: 0,
      })

      // The state before this transaction counts the reservation, even above a lowered quota.
      enforceQuotas(draft.state, decision.writes)
      return decision
    }),
  )
}
