/** Defines the API resource for storage pools. */
import { poolCodec } from '@keelson/shared/codec'
import { closureOf } from '@keelson/shared/model'
import { promisableBytes } from '../../placement/index.ts'
import { poolId } from '../../state/index.ts'
import { findNode, findPool } from '../common/lookup.ts'
import { defineResource } from '../kind.ts'

/** Pools in the API, each with its provisioned size and why it is unschedulable. */
export const pools = defineResource({
  message: 'StoragePool',
  kind: 'pool',
  noun: 'pool',
  codec: poolCodec,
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
  ],
  present(pool, { state }) {
    const sums = state.hosts.candidate(poolId(pool.spec.node, pool.meta.name))
    const closed = closureOf(pool)
    return {
      ...pool,
      status: {
        ...pool.status,
        promisedBytes: sums?.promisedBytes ?? 0,
        replicaCount: sums?.replicaCount ?? 0,
        ...(sums && { availableBytes: Math.max(0, promisableBytes(sums)) }),
        ...(closed !== undefined && { closed }),
      },
    }
  },
})
