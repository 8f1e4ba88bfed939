/** Plans the file system of a new volume, which is created once, before first use. */
import type { DesiredReplica, ObservedReplica } from '@keelson/shared/model'
import type { ResourceConfig } from '../drbd/index.ts'
import type { PlanContext, StorageItemPlan } from './plan-context.ts'

/** Whether the volume is to get a file system that is not known to be on it. */
export function lacksFilesystem(
  { filesystems }: Pick<PlanContext, 'filesystems'>,
  { filesystem, volumeUid }: DesiredReplica,
): boolean {
  return filesystem !== undefined && !filesystems.has(volumeUid)
}

/**
 * The replica with its file system: Pending until that is made on `device`, and `resource`, the
 * replicated device it is made on, is again as it should be.
 */
export function withFilesystem(
  context: PlanContext,
  wanted: DesiredReplica,
  planned: StorageItemPlan<ObservedReplica>,
  device: string | undefined,
  resource?: ResourceConfig,
): StorageItemPlan<ObservedReplica> {
  const { item, observed, step } = planned
  const made = context.filesystems.get(wanted.volumeUid)
  if (made !== undefined) return { ...planned, observed: { ...observed, filesystem: made } }

  const { filesystem, volumeUid: uid } = wanted
  if (filesystem === undefined || observed.phase !== 'Ready') return planned

  const message = `making an ${filesystem} file system`
  const reason = 'a file system is requested'
  const waiting = { ...planned, observed: { ...observed, phase: 'Pending' as const, message } }
  if (step !== undefined || device === undefined) return waiting

  const after = resource && { resource }
  return {
    ...waiting,
    step: { type: 'MakeFilesystem', item, uid, device, filesystem, reason, ...after },
  }
}
