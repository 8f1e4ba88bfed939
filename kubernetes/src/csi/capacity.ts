/** CSI GetCapacity, which Kubernetes uses to schedule pods where new volumes fit. */
import { type StoragePool, StoragePoolPhase } from '@keelson/shared/api'
import { listPages } from '@keelson/shared/client'
import { NODE_SEGMENT } from '@keelson/shared/csi'
import type { ControllerService as Methods } from '@keelson/shared/csi-api'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { parseSelector } from '@keelson/shared/model'
import { type Cluster, resolveClassStorage } from '../cluster/index.ts'
import { parseClassParameters } from './request.ts'

export function capacityHandlers(cluster: Cluster): Pick<ServiceHandlers<Methods>, 'getCapacity'> {
  return {
    async getCapacity({ accessibleTopology, parameters }) {
      const requested = parseClassParameters(parameters)
      const { replicas: copies, rules } = await resolveClassStorage(cluster, requested)
      const { items: pools } = await listPages(
        (pageSize, pageToken) => cluster.api.storagePools.listStoragePools({ pageSize, pageToken }),
        ({ storagePools }) => storagePools,
      )

      const pool = requested.pool || rules?.pool || ''
      const isSelected = parseSelector(rules?.poolSelector ?? '')
      const open = pools.filter(
        ({ meta, spec, status }) =>
          status?.phase === StoragePoolPhase.STORAGE_POOL_PHASE_READY &&
          status.closed === '' &&
          (pool === '' || meta!.name === pool) &&
          (!rules?.poolKinds.length || rules.poolKinds.includes(spec!.kind)) &&
          (!rules?.encrypted || spec!.encryption !== undefined) &&
          isSelected(meta!.labels),
      )

      const node = accessibleTopology?.segments[NODE_SEGMENT]
      const bytes = largestVolume(open, copies, copies === 1 ? node : undefined)
      return { availableCapacity: bytes, maximumVolumeSize: bytes }
    },
  }
}

/** Size of the largest volume with so many copies, on `node` if it has to be there. */
function largestVolume(pools: readonly StoragePool[], copies: number, node?: string): bigint {
  const rooms = new Map<string, bigint>()
  for (const { spec, status } of pools) {
    const room = status!.availableBytes ?? 0n
    if (node !== undefined && spec!.node !== node) continue
    if (room > (rooms.get(spec!.node) ?? 0n)) rooms.set(spec!.node, room)
  }

  const sorted = [...rooms.values()].sort((a, b) => (a > b ? -1 : 1))
  return sorted[copies - 1] ?? 0n
}
