/**
 * Resumes DRBD I/O that was suspended for a snapshot, once no lease (a time-limited hold) covers
 * it. It follows the kernel's state, so it also covers a `suspend-io` of a killed agent, and one
 * that takes effect after its lease has expired.
 */
import { errorChain } from '@keelson/shared/errors'
import type { Timer } from '@keelson/shared/runtime'
import type { DrbdContext } from './context.ts'
import { isIsolatedPrimary } from './plan-role.ts'
import type { ResourceRecord } from './records.ts'
import { hasStuckRequests, isDualPrimary, isUserSuspended } from './suspend-state.ts'

const RETRY_MS = 1_000

/** Runs `resume-io` when it is due and safe. */
export interface IoResumer {
  /** Resumes one resource if it can now. Resolves to whether its I/O was suspended until now. */
  resume(record: ResourceRecord): Promise<boolean>
  /** Resumes every resource that is suspended without a lease. */
  sweep(): void
  /** Resolves when no `resume-io` is running. */
  idle(): Promise<unknown>
  stop(): Promise<void>
}

/**
 * Creates the resumer, which runs `drbdsetup resume-io` on resources that were suspended for a
 * snapshot. Its `resume` handles one resource. Its `sweep` handles all that were left suspended,
 * and runs shortly after each attempt, which retries failures. `isLeased` says whether a snapshot
 * still needs a volume to stay suspended.
 */
export function createIoResumer(
  context: DrbdContext,
  isLeased: (uid: string) => boolean,
): IoResumer {
  const { clock, files, profile, records, tools, watch, warn } = context
  const running = new Map<string, Promise<boolean>>()
  let retryTimer: Timer | undefined
  let isStopped = false

  /**
   * Connects or disconnects a resource. A failure is only logged, because it must not keep I/O
   * suspended, and the planner restores a missing connection later.
   */
  async function changeConnection(verb: 'connect' | 'disconnect', name: string): Promise<void> {
    await tools
      .adm(files.pathOf(name), [verb, name])
      .catch((error) => warn(`cannot ${verb} volume ${name}: ${errorChain(error)}`))
  }

  /** Runs `resume-io`, while disconnected from the peer if DRBD 8.4 needs that. */
  async function resumeIo(name: string, minor: number, needsReconnect: boolean): Promise<void> {
    if (needsReconnect) await changeConnection('disconnect', name)

    await tools.setup(['resume-io', String(minor)])
    if (needsReconnect) await changeConnection('connect', name)
  }

  /**
   * Resumes a resource's I/O, unless it must stay suspended. Returns true if I/O was still
   * suspended at the call, whether or not it is resumed now; false if it was not, or on an error.
   */
  async function tryResume({ uid, name, minor }: ResourceRecord): Promise<boolean> {
    try {
      const kernel = await watch.read(name)
      if (!kernel || !isUserSuspended(kernel)) return false

      // Stay suspended while a snapshot needs it, or while quorum is lost: `resume-io` would then
      // start a data generation that no peer has, and on DRBD 8.4 acknowledge the frozen writes.
      if (isLeased(uid) || isIsolatedPrimary(kernel)) return true

      // DRBD 8.4 completes requests that were in flight at `suspend-io` only if it is resumed while
      // disconnected. A crash after the disconnect is safe: the next agent still finds I/O
      // suspended. Two primaries stay connected, because a disconnect would cause a split brain.
      const needsReconnect = hasStuckRequests(profile, kernel) && !isDualPrimary(kernel)
      await resumeIo(name, minor, needsReconnect)
      return true
    } catch (error) {
      warn(`cannot resume I/O of volume ${name} yet: ${errorChain(error)}`)
      return false
    }
  }

  /**
   * Starts an attempt to resume the resource, or joins the running attempt. A later sweep retries
   * if I/O is still suspended. Resolves to whether I/O was suspended until now.
   */
  function resume(record: ResourceRecord): Promise<boolean> {
    const runningAttempt = running.get(record.uid)
    if (runningAttempt) return runningAttempt

    const attempt = tryResume(record).finally(() => {
      running.delete(record.uid)
      retryTimer?.cancel()
      if (!isStopped) retryTimer = clock.after(RETRY_MS, sweep)
    })

    running.set(record.uid, attempt)
    return attempt
  }

  /** Resumes every suspended resource that no snapshot needs, except for isolated primaries. */
  function sweep(): void {
    if (isStopped) return

    for (const record of records.all()) {
      const kernel = watch.find(record.name)
      if (isUserSuspended(kernel) && !isLeased(record.uid) && !isIsolatedPrimary(kernel)) {
        void resume(record)
      }
    }
  }

  const idle = (): Promise<unknown> => Promise.all(running.values())
  return {
    resume,
    sweep,
    idle,
    async stop() {
      isStopped = true
      retryTimer?.cancel()
      await idle()
    },
  }
}
