/** Defines the API resource for storage pools. */
import { poolCodec } from '@keelson/shared/codec'
import { whyPoolClosed } from '@keelson/shared/model'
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
  find(state, asked, host) {
    const [node, name] = asked.includes('/') ? asked.split('/', 2) : [host, asked]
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
  ],
  present(pool, { state }) {
    const sums = state.nodeIndex.candidate(poolId(pool.spec.node, pool.meta.name))
    const closed = whyPoolClosed(pool)
    const nodeOffline = state.nodes.get(pool.spec.node)?.status.phase === 'Offline'
    return {
      ...pool,
      status: {
        ...pool.status,
        promisedBytes: sums?.promisedBytes ?? 0,
        replicaCount: sums?.replicaCount ?? 0,
        ...(sums && { availableBytes: Math.max(0, provisionableBytes(sums)) }),
        ...(closed !== undefined && { closed }),
        ...(nodeOffline && { nodeOffline }),
      },
    }
  },
})
