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

/**
 * Wraps `suspend` so that guest file systems are frozen before writes are suspended, and thawed
 * when writes resume or the suspension fails.
 */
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

/**
 * Returns a `suspend` that stops writes to any mix of volumes: DRBD suspends the replicated ones,
 * and the VMs that use unreplicated ones are paused. The lease's `resume` undoes both, and returns
 * true only if both lasted until then.
 */
export function suspendOrPause(
  replication: Pick<ReplicationDriver, 'suspend'> | undefined,
  pauseVms: Runner['pause'],
  desired: QuiesceOptions['desired'],
): Pick<ReplicationDriver, 'suspend'> {
  const suspendDrbd: ReplicationDriver['suspend'] = async (uids, leaseMs) => {
    if (replication) return replication.suspend(uids, leaseMs)
    throw new KeelsonError('FAILED_PRECONDITION', 'this agent has no DRBD support')
  }

  return {
    async suspend(uids, leaseMs) {
      const unreplicated = (desired()?.replicas ?? []).filter(
        (replica) => uids.includes(replica.volumeUid) && replica.drbdNodeId === undefined,
      )
      if (unreplicated.length === 0) return suspendDrbd(uids, leaseMs)

      const replicatedUids = uids.filter(
        (uid) => !unreplicated.some((replica) => replica.volumeUid === uid),
      )

      // Pause first: QEMU flushes its disks when it pauses, which suspended DRBD I/O would block.
      const pauseLease = await pauseVms(
        unreplicated.map(({ volume }) => volume),
        leaseMs,
      )
      if (replicatedUids.length === 0) return pauseLease

      const resumeVmsAndRethrow = async (error: unknown): Promise<never> => {
        await pauseLease.resume()
        throw error
      }

      const drbdLease = await suspendDrbd(replicatedUids, leaseMs).catch(resumeVmsAndRethrow)
      return {
        async resume() {
          const stayedSuspended = await drbdLease.resume().catch(resumeVmsAndRethrow)
          const stayedPaused = await pauseLease.resume()
          return stayedPaused && stayedSuspended
        },
      }
    },
  }
}

/**
 * Runs a storage step through `perform`. For a step that takes a snapshot, freezes the file systems
 * of the guests that use the volume, and thaws them afterwards.
 */
export function performQuiesced<T>(
  step: Step,
  perform: () => Promise<T>,
  options: QuiesceOptions,
): Promise<T> {
  if (step.type !== 'CreateSnapshot') return perform()

  const { volumeUid } = step.snapshot

  // A "hold" is the coordinator's request to suspend the volume's I/O for the snapshot. It freezes
  // the guests itself, so they are not frozen again here.
  const hasIoSuspension = options
    .desired()
    ?.holds?.some(({ volumeUids }) => volumeUids.includes(volumeUid))
  if (hasIoSuspension) return perform()
  return freezeGuests([volumeUid], options).then((thaw) => perform().finally(thaw))
}

/** Freezes the guests that use these volumes, and resolves to a function that thaws them. */
function freezeGuests(uids: readonly string[], { desired, quiesce }: QuiesceOptions) {
  const replicas = desired()?.replicas.filter(({ volumeUid }) => uids.includes(volumeUid)) ?? []
  return quiesce(replicas.map(({ volume }) => volume))
}
