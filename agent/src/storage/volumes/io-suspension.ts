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

/** Starts with nothing suspended. */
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

  function setStatus(uid: string, hold: Hold, phase: ObservedHold['phase'], message = ''): void {
    const heldMs = clock.now() - hold.startedAt
    hold.observed = { uid, phase, message, heldMs, ...(phase === 'Absent' && { confirmed: true }) }
    onChange()
  }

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
      for (const [uid, hold] of holds) {
        if (desiredByUid.get(uid)?.intent !== 'Present') void release(uid, hold)
        if (!desiredByUid.has(uid)) holds.delete(uid)
      }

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

/** A hold that this process did not start. It is Failed, because writes resumed at the restart. */
function holdLostByRestart(uid: string, now: number): Hold {
  const message = 'the agent restarted and writes resumed'
  const observed: ObservedHold = { uid, phase: 'Failed', message, heldMs: 0 }
  const lease = Promise.resolve({ resume: async () => false })
  return { startedAt: now, lease, observed, releasing: true }
}
