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

/** A step that is under way. */
export interface RunningStep {
  readonly step: Step
  readonly startedAt: number
  readonly progress: CopyProgress | undefined
}

/** A step that failed, until it succeeds or something else is wanted. */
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
  /** Called once for each started step, when nothing of it is running any more. */
  readonly onSettled: (step: Step, outcome: StepOutcome) => void
  /** Whether a step must not start yet. */
  readonly isDeferred?: (step: Step) => boolean
  /** A copy has got on; at most every two seconds per step. */
  readonly onProgress: () => void
  /** Backoff after failures. Default: 1 s to 60 s. */
  readonly backoff?: BackoffOptions
}

/** Runs steps. */
export interface Executor {
  /**
   * Starts what can start of `wanted`, in this order. Failures of items that are neither wanted nor
   * in `keep` are forgotten.
   */
  offer(wanted: readonly Step[], keep?: ReadonlySet<ItemKey>): void
  running(item: ItemKey): RunningStep | undefined
  /** The last failure of this very step; another wish of the item has a clean slate. */
  failure(step: Step): FailedStep | undefined
  /** Aborts the item's running step. */
  cancel(item: ItemKey, reason: string): void
  /** Steps of the last offer that were never tried. */
  untried(): number
  /** When the next failed step may be tried again. */
  nextRetryAt(): number | undefined
  status(): { readonly running: readonly RunningStep[]; readonly failed: readonly FailedStep[] }
  /** Aborts everything and waits until it has ended, 5 s at most. */
  stop(): Promise<void>
}

const STEPS_AT_ONCE: Readonly<Record<ConcurrencyClass, number>> = {
  Copy: 4,
  Return: 128,
  Transfer: 4,
  Work: 8,
  Zero: 4,
}

/** How long a stop waits for what is under way. */
export const STOP_GRACE_MS = 5_000
/** How often the progress of a copy is news. */
const PROGRESS_MS = 2_000
/** A step that succeeded and is wanted again at once did not do what it should: no tight loop. */
const REPEAT_MS = 5_000

interface Running extends RunningStep {
  progress: CopyProgress | undefined
  readonly locks: StepLocks
  readonly abort: AbortController
  readonly ended: Promise<void>
}

/** An executor with nothing to do. */
export function createExecutor(options: ExecutorOptions): Executor {
  const { clock, rng } = options
  const backoff = options.backoff ?? RETRY
  const running = new Map<ItemKey, Running>()
  const failed = new Map<ItemKey, FailedStep>()
  const done = new Map<ItemKey, { readonly wish: string; readonly at: number }>()
  let untried = 0
  let stopped = false

  function failureOf(step: Step): FailedStep | undefined {
    const failure = failed.get(step.item)
    return failure && stepFingerprint(failure.step) === stepFingerprint(step) ? failure : undefined
  }

  function wasJustDone(step: Step): boolean {
    const last = done.get(step.item)
    if (last === undefined || clock.now() - last.at >= REPEAT_MS) return false
    return last.wish === stepFingerprint(step)
  }

  function canStart(step: Step): boolean {
    if (running.has(step.item) || wasJustDone(step) || options.isDeferred?.(step)) return false
    if ((failureOf(step)?.retryAt ?? 0) > clock.now()) return false

    const locks = locksOf(step)
    const lane = concurrencyClassOf(step)
    let sameLane = 0
    for (const other of running.values()) {
      if (concurrencyClassOf(other.step) === lane) sameLane++
      if (exclude(locks, other.locks)) return false
    }

    return sameLane < STEPS_AT_ONCE[lane]
  }

  /** The growth starts again once DRBD needs nothing more. */
  function preemptGrowth({ item, type }: Step): void {
    const other = running.get(item)
    if (type === 'EnsureResource' && isSlowGrowth(other?.step)) {
      other?.abort.abort(new KeelsonError('CANCELLED', 'a DRBD change comes first'))
    }
  }

  function start(step: Step): void {
    const abort = new AbortController()
    const startedAt = clock.now()
    let notedAt = startedAt
    const { promise: ended, resolve: end } = Promise.withResolvers<void>()
    const entry: Running = {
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
      if (clock.now() - notedAt < PROGRESS_MS) return

      notedAt = clock.now()
      options.onProgress()
    }

    void attempt(step, { signal: abort.signal, onProgress }).then((outcome) => {
      running.delete(step.item)
      remember(step, outcome)
      end()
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

  function remember(step: Step, outcome: StepOutcome): void {
    const before = failureOf(step)
    failed.delete(step.item)
    if (outcome.ok) done.set(step.item, { wish: stepFingerprint(step), at: clock.now() })
    if (outcome.ok || outcome.cancelled) return

    const failures = (before?.failures ?? 0) + 1
    const retryAt = clock.now() + backoffMs(failures, backoff, rng)
    failed.set(step.item, { step, error: outcome.error, failures, retryAt })
  }

  return {
    offer(wanted, keep) {
      if (stopped) return

      const items = new Set(wanted.map(({ item }) => item))
      for (const item of failed.keys()) {
        if (!items.has(item) && !keep?.has(item) && !running.has(item)) failed.delete(item)
      }

      for (const [item, { at }] of done) {
        if (clock.now() - at >= REPEAT_MS) done.delete(item)
      }

      untried = 0

      for (const step of wanted) {
        preemptGrowth(step)
        if (canStart(step)) start(step)
        else if (!running.has(step.item) && !failureOf(step) && !wasJustDone(step)) untried++
      }
    },
    running: (item) => running.get(item),
    failure: failureOf,
    cancel(item, reason) {
      running.get(item)?.abort.abort(new KeelsonError('CANCELLED', reason))
    },
    untried: () => untried,
    nextRetryAt() {
      const times = [...failed.values()].map(({ retryAt }) => retryAt)
      return times.length === 0 ? undefined : Math.min(...times)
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
      const ends = [...running.values()].map(({ abort, ended }) => {
        abort.abort(reason)
        return ended
      })

      // A call that is stuck in the kernel is not waited for.
      await waitAtMost(clock, STOP_GRACE_MS, Promise.all(ends))
    },
  }
}

function exclude(a: StepLocks, b: StepLocks): boolean {
  const samePool = a.poolUid !== undefined && a.poolUid === b.poolUid
  if (samePool && (a.poolExclusive || b.poolExclusive)) return true
  return a.keys.some((key) => b.keys.includes(key))
}
