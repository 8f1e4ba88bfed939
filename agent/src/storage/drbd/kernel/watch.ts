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
  /** What the kernel says of a resource now, whatever events are still on their way. */
  read(name: string): Promise<KernelResource | undefined>
  /** Reads the numbers that have no events, such as bytes still to be copied. */
  refresh(): Promise<void>
  /** Waits until something is true, looking after every event; false when it took too long. */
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
const NEWS_MS = 50
/** While events keep coming, the pause after each `onChange` is this many times its duration. */
const PAUSE_FACTOR = 10
const LONGEST_PAUSE_MS = 500
const RESTART_MS = 1_000
const REFRESH_MS = 2_000
/** Events of helpers overtake others. One that has not arrived after this time is lost. */
const REORDER_MS = 1_000

async function readResource(tools: DrbdTools, name: string): Promise<KernelResource | undefined> {
  const state = createKernelState()
  const output = await tools.setup(['events2', '--now', '--statistics', name])
  for (const event of eventsIn(output)) state.apply(event)
  return state.find(name)
}

function eventsIn(output: string): readonly DrbdEvent[] {
  return output.split('\n').flatMap((line) => (line === '' ? [] : (parseEvent(line) ?? [])))
}

/** Begins to follow. */
export function watchKernel(options: WatchOptions): KernelWatch {
  const { clock, tools, warn } = options
  const waiting = new Set<() => void>()
  let state: KernelState = createKernelState()
  let stream: LineStream | undefined
  let restart: Timer | undefined
  let stopped = false

  let news: Timer | undefined
  let pauseUntil = 0

  const notify = () => {
    // A booting node has bursts of events, and each notification replans all volumes.
    const pauseMs = Math.min(LONGEST_PAUSE_MS, pauseUntil - clock.now())
    news ??= clock.after(Math.max(NEWS_MS, pauseMs), () => {
      news = undefined
      const began = clock.now()
      options.onChange()
      pauseUntil = clock.now() + PAUSE_FACTOR * (clock.now() - began)
    })
    for (const look of [...waiting]) look()
  }

  const startOver = (why: string) => {
    warn(`reading the state of DRBD again: ${why}`)
    state = createKernelState()
    stream?.stop()
  }

  let missingEvents = 0
  let gap: Timer | undefined

  const noteSkipped = (count: number) => {
    missingEvents += count
    gap?.cancel()
    if (missingEvents > 0) gap = clock.after(REORDER_MS, () => startOver('events were lost'))
  }

  let areCountersStale = false

  const onLine = (own: KernelState) => (line: string) => {
    if (own !== state || stopped) return

    const event = parseEvent(line)
    if (event === undefined) return startOver(`drbdsetup printed an unknown line: ${line}`)
    if (event.kind === 'skipped') return noteSkipped(event.count)
    if (event.kind === 'change' && event.object === 'peer-device') areCountersStale = true

    state.apply(event)
    if (event.kind === 'complete') options.onComplete()
    if (event.kind === 'call') options.onHelper(event.resource, event.helper)
    else if (event.kind !== 'other' && state.isComplete()) notify()
  }

  const begin = async () => {
    const own = createKernelState()
    state = own
    missingEvents = 0
    gap?.cancel()

    try {
      stream = await options.follow(onLine(own))
      if (stopped) stream.stop()

      const end: KeelsonError = await stream.ended
      if (!stopped) warn(`the DRBD event stream ended: ${end.message}`)
    } catch (error) {
      warn(`cannot follow DRBD events: ${errorChain(error)}`)
    }

    if (stopped) return

    state = createKernelState()
    restart = clock.after(RESTART_MS, () => {
      running = begin()
    })
  }

  let running = begin()

  const refresh = async () => {
    const own = state
    const output = await tools.setup(['events2', '--now', '--statistics'])
    if (own !== state || !own.isComplete()) return

    for (const event of eventsIn(output)) own.applyNumbers(event)
    notify()
  }

  const areCountersMoving = () =>
    state.names().some((name) => state.find(name)?.peers.some(hasMovingCounters))

  let refreshing = Promise.resolve()
  let timer: Timer

  const tick = () => {
    timer = clock.after(REFRESH_MS, () => {
      if (areCountersStale || areCountersMoving()) {
        refreshing = refresh().catch((error) => warn(errorChain(error)))
      }

      areCountersStale = false
      refreshing = refreshing.then(() => void (stopped || tick()))
    })
  }

  tick()

  return {
    isComplete: () => state.isComplete(),
    find: (name) => state.find(name),
    read: (name) => readResource(tools, name),
    refresh,
    until(isTrue, timeoutMs, signal) {
      return new Promise((resolve, reject) => {
        const end = (settle: () => void) => {
          waiting.delete(look)
          late.cancel()
          signal?.removeEventListener('abort', onAbort)
          settle()
        }

        const look = () => {
          if (isTrue()) end(() => resolve(true))
        }

        const onAbort = () => end(() => reject(signal?.reason))
        const late = clock.after(timeoutMs, () => end(() => resolve(isTrue())))
        waiting.add(look)
        if (signal?.aborted) onAbort()
        else look()

        signal?.addEventListener('abort', onAbort, { once: true })
      })
    },
    async stop() {
      stopped = true
      restart?.cancel()
      timer.cancel()
      news?.cancel()
      gap?.cancel()
      stream?.stop()
      await Promise.all([running, refreshing])
    },
  }
}

/** DRBD 9 also clears out-of-sync blocks of an idle connection, and sends no event for that. */
function hasMovingCounters({ disk, outOfSyncBytes, replication }: KernelPeer): boolean {
  return !isSyncIdle(replication) || (disk === 'UpToDate' && outOfSyncBytes > 0)
}

/** Whether no resync or verify is running. */
export function isSyncIdle(replication: string): boolean {
  return replication === 'Off' || replication === 'Established'
}
