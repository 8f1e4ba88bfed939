/**
 * Suspends writes while the desired state requests it, so that several nodes can snapshot the same
 * point in time. If the driver's lease expires first, I/O resumes and the failure is reported.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { DesiredHold, ObservedHold } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import type { ReplicationDriver, SuspendLease } from '../drbd/index.ts'

/** Suspends and resumes writes. */
export interface IoSuspender {
  /** Starts the requested I/O suspensions (holds) and releases all others. */
  offer(desiredHolds: readonly DesiredHold[]): void
  /** The status of each hold in the last `offer`. */
  observed(): readonly ObservedHold[]
  /** Releases all holds, so that writes resume. */
  stop(): Promise<void>
}

interface Hold {
  readonly startedAt: number
  readonly lease: Promise<SuspendLease>
  observed: ObservedHold
  releasing: boolean
}

/**
 * Creates the tracker of holds. A hold is the coordinator's request to suspend writes to some
 * volumes for a snapshot. Its phase is Ready while writes are suspended, Absent after a timely
 * release, and Failed if writes could not be suspended or resumed too early.
 */
export function createIoSuspender(options: {
  readonly replication: Pick<ReplicationDriver, 'suspend'>
  readonly clock: Clock
  /** Holds stored before this start. An earlier process may have begun them; I/O has resumed. */
  readonly inherited?: readonly DesiredHold[] | undefined
  /** Called when a hold's status changes. */
  readonly onChange: () => void
}): IoSuspender {
  const { clock, onChange, replication } = options
  const holds = new Map<string, Hold>(
    options.inherited?.map(({ uid }) => [uid, holdLostByRestart(uid, clock.now())]),
  )

  /**
   * Updates the reported status of an I/O suspension. Absent means released in time, so it also
   * confirms that writes stayed suspended throughout.
   */
  function setStatus(uid: string, hold: Hold, phase: ObservedHold['phase'], message = ''): void {
    const heldMs = clock.now() - hold.startedAt
    hold.observed = { uid, phase, message, heldMs, ...(phase === 'Absent' && { confirmed: true }) }
    onChange()
  }

  /** Begins to suspend writes to the volumes, and reports Ready once they are suspended. */
  function startHold({ uid, volumeUids, leaseMs }: DesiredHold): void {
    const lease = replication.suspend(volumeUids, leaseMs)
    const observed: ObservedHold = { uid, phase: 'Pending', message: '', heldMs: 0 }
    const hold: Hold = { startedAt: clock.now(), lease, observed, releasing: false }
    holds.set(uid, hold)

    lease.then(
      () => {
        if (!hold.releasing) setStatus(uid, hold, 'Ready')
      },
      (error) =>
        setStatus(uid, hold, 'Failed', KeelsonError.from(error, 'UNKNOWN', 'failed').message),
    )
  }

  /**
   * Resumes the writes of one I/O suspension (hold). Reports Absent if they stayed suspended until
   * now, and Failed otherwise. Repeated calls do nothing.
   */
  async function release(uid: string, hold: Hold): Promise<void> {
    if (hold.releasing) return

    hold.releasing = true

    try {
      const lease = await hold.lease
      const resumedInTime = await lease.resume()
      if (resumedInTime) setStatus(uid, hold, 'Absent')
      else setStatus(uid, hold, 'Failed', 'the suspension timed out and writes resumed')
    } catch (error) {
      setStatus(uid, hold, 'Failed', KeelsonError.from(error, 'UNKNOWN', 'failed').message)
    }
  }

  return {
    offer(desiredHolds) {
      const desiredByUid = new Map(desiredHolds.map((hold) => [hold.uid, hold]))

      // A released suspension is kept to report its outcome, until it leaves the desired state.
      for (const [uid, hold] of holds) {
        if (desiredByUid.get(uid)?.intent !== 'Present') void release(uid, hold)
        if (!desiredByUid.has(uid)) holds.delete(uid)
      }

      // Start the new suspensions. If the release of an unknown suspension is requested, this
      // process cannot confirm that writes stayed suspended, so it reports a failure.
      for (const hold of desiredHolds) {
        if (holds.has(hold.uid)) continue
        if (hold.intent === 'Present') startHold(hold)
        else holds.set(hold.uid, holdLostByRestart(hold.uid, clock.now()))
      }
    },
    observed: () => [...holds.values()].map(({ observed }) => observed),
    async stop() {
      await Promise.all([...holds].map(([uid, hold]) => release(uid, hold)))
    },
  }
}

/**
 * Builds the entry for an I/O suspension (hold) that this agent process did not start. The entry is
 * Failed and has nothing left to release, because writes resume when the agent restarts.
 */
function holdLostByRestart(uid: string, now: number): Hold {
  const message = 'the agent restarted and writes resumed'
  const observed: ObservedHold = { uid, phase: 'Failed', message, heldMs: 0 }
  const lease = Promise.resolve({ resume: async () => false })
  return { startedAt: now, lease, observed, releasing: true }
}
