/** The gRPC handlers for VM snapshots, rollbacks and clones. */

import type { VirtualMachineServiceService, VmSnapshotServiceService } from '@keelson/shared/api'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { checkLabels } from '@keelson/shared/model'
import {
  mayUseDisks,
  operationOfRequest,
  virtualMachines,
  vmSnapshots,
  volumeOf,
  writableDisks,
} from '../../kinds/index.ts'
import { isReplicated } from '../../state/index.ts'
import type { Committed } from '../../store/commit/index.ts'
import { authorizeMutation } from '../mutation.ts'
import { presentCommitted, resourceHandlers } from '../resource.ts'
import type { CurrentTerm, Term } from '../term.ts'
import { refuseInUse } from '../volume-in-use.ts'

/** VmSnapshotService. */
export function vmSnapshotHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof VmSnapshotServiceService> {
  return {
    ...resourceHandlers(current, vmSnapshots),

    async createVmSnapshot(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      checkLabels(request.labels)
      const committed = await submit('CreateVmSnapshot', request)
      return {
        vmSnapshot: presentCommitted(term, vmSnapshots, request.name, committed),
        operation: operationOf(committed, request.dryRun),
      }
    },

    async deleteVmSnapshot(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('DeleteVmSnapshot', request)
      return { vmSnapshot: presentCommitted(term, vmSnapshots, request.name, committed) }
    },
  }
}

/** The methods of VirtualMachineService that read snapshots. */
export function rollbackAndCloneHandlers(
  current: CurrentTerm,
): Pick<
  ServiceHandlers<typeof VirtualMachineServiceService>,
  'rollbackVirtualMachine' | 'cloneVirtualMachine'
> {
  return {
    async rollbackVirtualMachine(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      if (!operationOfRequest(term.pipeline.state, `vm/${request.name}`, request.requestId)) {
        await refuseOpenDisks(term, request.name, request.snapshot)
      }

      const committed = await submit('RollbackVirtualMachine', request)
      return {
        virtualMachine: presentCommitted(term, virtualMachines, request.name, committed),
        operation: operationOf(committed, request.dryRun),
        detachedVolumes: [...(committed.outcome.volumes ?? [])],
        overwrittenVolumes: [...(committed.outcome.overwrittenVolumes ?? [])],
      }
    },

    async cloneVirtualMachine(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      checkLabels(request.labels)
      const committed = await submit('CloneVirtualMachine', request)
      return {
        virtualMachine: presentCommitted(term, virtualMachines, request.name, committed),
        operation: operationOf(committed, request.dryRun),
        notes: [...(committed.outcome.notes ?? [])],
      }
    },
  }
}

/** An unreplicated disk that the guest is not using can be mounted, and no record shows that. */
async function refuseOpenDisks(term: Term, name: string, snapshot: string): Promise<void> {
  const { state } = term.pipeline
  const vm = state.virtualMachines.get(name)
  if (!vm || vm.status.rollback) return

  const saved = state.table('vmSnapshot').get(snapshot)?.status.disks ?? []
  const writable = writableDisks(vm.spec).map((disk) => ({ volume: volumeOf(disk) }))
  const disks = snapshot === '' ? writable : saved
  const unreplicated = disks
    .filter(({ volume }) => !mayUseDisks(state, vm) || !state.nodeIndex.vmsOf(volume).has(name))
    .flatMap(({ volume }) => state.volumes.get(volume) ?? [])
    .filter((volume) => !isReplicated(volume))

  await Promise.all(unreplicated.map((volume) => refuseInUse(term, volume)))
}

function operationOf({ outcome }: Committed, dryRun: boolean): string {
  return dryRun ? '' : (outcome.operation ?? '')
}
