/**
 * A heartbeat that makes the network and main threads stall together. Otherwise, pings answered for
 * a hung main thread would keep agents from failing over, and a hung network thread would make
 * nodes look offline.
 */
import { uptime } from 'node:process'

const PERIOD_MS = 500
/** A port goes on while its server has not heard so many pulses. */
const MOST_UNHEARD = 3

/** The same on all threads, and never set back. */
const nowMs = () => uptime() * 1_000

/** The number of heartbeats that the main thread has received, in shared memory. */
export type HeartbeatCounter = Int32Array<SharedArrayBuffer>

/** The main thread's end. */
export interface ThreadHeartbeat {
  readonly heard: HeartbeatCounter
  hear(readUntilMs: number): void
  /** All that clients said longer ago than this has been heard. */
  behindMs(): number
}

/** Creates it, not yet started. */
export function createThreadHeartbeat(): ThreadHeartbeat {
  const heard = new Int32Array(new SharedArrayBuffer(4))
  let heardUntilMs = Number.POSITIVE_INFINITY
  return {
    heard,
    hear(readUntilMs) {
      heardUntilMs = readUntilMs
      Atomics.add(heard, 0, 1)
      Atomics.notify(heard, 0)
    },
    behindMs: () => Math.max(0, nowMs() - heardUntilMs),
  }
}

/** The network thread's end. It blocks that thread while the main thread lags. */
export function sendThreadHeartbeats(
  heard: HeartbeatCounter,
  send: (readUntilMs: number) => void,
): void {
  let sent = 0
  // Timers come before sockets: only what came before the last beat is read for certain.
  let beatenAt = nowMs()
  setInterval(() => {
    const readUntilMs = beatenAt
    beatenAt = nowMs()

    for (let count = Atomics.load(heard, 0); sent - count > MOST_UNHEARD;) {
      Atomics.wait(heard, 0, count)
      count = Atomics.load(heard, 0)
    }

    sent++
    send(readUntilMs)
  }, PERIOD_MS).unref()
}
