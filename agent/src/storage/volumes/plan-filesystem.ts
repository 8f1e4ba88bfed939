/** Plans the file system of a new volume, which is created once, before first use. */
import type { DesiredReplica, ObservedReplica } from '@keelson/shared/model'
import type { ResourceConfig } from '../drbd/index.ts'
import type { PlanContext, StorageItemPlan } from './plan-context.ts'

/** Whether a file system is requested for the volume, but not yet known to exist. */
export function lacksFilesystem(
  { filesystems }: Pick<PlanContext, 'filesystems'>,
  { filesystem, volumeUid }: DesiredReplica,
): boolean {
  return filesystem !== undefined && !filesystems.has(volumeUid)
}

/**
 * Adds the requested file system to a replica's plan. The replica stays Pending until `device` is
 * formatted and, with DRBD, has returned to the configuration in `resource`.
 */
export function withFilesystem(
  context: PlanContext,
  replica: DesiredReplica,
  plan: StorageItemPlan<ObservedReplica>,
  device: string | undefined,
  resource?: ResourceConfig,
): StorageItemPlan<ObservedReplica> {
  const { item, observed, step } = plan
  const existing = context.filesystems.get(replica.volumeUid)
  if (existing !== undefined) return { ...plan, observed: { ...observed, filesystem: existing } }

  const { filesystem, volumeUid: uid } = replica
  if (filesystem === undefined || observed.phase !== 'Ready') return plan

  const message = `making an ${filesystem} file system`
  const reason = 'a file system is requested'
  const pendingPlan = { ...plan, observed: { ...observed, phase: 'Pending' as const, message } }
  if (step !== undefined || device === undefined) return pendingPlan

  return {
    ...pendingPlan,
    step: {
      type: 'MakeFilesystem',
      item,
      uid,
      device,
      filesystem,
      reason,
      ...(resource && { resource }),
    },
  }
}
