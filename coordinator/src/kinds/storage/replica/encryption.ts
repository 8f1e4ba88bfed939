/** Warns when a volume that is encrypted, but need not be, gets an unencrypted replica. */
import { isDiskful, type PlacementReport, type Volume } from '@keelson/shared/model'
import { type Draft, poolId, type StateView } from '../../../state/index.ts'
import type { PoolLocation } from './allocation.ts'

/** Whether all of the volume's data is in encrypted pools. */
export function isEncryptedAtRest(state: StateView, { status }: Volume): boolean {
  const pools = status.replicas
    .filter(isDiskful)
    .flatMap(({ node, pool }) => state.pools.get(poolId(node, pool)) ?? [])

  return pools.length > 0 && pools.every(({ spec }) => spec.encryption !== undefined)
}

/** Warns in an event and in the report if `place` would hold the first unencrypted replica. */
export function warnOfLostEncryption(
  draft: Draft,
  volume: Volume,
  place: PoolLocation,
  report: PlacementReport,
): PlacementReport {
  const id = poolId(place.node, place.pool)
  const pool = draft.state.pools.get(id)
  if (!pool || pool.spec.encryption || !isEncryptedAtRest(draft.state, volume)) return report

  const message = `its new replica in pool ${id} is not encrypted; a storage class can require encryption`
  draft.event('Warning', 'ReplicaNotEncrypted', `volume/${volume.meta.name}`, message)
  return { ...report, summary: `${report.summary}; ${message}` }
}
