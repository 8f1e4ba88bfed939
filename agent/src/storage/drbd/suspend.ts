/**
 * Suspends I/O under a lease, so that all replicas of several volumes can be snapshotted at one
 * point in time. `drbdsetup suspend-io` can exit with 0 and suspend nothing, so the kernel's state
 * is read before the snapshot and again before I/O resumes.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import type { DrbdContext } from './context.ts'
import type { SuspendLease } from './driver.ts'
import type { KernelResource } from './kernel/index.ts'
import type { ResourceRecord } from './records.ts'
import { createIoResumer } from './resume.ts'
import { findUnsyncedPeer, isDrained, isDualPrimary, isUserSuspended } from './suspend-state.ts'

const POLL_MS = 100

/** The leases of this process. */
export interface Suspensions {
  /** See `ReplicationDriver.suspend`. */
  begin(uids: readonly string[], leaseMs: number): Promise<SuspendLease>
  /** Resumes I/O that is suspended without a lease. Call it when the kernel's state changes. */
  resumeLeftOver(): void
  /** Ends all leases. */
  end(): Promise<void>
}

/**
 * Suspends I/O on each resource, and waits until all earlier writes are on every replica. `signal`
 * aborts when the snapshot's time limit (its lease) ends.
 */
async function suspendAll(
  context: DrbdContext,
  resumer: ReturnType<typeof createIoResumer>,
  records: readonly ResourceRecord[],
  signal: AbortSignal,
): Promise<void> {
  // A `resume-io` that is still running could undo the new suspension.
  await resumer.idle()

  for (const { minor } of records) {
    const tools = await context.toolsForSuspend(minor)
    signal.throwIfAborted()

    // `suspend-io` waits for unreachable peers while holding a lock that `resume-io` needs, so
    // the signal kills it when the lease expires.
    await tools.setup(['suspend-io', String(minor)], { signal })
  }

  await Promise.all(records.map((record) => confirmSuspended(context, record, signal)))
}

/**
 * Manages time-limited I/O suspensions (leases) for snapshots. `begin` suspends several volumes and
 * returns a lease. I/O resumes when the caller ends the lease, when it expires, or if suspending
 * fails.
 */
export function createSuspensions(context: DrbdContext): Suspensions {
  // The UIDs of the volumes that each active lease keeps suspended.
  const leases = new Map<SuspendLease, readonly string[]>()
  const isLeased = (uid: string) => [...leases.values()].some((uids) => uids.includes(uid))
  const resumer = createIoResumer(context, isLeased)

  /**
   * Registers a lease that ends by itself after `leaseMs`. Also returns `expired`, which rejects at
   * that time, and `ended`, which aborts when the lease ends for any reason.
   */
  function startLease(
    uids: readonly string[],
    records: readonly ResourceRecord[],
    leaseMs: number,
  ) {
    const abortController = new AbortController()
    const expiry = Promise.withResolvers<never>()
    let isExpired = false
    let released: Promise<boolean> | undefined

    /** Resumes I/O. Returns true if the lease had not expired and all volumes stayed suspended. */
    const release = async (): Promise<boolean> => {
      leases.delete(lease)
      timer.cancel()
      abortController.abort()
      const wereSuspended = await Promise.all(records.map(resumer.resume))
      return !isExpired && wereSuspended.every(Boolean)
    }

    // The caller, the timer and the error path can all end the lease, but it is released only once.
    const lease: SuspendLease = { resume: () => (released ??= release()) }
    const timer = context.clock.after(leaseMs, () => {
      isExpired = true
      const problem = `writes were still in flight after ${leaseMs / 1_000} s`
      expiry.reject(new KeelsonError('DEADLINE_EXCEEDED', problem))
      context.warn(`resuming I/O of ${uids.length} volume(s): the snapshot took too long`)
      void lease.resume()
    })

    leases.set(lease, uids)
    return { lease, expired: expiry.promise, ended: abortController.signal }
  }

  return {
    async begin(uids, leaseMs) {
      const records = uids.map((uid) => requireSuspendable(context, uid))
      const { lease, expired, ended } = startLease(uids, records, leaseMs)

      try {
        // Fail if the lease expires before all volumes are suspended.
        await Promise.race([expired, suspendAll(context, resumer, records, ended)])
        return lease
      } catch (error) {
        void lease.resume()
        throw error
      }
    },
    resumeLeftOver: resumer.sweep,
    async end() {
      await Promise.all([...leases.keys()].map((lease) => lease.resume()))
      await resumer.stop()
    },
  }
}

/** Resolves when the kernel reports I/O as suspended, with every write on every replica. */
async function confirmSuspended(
  { clock, watch }: DrbdContext,
  record: ResourceRecord,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    signal.throwIfAborted()
    const kernel = await watch.read(record.name)
    if (!kernel || !isUserSuspended(kernel)) {
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `DRBD did not suspend I/O of volume ${record.name}; if its file system is frozen, thaw it and try again`,
      )
    }

    requireSynced(record, kernel)
    if (isDrained(kernel)) return

    await sleep(clock, POLL_MS)
  }
}

/** Returns the record of a volume whose I/O can be suspended now, or throws the reason why not. */
function requireSuspendable({ profile, records, watch }: DrbdContext, uid: string): ResourceRecord {
  const record = records.get(uid)
  const kernel = record && watch.find(record.name)
  if (!record || !kernel) {
    throw new KeelsonError('NOT_FOUND', `volume ${uid} has no DRBD device on this node`)
  }

  // On DRBD 8.4, resuming may need a disconnect (see `hasStuckRequests`), and disconnecting two
  // primaries would cause a split brain.
  if (profile.kind === 'TwoReplicas' && isDualPrimary(kernel)) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `DRBD 8.4 cannot suspend volume ${record.name} while it is Primary on both nodes; try again after the live migration`,
    )
  }

  requireSynced(record, kernel)
  return record
}

/** Raises FAILED_PRECONDITION unless all diskful peers are connected and up to date. */
export function requireSynced(record: ResourceRecord, kernel: KernelResource): void {
  const node = findUnsyncedPeer(record, kernel)
  if (node === undefined) return
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `the replica of volume ${record.name} on ${node} is disconnected or resyncing; try again when it is up to date`,
  )
}
