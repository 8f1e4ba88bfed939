/** The gRPC handlers of OperationService, for long-running operations. */
import type { OperationServiceService } from '@keelson/shared/api'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { operations } from '../../kinds/index.ts'
import { authorizeMutation } from '../mutation.ts'
import { presentCommitted, resourceHandlers } from '../resource.ts'
import type { CurrentTerm } from '../term.ts'

/** OperationService. */
export function operationHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof OperationServiceService> {
  return {
    ...resourceHandlers(current, operations),

    async cancelOperation({ dryRun, name }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('CancelOperation', { name, dryRun })
      return { operation: presentCommitted(term, operations, name, committed) }
    },
  }
}
