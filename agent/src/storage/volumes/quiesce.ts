/** Snapshots are taken while guests hold their file systems still, so that these are whole. */
import type { DesiredState } from '@keelson/shared/model'
import type { Runner } from '../../reconcile/index.ts'
import type { ReplicationDriver } from '../drbd/index.ts'
import type { Step } from './step.ts'

/** Who is asked, and what says which volumes are meant. */
export interface QuietOptions {
  readonly quiesce: Runner['quiesce']
  readonly desired: () => DesiredState | undefined
}

/** Holds writes back as the driver does, once guests have written what they have. */
export function suspendQuietly(
  { suspend }: Pick<ReplicationDriver, 'suspend'>,
  options: QuietOptions,
): Pick<ReplicationDriver, 'suspend'> {
  return {
    async suspend(uids, leaseMs) {
      const release = await quiesceUsers(uids, options)
      const lease = await suspend(uids, leaseMs).catch((error) => {
        release()
        throw error
      })
      return { resume: () => lease.resume().finally(release) }
    },
  }
}

/** Performs a step; a snapshot for which no writes are held back asks the guests by itself. */
export function performQuietly<T>(
  step: Step,
  perform: () => Promise<T>,
  options: QuietOptions,
): Promise<T> {
  if (step.type !== 'CreateSnapshot') return perform()
  const { volumeUid } = step.snapshot
  const isHeld = options.desired()?.holds?.some(({ volumeUids }) => volumeUids.includes(volumeUid))
  if (isHeld) return perform()
  return quiesceUsers([volumeUid], options).then((release) => perform().finally(release))
}

function quiesceUsers(uids: readonly string[], { desired, quiesce }: QuietOptions) {
  const replicas = desired()?.replicas.filter(({ volumeUid }) => uids.includes(volumeUid)) ?? []
  return quiesce(replicas.map(({ volume }) => volume))
}
