/**
 * Keeps DRBD's state current from kernel events. If the stream ends or cannot be parsed, the state
 * is unavailable until it is reloaded. Resync progress has no events and is polled.
 */
import { errorChain, type KeelsonError } from '@keelson/shared/errors'
import type { LineStream } from '@keelson/shared/exec'
import type { Clock, Timer } from '@keelson/shared/runtime'
import type { DrbdTools } from '../tools.ts'
import { type DrbdEvent, parseEvent } from './events.ts'
import {
  createKernelState,
  type KernelPeer,
  type KernelResource,
  type KernelState,
} from './state.ts'

/** The state of the kernel, kept up to date. */
export interface KernelWatch {
  isComplete(): boolean
  find(name: string): KernelResource | undefined
  /** Reads a resource directly from the kernel, bypassing the event stream, which may lag. */
  read(name: string): Promise<KernelResource | undefined>
  /** Polls the counters that have no events, such as out-of-sync bytes. */
  refresh(): Promise<void>
  /** Waits for a condition, which is rechecked after every event. Returns false on timeout. */
  until(isTrue: () => boolean, timeoutMs: number, signal?: AbortSignal): Promise<boolean>
  stop(): Promise<void>
}

export interface WatchOptions {
  readonly tools: DrbdTools
  readonly clock: Clock
  /** Starts the stream of events. */
  readonly follow: (onLine: (line: string) => void) => Promise<LineStream>
  /** Called shortly after events that changed the state. */
  readonly onChange: () => void
  readonly onHelper: (resource: string, helper: string) => void
  /** Called each time the kernel has reported its full state, however long that took. */
  readonly onComplete: () => void
  readonly warn: (message: string) => void
}

/** Events within this interval cause a single notification. */
const NOTIFY_DELAY_MS = 50
/** While events keep coming, the pause after each `onChange` is this many times its duration. */
const PAUSE_FACTOR = 10
const LONGEST_PAUSE_MS = 500
const RESTART_MS = 1_000
const REFRESH_MS = 2_000
/** Helper events can overtake others. An event that is still missing after this time is lost. */
const REORDER_MS = 1_000

/** Reads one resource from a one-time dump of the kernel's state, outside the event stream. */
async function readResource(tools: DrbdTools, name: string): Promise<KernelResource | undefined> {
  const state = createKernelState()
  const output = await tools.setup(['events2', '--now', '--statistics', name])
  for (const event of eventsIn(output)) state.apply(event)
  return state.find(name)
}

function eventsIn(output: string): readonly DrbdEvent[] {
  return output.split('\n').flatMap((line) => (line === '' ? [] : (parseEvent(line) ?? [])))
}

/**
 * Throttles `options.onChange`: `schedule` requests a call, and requests made before that call
 * share it. A booting node has bursts of events, and each call replans all volumes. So each call is
 * followed by a pause in proportion to how long it took.
 */
function throttleOnChange(options: WatchOptions): { schedule(): void; cancel(): void } {
  const { clock } = options
  let notifyTimer: Timer | undefined
  let pauseUntil = 0

  return {
    schedule() {
      const pauseMs = Math.min(LONGEST_PAUSE_MS, pauseUntil - clock.now())
      notifyTimer ??= clock.after(Math.max(NOTIFY_DELAY_MS, pauseMs), () => {
        notifyTimer = undefined
        const startedAt = clock.now()
        options.onChange()
        pauseUntil = clock.now() + PAUSE_FACTOR * (clock.now() - startedAt)
      })
    },
    cancel: () => notifyTimer?.cancel(),
  }
}

/**
 * Waits until `isTrue` holds, and returns false on timeout. For the duration of the wait, this adds
 * a check of the condition to `waiters`, which the caller runs whenever the state has changed.
 */
function waitForCondition(
  clock: Clock,
  waiters: Set<() => void>,
  isTrue: () => boolean,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  return new Promise((resolve, reject) => {
    // The wait ends with whichever comes first: the condition, the abort signal or the timeout.
    const finish = (settle: () => void) => {
      waiters.delete(checkCondition)
      timeout.cancel()
      signal?.removeEventListener('abort', onAbort)
      settle()
    }

    const checkCondition = () => {
      if (isTrue()) finish(() => resolve(true))
    }

    const onAbort = () => finish(() => reject(signal?.reason))
    const timeout = clock.after(timeoutMs, () => finish(() => resolve(isTrue())))

    waiters.add(checkCondition)
    signal?.addEventListener('abort', onAbort, { once: true })
    if (signal?.aborted) onAbort()
    else checkCondition()
  })
}

/**
 * Keeps a model of DRBD's kernel state current by following `drbdsetup events2`. If the stream
 * ends, loses events or cannot be parsed, the model is rebuilt from a new stream. Counters that
 * have no events, such as resync progress, are polled.
 */
