/** Defines the API resource for nodes. */
import { nodeCodec } from '@keelson/shared/codec'
import { currentOffConfirmation } from '../../common/lookup.ts'
import { defineResource } from '../../kind.ts'
import { nodeCheck } from './convergence.ts'

/** Nodes in the API, each with its generations, last heartbeat and the size of its pools. */
export const nodes = defineResource({
  message: 'Node',
  kind: 'node',
  codec: nodeCodec,
  convergence: nodeCheck,
  derived: [
    'status.confirmedOff',
    'status.desiredGeneration',
    'status.appliedGeneration',
    'status.lastSeenAt',
    'status.capacity.storageBytes',
    'status.allocatable.storageBytes',
  ],
  present(node, { presence, state }) {
    const { name } = node.meta
    const liveness = presence(name)
    const { confirmedOff: _, ...status } = node.status
    const confirmedOff = currentOffConfirmation(node)
    let storageBytes = 0
    for (const id of state.nodeIndex.poolsOn(name)) {
      storageBytes += state.pools.get(id)?.status.totalBytes ?? 0
    }

    return {
      ...node,
      status: {
        ...status,
        ...(confirmedOff && { confirmedOff }),
        desiredGeneration: state.generations.get(name)?.generation ?? 0,
        appliedGeneration: liveness?.appliedGeneration ?? 0,
        ...(liveness && { lastSeenAt: liveness.lastSeenAt }),
        ...(node.status.capacity && { capacity: { ...node.status.capacity, storageBytes } }),
        ...(node.status.allocatable && {
          allocatable: { ...node.status.allocatable, storageBytes },
        }),
      },
    }
  },
})
