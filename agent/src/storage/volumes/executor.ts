/**
 * Runs storage steps and records their outcomes. It has no queue, so no stale step waits: each pass
 * offers all steps that are needed now. A step starts if it is not running, shares no lock with a
 * running step, is past its backoff, and its concurrency class has a free slot.
 */

import { KeelsonError } from '@keelson/shared/errors'
import { type BackoffOptions, backoffMs, type Clock, type Rng } from '@keelson/shared/runtime'
import { RETRY } from '../../reconcile/index.ts'
import type { CallOptions, CopyProgress } from '../pools/driver.ts'
import type { StepResult } from './perform.ts'
import {
  type ConcurrencyClass,
  concurrencyClassOf,
  type ItemKey,
  isSlowGrowth,
  liftsQuorumOf,
  locksOf,
  type Step,
  type StepLocks,
  stepFingerprint,
} from './step.ts'
import { waitAtMost } from './timeout.ts'

/** How a step ended. */
export type StepOutcome =
  | { readonly ok: true; readonly result: StepResult }
  | { readonly ok: false; readonly error: KeelsonError; readonly cancelled: boolean }

export interface RunningStep {
  readonly step: Step
  readonly startedAt: number
  readonly progress: CopyProgress | undefined
}

/** A step's failure, kept until the step succeeds or is no longer planned. */
export interface FailedStep {
  readonly step: Step
  readonly error: KeelsonError
  readonly failures: number
  readonly retryAt: number
}

export interface ExecutorOptions {
  readonly clock: Clock
  readonly rng: Rng
  readonly perform: (step: Step, options: CallOptions) => Promise<StepResult>
  /** Called once for each started step, after the step has completely ended. */
  readonly onSettled: (step: Step, outcome: StepOutcome) => void
  /** Whether a step must not start yet. */
  readonly isDeferred?: (step: Step) => boolean
  /** Called when a copy makes progress, at most every two seconds per step. */
  readonly onProgress: () => void
  /** Backoff after failures. Default: 1 s to 60 s. */
  readonly backoff?: BackoffOptions
}

export interface Executor {
  /**
   * Starts each of `steps` that can start, in order. Forgets the outcomes of items that have no
   * step and are not in `keep`.
   */
  offer(steps: readonly Step[], keep?: ReadonlySet<ItemKey>): void
  running(item: ItemKey): RunningStep | undefined
  /** The last failure of this exact step. A different step for the same item starts with none. */
  failure(step: Step): FailedStep | undefined
  /** Aborts the item's running step. */
  cancel(item: ItemKey, reason: string): void
  /** The number of steps in the last `offer` that have not been attempted yet. */
  untried(): number
  /** When the next failed step may be tried again. */
  nextRetryAt(): number | undefined
  status(): { readonly running: readonly RunningStep[]; readonly failed: readonly FailedStep[] }
  /** Aborts all running steps and waits up to 5 s for them to end. */
  stop(): Promise<void>
}

const MAX_CONCURRENT_STEPS: Readonly<Record<ConcurrencyClass, number>> = {
  Copy: 4,
  Return: 128,
  Transfer: 4,
  Work: 8,
  Zero: 4,
}

/** How long a shutdown waits for running work. */
export const STOP_GRACE_MS = 5_000
/** The minimum interval between progress notifications of one copy. */
const PROGRESS_INTERVAL_MS = 2_000
/** Prevents a tight loop when a step succeeds without effect and is planned again at once. */
const REPEAT_DELAY_MS = 5_000

interface RunningEntry extends RunningStep {
  progress: CopyProgress | undefined
  readonly locks: StepLocks
  readonly abort: AbortController
  readonly ended: Promise<void>
}

/**
 * Creates the executor, which runs at most one storage step per item (pool, replica or snapshot).
 * It has no queue: the caller offers all needed steps on every pass, and those that locks, backoff
 * and concurrency limits allow are started.
 */
