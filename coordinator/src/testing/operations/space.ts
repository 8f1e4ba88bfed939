/** Sets what nodes report about the space in a model cluster, whose agents write no data. */
import { isDiskful, type StoragePool } from '@keelson/shared/model'
import type { ModelCluster } from './cluster.ts'

/** Changes a pool's status and, if given, its overcommit ratio. */
export function changePool(
  { state }: ModelCluster,
  id: string,
  status: Partial<StoragePool['status']>,
  overcommitPercent?: number,
): void {
  const pool = state.pools.get(id)!
  const spec = { ...pool.spec, ...(overcommitPercent !== undefined && { overcommitPercent }) }
  const value = { ...pool, spec, status: { ...pool.status, ...status } }
  state.apply([{ kind: 'pool', id, value }], state.revision + 1)
}

/** Gives each replica of a volume this much data, until its node's next report. */
export function fillVolume({ state }: ModelCluster, id: string, allocatedBytes: number): void {
  const volume = state.volumes.get(id)!
  const replicas = volume.status.replicas.map((one) =>
    isDiskful(one) ? { ...one, allocatedBytes } : one,
  )

  const value = { ...volume, status: { ...volume.status, replicas } }
  state.apply([{ kind: 'volume', id, value }], state.revision + 1)
}
