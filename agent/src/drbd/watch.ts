/**
 * Follows the kernel: its events keep the state up to date, so asking for it costs nothing. When
 * the events end or cannot be understood, everything is read anew, and until then nothing is told.
 * Numbers that move while data is copied have no events; they are read every now and then.
 */
import { errorChain, type KeelsonError } from '@keelson/shared/errors'
import type { LineStream } from '@keelson/shared/exec'
import type { Clock, Timer } from '@keelson/shared/runtime'
import { type DrbdEvent, parseEvent } from './events.ts'
import { createKernelState, type KernelResource, type KernelState } from './kernel-state.ts'
import type { DrbdTools } from './tools.ts'

/** The state of the kernel, kept up to date. */
export interface KernelWatch {
  isComplete(): boolean
  find(name: string): KernelResource | undefined
  /** Reads the numbers that have no events, such as bytes still to be copied: of one, or of all. */
  refresh(name?: string): Promise<void>
  /** Waits until something is true, looking after every event; false when it took too long. */
  until(isTrue: () => boolean, timeoutMs: number, signal?: AbortSignal): Promise<boolean>
  stop(): Promise<void>
}

/** What a watch needs. */
export interface WatchOptions {
  readonly tools: DrbdTools
  readonly clock: Clock
  /** Starts the stream of events. */
  readonly follow: (onLine: (line: string) => void) => Promise<LineStream>
  /** Told soon after events that changed something. */
  readonly onChange: () => void
  readonly onHelper: (resource: string, helper: string) => void
  /** Told each time the kernel has given a complete account, however long that took. */
  readonly onComplete: () => void
  readonly warn: (message: string) => void
}

/** Events within this time are told together. */
const NEWS_MS = 50
const RESTART_MS = 1_000
const REFRESH_MS = 2_000

/** What the kernel says of a resource at this moment, whatever events are still on their way. */
export async function readResource(
  tools: DrbdTools,
  name: string,
): Promise<KernelResource | undefined> {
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
  const notify = () => {
    // A host that boots has many events at once, and each look at them plans all volumes.
    news ??= clock.after(NEWS_MS, () => {
      news = undefined
      options.onChange()
    })
    for (const look of [...waiting]) look()
  }
  const onLine = (own: KernelState) => (line: string) => {
    if (own !== state || stopped) return
    const event = parseEvent(line)
    if (event === undefined) {
      warn(`drbdsetup said something unknown, its account begins anew: ${line}`)
      state = createKernelState()
      stream?.stop()
      return
    }
    state.apply(event)
    if (event.kind === 'complete') options.onComplete()
    if (event.kind === 'call') options.onHelper(event.resource, event.helper)
    else if (event.kind !== 'other' && state.isComplete()) notify()
  }
  const begin = async () => {
    const own = createKernelState()
    state = own
    try {
      stream = await options.follow(onLine(own))
      if (stopped) stream.stop()
      const end: KeelsonError = await stream.ended
      if (!stopped) warn(`the events of DRBD ended: ${end.message}`)
    } catch (error) {
      warn(`the events of DRBD cannot be followed: ${errorChain(error)}`)
    }
    if (stopped) return
    state = createKernelState()
    restart = clock.after(RESTART_MS, () => {
      running = begin()
    })
  }
  let running = begin()

  const refresh = async (name?: string) => {
    const own = state
    const output = await tools.setup(['events2', '--now', '--statistics', ...(name ? [name] : [])])
    if (own !== state || !own.isComplete()) return
    for (const event of eventsIn(output)) own.applyNumbers(event)
    notify()
  }
  const isCopying = () =>
    state
      .names()
      .some((name) => state.find(name)?.peers.some(({ replication }) => !isQuiet(replication)))
  let refreshing = Promise.resolve()
  let timer: Timer
  const tick = () => {
    timer = clock.after(REFRESH_MS, () => {
      if (isCopying()) refreshing = refresh().catch((error) => warn(errorChain(error)))
      refreshing = refreshing.then(() => void (stopped || tick()))
    })
  }
  tick()

  return {
    isComplete: () => state.isComplete(),
    find: (name) => state.find(name),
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
      stream?.stop()
      await Promise.all([running, refreshing])
    },
  }
}

/** Whether nothing is being copied or compared. */
export function isQuiet(replication: string): boolean {
  return replication === 'Off' || replication === 'Established'
}
