/**
 * The GetVirtualMachine handler. Unlike lists and watches, it also predicts whether the VM would
 * fail over.
 */
import type { VirtualMachineServiceService } from '@keelson/shared/api'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { failoverVerdict, requireFound, virtualMachines } from '../../kinds/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { recentControlPlane } from '../control-plane.ts'
import { presentRecord } from '../resource.ts'
import type { CurrentTerm } from '../term.ts'

/** Replaces the generic handler. */
export function getVmHandler(
  current: CurrentTerm,
): NonNullable<ServiceHandlers<typeof VirtualMachineServiceService>['getVirtualMachine']> {
  return async ({ name }, context) => {
    requireReadAccess(context)
    const term = current(context)
    const plane = term.isRecalled ? undefined : await recentControlPlane(term)
    const { state } = term.pipeline
    const vm = requireFound(state.table('virtualMachine').get(name), virtualMachines.noun, name)
    const failover = plane && failoverVerdict(term.whole ?? state, vm, plane)
    const status = failover ? { ...vm.status, failover } : vm.status
    const virtualMachine = presentRecord(term, virtualMachines, { ...vm, status })
    await term.pipeline.settled()
    return { virtualMachine }
  }
}
