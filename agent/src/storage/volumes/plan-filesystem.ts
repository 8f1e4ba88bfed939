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
 * Extends a replica's plan with the step that formats `device`, if a file system is requested and
 * does not exist yet. The replica is Pending until then. `resource` is the DRBD configuration to
 * apply afterwards, which undoes the promotion that formatting needs.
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
  // A replica has one step at a time, so formatting waits for any step that is already planned.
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
