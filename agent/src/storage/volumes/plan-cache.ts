/**
 * Caches the plans of idle replicas, so that a change to one replica does not replan all others.
 */
import type { DesiredReplica, ObservedReplica } from '@keelson/shared/model'
import type { VolumeState } from '../pools/driver.ts'
import type { PlanContext, StorageItemPlan } from './plan-context.ts'
import { planReplica } from './plan-replica.ts'
import { volumeTransfer } from './plan-transfer.ts'

/** The plans of idle replicas, with their other inputs. */
export type ReplicaPlanCache = WeakMap<
  DesiredReplica,
  {
    readonly volume: VolumeState
    readonly filesystem: string | undefined
    readonly planned: StorageItemPlan<ObservedReplica>
  }
>

/** Returns the same plan as `planReplica`, from the cache if its inputs are unchanged. */
export function planReplicaCached(
  context: PlanContext,
  replica: DesiredReplica,
  cache: ReplicaPlanCache,
): StorageItemPlan<ObservedReplica> {
  if (!isCacheable(context, replica)) return planReplica(context, replica)

  const { poolUid, volumeUid } = replica
  const view = context.view.get(poolUid)

  // While a failed step leaves any item of the pool uncertain, the listing may be out of date.
  const isListingReliable = view?.kind === 'Listed' && view.listing.uncertain.size === 0
  const volume = isListingReliable ? view.listing.volumes.get(volumeUid) : undefined
  if (!volume) return planReplica(context, replica)

  const filesystem = context.filesystems.get(volumeUid)
  const cached = cache.get(replica)
  if (cached?.volume === volume && cached.filesystem === filesystem) return cached.planned

  const planned = planReplica(context, replica)
  // Cache only the plans of idle replicas, which need no step.
  if (!planned.step) cache.set(replica, { volume, filesystem, planned })
  return planned
}

/**
 * Whether a replica's plan may be cached: the replica is unreplicated, in a known pool, and neither
 * being removed nor transferred. A DRBD replica's plan also depends on kernel state and on time.
 */
function isCacheable(context: PlanContext, replica: DesiredReplica): boolean {
  const { drbdNodeId, intent, poolUid, replication, volumeUid } = replica
  const isUnreplicated = drbdNodeId === undefined && !replication
  return (
    intent === 'Present' &&
    isUnreplicated &&
    !volumeTransfer(context.desired, volumeUid) &&
    context.pool(poolUid) !== undefined
  )
}
