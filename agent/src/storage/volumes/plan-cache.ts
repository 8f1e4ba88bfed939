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

/** Gives what `planReplica` would. */
export function planReplicaCached(
  context: PlanContext,
  wanted: DesiredReplica,
  atRest: ReplicaPlanCache,
): StorageItemPlan<ObservedReplica> {
  const { drbdNodeId, intent, poolUid, replication, volumeUid } = wanted
  const view = context.view.get(poolUid)

  // What is replicated also depends on the kernel, and on the time.
  const isPlain =
    intent === 'Present' &&
    drbdNodeId === undefined &&
    !replication &&
    !volumeTransfer(context.desired, volumeUid) &&
    context.pool(poolUid) !== undefined

  const isSeen = isPlain && view?.kind === 'Listed' && view.listing.uncertain.size === 0
  const volume = isSeen ? view.listing.volumes.get(volumeUid) : undefined
  if (!volume) return planReplica(context, wanted)

  const filesystem = context.filesystems.get(volumeUid)
  const known = atRest.get(wanted)
  if (known?.volume === volume && known.filesystem === filesystem) return known.planned

  const planned = planReplica(context, wanted)
  if (!planned.step) atRest.set(wanted, { volume, filesystem, planned })
  return planned
}
