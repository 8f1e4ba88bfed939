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
  /** Holds what is to be held and lets go of the rest. */
  offer(wanted: readonly DesiredHold[]): void
  /** How each hold of the last offer fares. */
  observed(): readonly ObservedHold[]
  /** Lets everything go on. */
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
  /** Holds in the ledger at start. An earlier process may have begun them, and I/O has resumed. */
  readonly inherited?: readonly DesiredHold[] | undefined
  /** Called when a hold fares differently. */
  readonly onChange: () => void
}): IoSuspender {
  const { clock, onChange, replication } = options
  const holds = new Map<string, Hold>(
    options.inherited?.map(({ uid }) => [uid, forgotten(uid, clock.now())]),
  )

  function tell(uid: string, hold: Hold, phase: ObservedHold['phase'], message = ''): void {
    const heldMs = clock.now() - hold.startedAt
    hold.observed = { uid, phase, message, heldMs, ...(phase === 'Absent' && { confirmed: true }) }
    onChange()
  }

  function begin({ uid, volumeUids, leaseMs }: DesiredHold): void {
    const lease = replication.suspend(volumeUids, leaseMs)
    const observed: ObservedHold = { uid, phase: 'Pending', message: '', heldMs: 0 }
    const hold: Hold = { startedAt: clock.now(), lease, observed, releasing: false }
    holds.set(uid, hold)
    lease.then(
      () => {
        if (!hold.releasing) tell(uid, hold, 'Ready')
      },
      (error) => tell(uid, hold, 'Failed', KeelsonError.from(error, 'UNKNOWN', 'failed').message),
    )
  }

  async function release(uid: string, hold: Hold): Promise<void> {
    if (hold.releasing) return

    hold.releasing = true

    try {
      const inTime = await (await hold.lease).resume()
      tell(
        uid,
        hold,
        inTime ? 'Absent' : 'Failed',
        inTime ? '' : 'the suspension timed out and writes resumed',
      )
    } catch (error) {
      tell(uid, hold, 'Failed', KeelsonError.from(error, 'UNKNOWN', 'failed').message)
    }
  }

  return {
    offer(wanted) {
      const named = new Map(wanted.map((hold) => [hold.uid, hold]))
      for (const [uid, hold] of holds) {
        if (named.get(uid)?.intent !== 'Present') void release(uid, hold)
        if (!named.has(uid)) holds.delete(uid)
      }

      for (const hold of wanted) {
        if (holds.has(hold.uid)) continue
        if (hold.intent === 'Present') begin(hold)
        else holds.set(hold.uid, forgotten(hold.uid, clock.now()))
      }
    },
    observed: () => [...holds.values()].map(({ observed }) => observed),
    async stop() {
      await Promise.all([...holds].map(([uid, hold]) => release(uid, hold)))
    },
  }
}

/** To be let go, and not held by this agent: it was restarted, and writes went on then. */
function forgotten(uid: string, now: number): Hold {
  const message = 'the agent restarted and writes resumed'
  const observed: ObservedHold = { uid, phase: 'Failed', message, heldMs: 0 }
  const lease = Promise.resolve({ resume: async () => false })
  return { startedAt: now, lease, observed, releasing: true }
}
