/** The gRPC handlers for reinstall, rescue mode and password reset. */
import type {
  RescueVirtualMachineResponse,
  VirtualMachineServiceService,
} from '@keelson/shared/api'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import {
  checkCredentials,
  findVm,
  requireRunningGuest,
  virtualMachines,
} from '../../kinds/index.ts'
import type { Committed } from '../../store/commit/index.ts'
import { authorizeMutation } from '../mutation.ts'
import { presentCommitted } from '../resource.ts'
import type { CurrentTerm, Term } from '../term.ts'

type RepairHandlers = Pick<
  ServiceHandlers<typeof VirtualMachineServiceService>,
  | 'reinstallVirtualMachine'
  | 'rescueVirtualMachine'
  | 'unrescueVirtualMachine'
  | 'resetVirtualMachinePassword'
>

/** These methods of VirtualMachineService. */
export function repairHandlers(current: CurrentTerm): RepairHandlers {
  return {
    async reinstallVirtualMachine(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('ReinstallVirtualMachine', request)
      const deletedVolumes = [...(committed.outcome.deletions?.volumes ?? [])]
      return { ...responseOf(term, request, committed), deletedVolumes }
    },

    async rescueVirtualMachine(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      return responseOf(term, request, await submit('RescueVirtualMachine', request))
    },

    async unrescueVirtualMachine(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      return responseOf(term, request, await submit('UnrescueVirtualMachine', request))
    },

    async resetVirtualMachinePassword({ dryRun, name, password, user }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const vm = findVm(term.pipeline.state, name)

      // Checks the call's preconditions before the guest is changed.
      await submit('RecordPasswordReset', { name, user: '', dryRun: true })
      checkCredentials(user, password)
      requireRunningGuest(vm)
      if (dryRun) return {}

      await term.dispatcher.setGuestPassword(vm.status.node, { vmUid: vm.meta.uid, user, password })
      await submit('RecordPasswordReset', { name, user })
      return {}
    },
  }
}

function responseOf(
  term: Term,
  { dryRun, name }: { readonly dryRun: boolean; readonly name: string },
  committed: Committed,
): RescueVirtualMachineResponse {
  return {
    virtualMachine: presentCommitted(term, virtualMachines, name, committed),
    operation: dryRun ? '' : (committed.outcome.operation ?? ''),
  }
}
