/** Looks up the pools of a volume's replicas, and whether a copy has reached their reserve. */
import { formatSize, type Volume } from '@keelson/shared/model'
import {
  copyReserveBytes,
  type EffectivePolicy,
  effectivePolicy,
} from '../../../placement/index.ts'
import { dataReplicas, type PoolCandidate, poolId, type StateView } from '../../../state/index.ts'

/**
 * Describes a thin pool of the volume that has less free space than a copy must leave for the
 * pool's other volumes. Undefined if there is no such pool.
 */
export function whyReserveIsUsed(state: StateView, target: Volume): string | undefined {
  const policy = policyOf(state, target)
  const full = thinPoolsOf(state, target).find(
    (candidate) =>
      candidate.pool.status.phase === 'Ready' &&
      candidate.freeBytes < copyReserveBytes(candidate, policy),
  )

  return (
    full &&
    `pool ${nameOf(full)} has only ${formatSize(full.freeBytes)} of free space left, which its other volumes need`
  )
}

/** The pools of a volume's data replicas. */
export function poolsOf(state: StateView, volume: Volume): readonly PoolCandidate[] {
  return dataReplicas(volume).flatMap(
    ({ node, pool }) => state.nodeIndex.candidate(poolId(node, pool)) ?? [],
  )
}

/** The thin pools among them. */
export function thinPoolsOf(state: StateView, volume: Volume): readonly PoolCandidate[] {
  return poolsOf(state, volume).filter(({ thin }) => thin)
}

/** The placement policy of a volume. */
export function policyOf(state: StateView, { meta, spec }: Volume): EffectivePolicy {
  return effectivePolicy(state, { storageClass: spec.storageClass, tenant: meta.tenant ?? '' })
}

/** As in "n1/default". */
export function nameOf({ pool }: PoolCandidate): string {
  return poolId(pool.spec.node, pool.meta.name)
}
