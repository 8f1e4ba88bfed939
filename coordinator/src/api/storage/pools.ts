import type { StoragePoolServiceService } from '@keelson/shared/api'
import { poolSpecCodec, required } from '@keelson/shared/codec'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { createPoolCommand, findPool, pools } from '../../kinds/index.ts'
import { changing } from '../changing.ts'
import { left, resourceHandlers, shown } from '../resource.ts'
import type { CurrentTerm } from '../term.ts'

/** StoragePoolService. */
export function poolHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof StoragePoolServiceService> {
  return {
    ...resourceHandlers(current, pools),

    async createStoragePool(request, context) {
      const { actor, term } = changing(current, context)
      const spec = required(poolSpecCodec).read(request.spec, 'spec')
      const command = createPoolCommand(term.admission, actor, request, spec)
      const committed = await term.pipeline.submit(command)
      const { diskPlans = [], name } = committed.outcome
      return {
        storagePool: left(term, pools, name, committed),
        diskPlans: diskPlans.map(({ path: _, sizeBytes, ...plan }) => ({
          ...plan,
          sizeBytes: BigInt(sizeBytes),
        })),
      }
    },

    async restoreStoragePool({ dryRun, name, node: asked }, context) {
      const { submit, term } = changing(current, context)
      const { state } = term.pipeline
      const { node } = findPool(state, name, asked).spec
      await submit('RestorePool', { node, pool: name, dryRun })
      return { storagePool: shown(term, pools, findPool(state, name, node)) }
    },

    async deleteStoragePool(request, context) {
      const { submit, term } = changing(current, context)
      const before = findPool(term.pipeline.state, request.name, request.node)
      const { outcome, record } = await submit('DeletePool', request)
      return { storagePool: shown(term, pools, record('pool', outcome.name) ?? before) }
    },
  }
}
