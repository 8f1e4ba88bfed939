/** Defines the API resource for storage pools. */
import { poolCodec } from '@keelson/shared/codec'
import {
  type Condition,
  type Node,
  type StoragePool,
  setCondition,
  whyPoolClosed,
} from '@keelson/shared/model'
import { provisionableBytes } from '../../../placement/index.ts'
import { poolId } from '../../../state/index.ts'
import { findNode, findPool } from '../../common/lookup.ts'
import { defineResource } from '../../kind.ts'
import { poolCheck } from './convergence.ts'

/** Pools in the API, each with its provisioned size and why it is unschedulable. */
export const pools = defineResource({
  message: 'StoragePool',
  kind: 'pool',
  codec: poolCodec,
  convergence: poolCheck,
  find(state, reference, defaultNode) {
    const [node, name] = reference.includes('/')
      ? reference.split('/', 2)
      : [defaultNode, reference]

    const { meta, spec } = findPool(state, name ?? '', node ?? '')
    return poolId(spec.node, meta.name)
  },
  selects({ node = '' }, state) {
    if (node !== '') findNode(state, node)
    return ({ spec }) => node === '' || spec.node === node
  },
  derived: [
    'status.promisedBytes',
    'status.replicaCount',
    'status.availableBytes',
    'status.closed',
    'status.nodeOffline',
    'status.conditions',
  ],
  present(pool, { state }) {
    const usage = state.nodeIndex.candidate(poolId(pool.spec.node, pool.meta.name))
    const closed = whyPoolClosed(pool)
    const node = state.nodes.get(pool.spec.node)
    return {
      ...pool,
      status: {
        ...pool.status,
        promisedBytes: usage?.promisedBytes ?? 0,
        replicaCount: usage?.replicaCount ?? 0,
        ...(usage && { availableBytes: Math.max(0, provisionableBytes(usage)) }),
        ...(closed !== undefined && { closed }),
        ...(node?.status.phase === 'Offline' && {
          nodeOffline: true,
          conditions: conditionsWhileOffline(pool, node),
        }),
      },
    }
  },
})

/**
 * The conditions to show for a pool whose node is offline: Ready becomes Unknown. The pool's phase
 * stays as it is, because released clients know no phase for an offline node.
 */
function conditionsWhileOffline(pool: StoragePool, { meta, status }: Node): readonly Condition[] {
  const { conditions, phase } = pool.status
  if (phase !== 'Ready') return conditions

  const message = `node ${meta.name} is offline`
  const ready = { type: 'Ready', status: 'Unknown', reason: 'NodeOffline', message } as const
  return setCondition(conditions, ready, status.offlineSince ?? meta.createdAt)
}
