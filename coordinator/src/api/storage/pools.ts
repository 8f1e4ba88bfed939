/** The gRPC handlers of StoragePoolService. */
import type { StoragePoolServiceService } from '@keelson/shared/api'
import { poolSpecCodec, required } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import {
  createPoolCommand,
  enforcePreconditions,
  findPool,
  pools,
  requireRevealable,
  requireUnlockable,
} from '../../kinds/index.ts'
import { authorizeMutation, type ConditionalContext } from '../mutation.ts'
import { untilPeersHeard } from '../nodes/unheard-peers.ts'
import { presentCommitted, presentRecord, resourceHandlers } from '../resource.ts'
import type { CurrentTerm } from '../term.ts'

const RECOVERY_KEY = /^[0-9a-f]{8}(-[0-9a-f]{8}){7}$/

/** StoragePoolService. */
export function poolHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof StoragePoolServiceService> {
  return {
    ...resourceHandlers(current, pools),

    async createStoragePool(request, context) {
      const { actor, term } = authorizeMutation(current, context)
      const spec = required(poolSpecCodec).read(request.spec, 'spec')
      const command = createPoolCommand(term.admission, actor, request, spec)
      const { adoptUid, allowUnencrypted = false } = request
      const committed = await term.pipeline.submit({ ...command, adoptUid, allowUnencrypted })
      const { diskPlans = [], name } = committed.outcome
      return {
        storagePool: presentCommitted(term, pools, name, committed),
        diskPlans: diskPlans.map(({ path: _, sizeBytes, ...plan }) => ({
          ...plan,
          sizeBytes: BigInt(sizeBytes),
        })),
      }
    },

    async restoreStoragePool({ dryRun, name, node: asked }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const { state } = term.pipeline
      const { node } = findPool(state, name, asked).spec
      await submit('RestorePool', { node, pool: name, dryRun })
      return { storagePool: presentRecord(term, pools, findPool(state, name, node)) }
    },

    async setStoragePoolOvercommit(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('SetPoolOvercommit', request)
      return { storagePool: presentCommitted(term, pools, committed.outcome.name, committed) }
    },

    async revealRecoveryKey({ dryRun, name, node: asked }, context) {
      const { submit, term } = authorizeMutation(current, context)
      enforcePreconditions(term.pipeline.state, context as ConditionalContext)

      const pool = findPool(term.pipeline.state, name, asked)
      const { node } = pool.spec
      const { uid } = pool.meta
      requireRevealable(pool)

      const recoveryKey = dryRun ? '' : await term.dispatcher.usePoolKey(node, { poolUid: uid })

      // A caller that has given up must be able to ask again.
      context.signal.throwIfAborted()

      const committed = await submit('RevealPoolKey', { name, node, uid, dryRun })
      return {
        storagePool: presentCommitted(term, pools, committed.outcome.name, committed),
        recoveryKey,
      }
    },

    async unlockStoragePool(request, context) {
      const { term } = authorizeMutation(current, context)
      const pool = findPool(term.pipeline.state, request.name, request.node)
      requireUnlockable(pool)

      const recoveryKey = request.recoveryKey.trim().toLowerCase()
      if (!RECOVERY_KEY.test(recoveryKey)) {
        throw new KeelsonError(
          'INVALID_ARGUMENT',
          'a recovery key is 8 groups of 8 hexadecimal digits, joined by hyphens',
        )
      }

      await term.pipeline.settled()

      if (!request.dryRun) {
        await term.dispatcher.usePoolKey(pool.spec.node, { poolUid: pool.meta.uid, recoveryKey })
      }

      return { storagePool: presentRecord(term, pools, pool) }
    },

    async deleteStoragePool(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const before = findPool(term.pipeline.state, request.name, request.node)
      if (request.lost && !request.dryRun) {
        await untilPeersHeard(current, before.spec.node, context.signal)
      }

      const { outcome, record } = await submit('DeletePool', request)
      return { storagePool: presentRecord(term, pools, record('pool', outcome.name) ?? before) }
    },
  }
}