export function createExecutor(options: ExecutorOptions): Executor {
  const { clock, rng } = options
  const backoff = options.backoff ?? RETRY
  const running = new Map<ItemKey, RunningEntry>()
  const failed = new Map<ItemKey, FailedStep>()
  const recentSuccesses = new Map<ItemKey, { readonly fingerprint: string; readonly at: number }>()
  let untried = 0
  let stopped = false

  /** The last failure of the step's item, but only if that was an attempt of this same step. */
  function failureOf(step: Step): FailedStep | undefined {
    const failure = failed.get(step.item)
    return failure && stepFingerprint(failure.step) === stepFingerprint(step) ? failure : undefined
  }

  /** Whether an identical step succeeded within the last `REPEAT_DELAY_MS`. */
  function succeededRecently(step: Step): boolean {
    const lastSuccess = recentSuccesses.get(step.item)
    if (lastSuccess === undefined || clock.now() - lastSuccess.at >= REPEAT_DELAY_MS) return false
    return lastSuccess.fingerprint === stepFingerprint(step)
  }

  /** Whether the step is due, conflicts with no running step, and is within its class's limit. */
  function canStart(step: Step): boolean {
    if (running.has(step.item) || succeededRecently(step) || options.isDeferred?.(step)) {
      return false
    }

    const isBackingOff = (failureOf(step)?.retryAt ?? 0) > clock.now()
    if (isBackingOff) return false

    const locks = locksOf(step)
    const concurrencyClass = concurrencyClassOf(step)
    let runningInClass = 0
    for (const other of running.values()) {
      if (concurrencyClassOf(other.step) === concurrencyClass) runningInClass++
      if (locksConflict(locks, other.locks)) return false
    }

    return runningInClass < MAX_CONCURRENT_STEPS[concurrencyClass]
  }

  /**
   * If the given step is a DRBD change, aborts a running resize of the same replica's thick LVM
   * volume, which can take hours. The resize restarts after the DRBD change. A frozen writer's
   * permission to go on alone also aborts an older DRBD change, which may be waiting for a peer.
   */
  function preempt(step: Step): void {
    const runningEntry = running.get(step.item)
    if (step.type !== 'EnsureResource' || runningEntry === undefined) return

    if (isSlowGrowth(runningEntry.step) || liftsQuorumOf(step, runningEntry.step)) {
      runningEntry.abort.abort(new KeelsonError('CANCELLED', 'a DRBD change comes first'))
    }
  }

  /** Runs a step in the background, tracks its progress, and reports its outcome when it ends. */
  function start(step: Step): void {
    const abort = new AbortController()
    const startedAt = clock.now()
    let notifiedAt = startedAt
    const { promise: ended, resolve: markEnded } = Promise.withResolvers<void>()
    const entry: RunningEntry = {
      step,
      startedAt,
      progress: undefined,
      locks: locksOf(step),
      abort,
      ended,
    }

    running.set(step.item, entry)

    const onProgress = (progress: CopyProgress) => {
      entry.progress = progress
      if (clock.now() - notifiedAt < PROGRESS_INTERVAL_MS) return

      notifiedAt = clock.now()
      options.onProgress()
    }

    void attempt(step, { signal: abort.signal, onProgress }).then((outcome) => {
      running.delete(step.item)
      recordOutcome(step, outcome)
      markEnded()
      if (!stopped) options.onSettled(step, outcome)
    })
  }

  async function attempt(step: Step, call: CallOptions): Promise<StepOutcome> {
    try {
      return { ok: true, result: await options.perform(step, call) }
    } catch (cause) {
      const cancelled = call.signal?.aborted ?? false
      const error = KeelsonError.from(cause, 'INTERNAL', `${step.type} failed`)
      return { ok: false, error, cancelled }
    }
  }

  /** Remembers a success, or a failure with its retry time. A cancellation counts as neither. */
  function recordOutcome(step: Step, outcome: StepOutcome): void {
    const previousFailure = failureOf(step)
    failed.delete(step.item)

    if (outcome.ok) {
      recentSuccesses.set(step.item, { fingerprint: stepFingerprint(step), at: clock.now() })
    }

    if (outcome.ok || outcome.cancelled) return

    const failures = (previousFailure?.failures ?? 0) + 1
    const retryAt = clock.now() + backoffMs(failures, backoff, rng)
    failed.set(step.item, { step, error: outcome.error, failures, retryAt })
  }

  return {
    offer(steps, keep) {
      if (stopped) return

      // Forget the outcomes of items that no longer need a step, unless the caller keeps them. A
      // step that had its effect is then not delayed when it is needed again.
      const items = new Set(steps.map(({ item }) => item))
      for (const outcomes of [failed, recentSuccesses]) {
        for (const item of outcomes.keys()) {
          if (!items.has(item) && !keep?.has(item) && !running.has(item)) outcomes.delete(item)
        }
      }

      // Start every step that can run, and count those still waiting for their first attempt.
      untried = 0

      for (const step of steps) {
        preempt(step)
        if (canStart(step)) start(step)
        else if (!running.has(step.item) && !failureOf(step) && !succeededRecently(step)) untried++
      }
    },
    running: (item) => running.get(item),
    failure: failureOf,
    cancel(item, reason) {
      running.get(item)?.abort.abort(new KeelsonError('CANCELLED', reason))
    },
    untried: () => untried,
    nextRetryAt() {
      const retryTimes = [...failed.values()].map(({ retryAt }) => retryAt)
      return retryTimes.length === 0 ? undefined : Math.min(...retryTimes)
    },
    status: () => ({
      running: [...running.values()].map(({ step, startedAt, progress }) => ({
        step,
        startedAt,
        progress,
      })),
      failed: [...failed.values()],
    }),
    async stop() {
      stopped = true
      const reason = new KeelsonError('CANCELLED', 'the agent is stopping')
      const completions = [...running.values()].map(({ abort, ended }) => {
        abort.abort(reason)
        return ended
      })

      // A call that is stuck in the kernel is not waited for.
      await waitAtMost(clock, STOP_GRACE_MS, Promise.all(completions))
    },
  }
}

/** Whether two steps share a lock key, or share a pool that one of them needs exclusively. */
function locksConflict(a: StepLocks, b: StepLocks): boolean {
  const samePool = a.poolUid !== undefined && a.poolUid === b.poolUid
  if (samePool && (a.poolExclusive || b.poolExclusive)) return true
  return a.keys.some((key) => b.keys.includes(key))
}