export function watchKernel(options: WatchOptions): KernelWatch {
  const { clock, tools, warn } = options
  const waiters = new Set<() => void>()
  let state: KernelState = createKernelState()
  let stream: LineStream | undefined
  let restartTimer: Timer | undefined
  let stopped = false
  const throttledOnChange = throttleOnChange(options)

  /** Schedules a throttled `onChange`, and rechecks the conditions of all `until` calls now. */
  const notify = () => {
    throttledOnChange.schedule()
    for (const checkCondition of [...waiters]) checkCondition()
  }

  /** Discards the state and ends the stream, which `followEvents` then restarts. */
  const reloadState = (reason: string) => {
    warn(`reading the state of DRBD again: ${reason}`)
    state = createKernelState()
    stream?.stop()
  }

  let missingEvents = 0
  let gapTimer: Timer | undefined

  /**
   * Tracks gaps in the event sequence, and reloads the state if a gap stays open. `count` is
   * negative when a late event arrives.
   */
  const noteSkipped = (count: number) => {
    missingEvents += count
    gapTimer?.cancel()
    if (missingEvents > 0) gapTimer = clock.after(REORDER_MS, () => reloadState('events were lost'))
  }

  let areCountersStale = false

  /** Returns the line handler of one stream, which goes quiet once its state is discarded. */
  const lineHandlerFor = (streamState: KernelState) => (line: string) => {
    if (streamState !== state || stopped) return

    const event = parseEvent(line)
    if (event === undefined) return reloadState(`drbdsetup printed an unknown line: ${line}`)
    if (event.kind === 'skipped') return noteSkipped(event.count)

    // An event can omit a peer's counters, such as out-of-sync bytes, so poll them afterwards.
    if (event.kind === 'change' && event.object === 'peer-device') areCountersStale = true

    state.apply(event)
    if (event.kind === 'complete') options.onComplete()

    // A `call` event (the kernel ran a helper) and an `other` event leave the state unchanged.
    if (event.kind === 'call') options.onHelper(event.resource, event.helper)
    else if (event.kind !== 'other' && state.isComplete()) notify()
  }

  /** Feeds a fresh state from a new event stream, and schedules a restart when that ends. */
  const followEvents = async () => {
    const streamState = createKernelState()
    state = streamState
    missingEvents = 0
    gapTimer?.cancel()

    try {
      stream = await options.follow(lineHandlerFor(streamState))
      if (stopped) stream.stop()

      const endReason: KeelsonError = await stream.ended
      if (!stopped) warn(`the DRBD event stream ended: ${endReason.message}`)
    } catch (error) {
      warn(`cannot follow DRBD events: ${errorChain(error)}`)
    }

    if (stopped) return

    // Without a stream the state would go stale, so replace it with an empty, incomplete one.
    state = createKernelState()
    restartTimer = clock.after(RESTART_MS, () => {
      following = followEvents()
    })
  }

  let following = followEvents()

  /** Polls the kernel's counters, and applies them unless the state was discarded meanwhile. */
  const refresh = async () => {
    const streamState = state
    const output = await tools.setup(['events2', '--now', '--statistics'])
    if (streamState !== state || !streamState.isComplete()) return

    for (const event of eventsIn(output)) streamState.applyCounters(event)
    notify()
  }

  const areCountersMoving = () =>
    state.names().some((name) => state.find(name)?.peers.some(hasMovingCounters))

  let refreshing = Promise.resolve()
  let refreshTimer: Timer

  /** Polls the counters every `REFRESH_MS`, but only if they may have changed. */
  const scheduleRefresh = () => {
    refreshTimer = clock.after(REFRESH_MS, () => {
      if (areCountersStale || areCountersMoving()) {
        refreshing = refresh().catch((error) => warn(errorChain(error)))
      }

      areCountersStale = false
      refreshing = refreshing.then(() => {
        if (!stopped) scheduleRefresh()
      })
    })
  }

  scheduleRefresh()

  return {
    isComplete: () => state.isComplete(),
    find: (name) => state.find(name),
    read: (name) => readResource(tools, name),
    refresh,
    until: (isTrue, timeoutMs, signal) =>
      waitForCondition(clock, waiters, isTrue, timeoutMs, signal),
    async stop() {
      stopped = true
      restartTimer?.cancel()
      refreshTimer.cancel()
      throttledOnChange.cancel()
      gapTimer?.cancel()
      stream?.stop()
      await Promise.all([following, refreshing])
    },
  }
}

/**
 * Whether a peer's out-of-sync counter can change without an event, and so must be polled. It can
 * during a resync or verify and just after a resync. DRBD 9 also clears leftover blocks of an idle
 * connection.
 */
function hasMovingCounters(peer: KernelPeer): boolean {
  const { disk, outOfSyncBytes, replication, resyncCheck } = peer
  if (resyncCheck === 'Pending' && disk !== 'Diskless') return true

  return !isSyncIdle(replication) || (disk === 'UpToDate' && outOfSyncBytes > 0)
}

/** Whether no resync or verify is running. */
export function isSyncIdle(replication: string): boolean {
  return replication === 'Off' || replication === 'Established'
}
