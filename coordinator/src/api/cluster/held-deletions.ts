/** The ListHeldDeletions and ConfirmHeldDeletions handlers. */
import type { ClusterServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { heldDeletions } from '../../nodes/dispatch/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { authorizeMutation } from '../mutation.ts'
import type { CurrentTerm } from '../term.ts'

/** A confirmation covers only the deletions that are held at that moment. */
export function heldDeletionHandlers(
  current: CurrentTerm,
): Pick<
  ServiceHandlers<typeof ClusterServiceService>,
  'listHeldDeletions' | 'confirmHeldDeletions'
> {
  return {
    async listHeldDeletions(_request, context) {
      requireReadAccess(context)
      const { pipeline } = current()
      const deletions = [...heldDeletions(pipeline.state)]
      await pipeline.settled()
      return { deletions }
    },

    async confirmHeldDeletions({ dryRun, node, subject }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const deletions = heldDeletions(term.pipeline.state).filter(
        (one) => one.subject === subject && (node === '' || one.node === node),
      )
      if (deletions.length === 0) {
        const where = node === '' ? '' : ' on that node'
        throw new KeelsonError(
          'NOT_FOUND',
          `no deletion of "${subject.slice(0, 200)}" is held${where}`,
          {
            details: ['to see the held deletions: keelson cluster deletions list'],
          },
        )
      }

      await Promise.all(
        deletions.map((one) =>
          submit('UnprotectData', { node: one.node, ids: [one.id], confirmed: subject, dryRun }),
        ),
      )

      return { deletions }
    },
  }
}
