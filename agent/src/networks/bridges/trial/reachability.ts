/**
 * Checks that a coordinator is reachable, with a new TCP connection because existing ones outlive a
 * lost route.
 */
import { connect } from 'node:net'
import { type Clock, sleep } from '@keelson/shared/runtime'
import type { CoordinatorEndpoint } from '../host-links.ts'

const CONNECT_MS = 2_000
const PAUSE_MS = 500

/**
 * Retries until a coordinator answers; false after `patienceMs` or an abort. Names are resolved on
 * each attempt, because losing DNS also counts as unreachable.
 */
export async function canReachCoordinator(
  find: () => Promise<readonly CoordinatorEndpoint[]>,
  patienceMs: number,
  clock: Clock,
  signal: AbortSignal,
): Promise<boolean> {
  const until = clock.now() + patienceMs
  for (;;) {
    const answers = (await find()).map((end) => answersAt(end, clock, signal))
    if ((await Promise.all(answers)).includes(true)) return !signal.aborted
    if (signal.aborted) return false
    if (clock.now() + PAUSE_MS >= until) return false

    await sleep(clock, PAUSE_MS, signal).catch(() => undefined)
  }
}

function answersAt(
  { address, port }: CoordinatorEndpoint,
  clock: Clock,
  signal: AbortSignal,
): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>()
  const socket = connect({ host: address, port })
  const giveUp = () => resolve(false)
  const timer = clock.after(CONNECT_MS, giveUp)
  signal.addEventListener('abort', giveUp, { once: true })
  socket.once('connect', () => resolve(true)).on('error', giveUp)
  return promise.finally(() => {
    timer.cancel()
    signal.removeEventListener('abort', giveUp)
    socket.destroy()
  })
}
