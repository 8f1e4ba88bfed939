/** The ForgetCoordinator handler, which removes a stopped coordinator from the cluster's list. */
import type { ClusterServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { requireWriteAccess } from '../authorization.ts'
import { readControlPlane } from '../control-plane.ts'
import type { CurrentTerm } from '../term.ts'

/** A coordinator that starts again after it was forgotten registers itself again. */
export function forgetCoordinatorHandlers(
  current: CurrentTerm,
): Pick<ServiceHandlers<typeof ClusterServiceService>, 'forgetCoordinator'> {
  return {
    async forgetCoordinator({ address, dryRun }, context) {
      requireWriteAccess(context)
      const term = current()
      const { missing, running } = await readControlPlane(term)
      if (running.some((one) => one.address === address)) {
        throw new KeelsonError('FAILED_PRECONDITION', `coordinator ${address} is running`, {
          details: ['stop it first; it is reported as down within 10 seconds'],
        })
      }

      if (!missing.some((one) => one.address === address)) {
        throw new KeelsonError('NOT_FOUND', `coordinator "${address}" does not exist`, {
          details: ['list the addresses: keelson cluster coordinator list'],
        })
      }

      if (!dryRun) await term.store.forgetCoordinator?.(address)
      return {}
    },
  }
}
