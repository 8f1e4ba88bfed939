/** The ShutDownCluster and StartCluster handlers. */
import type { ClusterServiceService } from '@keelson/shared/api'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { vmsMeantToRun } from '../../kinds/index.ts'
import { authorizeMutation } from '../mutation.ts'
import type { CurrentTerm } from '../term.ts'

/** Both are idempotent. */
export function shutdownHandlers(
  current: CurrentTerm,
): Pick<ServiceHandlers<typeof ClusterServiceService>, 'shutDownCluster' | 'startCluster'> {
  return {
    async shutDownCluster({ dryRun, force, stopsPods = false }, context) {
      const { submit, term } = authorizeMutation(current, context)
      await submit('ShutDownCluster', { force, stopsPods, dryRun })
      return { vmCount: vmsMeantToRun(term.pipeline.state).length }
    },

    async startCluster({ dryRun, withoutNodes }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const { state } = term.pipeline
      const isConnected = (node: string): boolean =>
        term.dispatcher.presence(node)?.connected ?? false

      const connectedNodes = state.nodes.sortedIds().filter(isConnected)
      await submit('StartCluster', { connectedNodes, withoutNodes, dryRun })

      const vms = vmsMeantToRun(state).filter(({ status }) => isConnected(status.node))
      return { vms: vms.map(({ meta }) => meta.name).sort() }
    },
  }
}
