/** Freezes guest file systems around snapshots, to make them consistent. */
import { KeelsonError } from '@keelson/shared/errors'
import type { DesiredState } from '@keelson/shared/model'
import type { Runner } from '../../reconcile/index.ts'
import type { ReplicationDriver } from '../drbd/index.ts'
import type { Step } from './step.ts'

/** How to freeze guests, and how to identify their volumes. */
export interface QuiesceOptions {
  readonly quiesce: Runner['quiesce']
  readonly desired: () => DesiredState | undefined
}

/** Suspends writes after the guests have flushed theirs. */
export function quiesceAndSuspend(
  { suspend }: Pick<ReplicationDriver, 'suspend'>,
  options: QuiesceOptions,
): Pick<ReplicationDriver, 'suspend'> {
  return {
    async suspend(uids, leaseMs) {
      const thaw = await freezeGuests(uids, options)
      const lease = await suspend(uids, leaseMs).catch((error) => {
        thaw()
        throw error
      })

      return { resume: () => lease.resume().finally(thaw) }
    },
  }
}

/** Suspends writes to replicated volumes in DRBD, and to the others by pausing their VMs. */
export function suspendOrPause(
  replication: Pick<ReplicationDriver, 'suspend'> | undefined,
  pause: Runner['pause'],
  desired: QuiesceOptions['desired'],
): Pick<ReplicationDriver, 'suspend'> {
  const suspend: ReplicationDriver['suspend'] = async (uids, leaseMs) => {
    if (replication) return replication.suspend(uids, leaseMs)
    throw new KeelsonError('FAILED_PRECONDITION', 'this agent has no DRBD support')
  }

  return {
    async suspend(uids, leaseMs) {
      const unreplicated = (desired()?.replicas ?? []).filter(
        (replica) => uids.includes(replica.volumeUid) && replica.drbdNodeId === undefined,
      )
      if (unreplicated.length === 0) return suspend(uids, leaseMs)

      const replicatedUids = uids.filter(
        (uid) => !unreplicated.some((replica) => replica.volumeUid === uid),
      )

      // QEMU flushes its disks when it pauses, which a suspended DRBD device would block.
      const pauseLease = await pause(
        unreplicated.map(({ volume }) => volume),
        leaseMs,
      )
      if (replicatedUids.length === 0) return pauseLease

      const resumeAndThrow = async (error: unknown): Promise<never> => {
        await pauseLease.resume()
        throw error
      }

      const drbdLease = await suspend(replicatedUids, leaseMs).catch(resumeAndThrow)
      return {
        async resume() {
          const wasSuspended = await drbdLease.resume().catch(resumeAndThrow)
          return (await pauseLease.resume()) && wasSuspended
        },
      }
    },
  }
}

/** Performs a step. A snapshot without an I/O suspension freezes the guests itself. */
export function performQuiesced<T>(
  step: Step,
  perform: () => Promise<T>,
  options: QuiesceOptions,
): Promise<T> {
  if (step.type !== 'CreateSnapshot') return perform()

  const { volumeUid } = step.snapshot
  const hasIoSuspension = options
    .desired()
    ?.holds?.some(({ volumeUids }) => volumeUids.includes(volumeUid))
  if (hasIoSuspension) return perform()
  return freezeGuests([volumeUid], options).then((thaw) => perform().finally(thaw))
}

function freezeGuests(uids: readonly string[], { desired, quiesce }: QuiesceOptions) {
  const replicas = desired()?.replicas.filter(({ volumeUid }) => uids.includes(volumeUid)) ?? []
  return quiesce(replicas.map(({ volume }) => volume))
}
