/**
 * Limits concurrent TLS handshakes per client address. Queueing their starts is not enough, because
 * thousands of clients could then reply at the same time.
 */
import type { Socket } from 'node:net'
import type { Clock, Timer } from '../runtime/index.ts'

/** Handshakes under way with one address. */
export const MAX_HANDSHAKES_PER_ADDRESS = 64
/** After this long, a handshake continues but frees its slot. */
export const HANDSHAKE_SLOT_TIMEOUT_MS = 2_000

type Peer = Pick<Socket, 'remoteAddress' | 'remotePort'>

/** Handshakes of one port. */
export interface HandshakeLimiter {
  /** Resolves when it may begin. */
  begin(peer: Peer): Promise<void>
  end(peer: Peer): void
}

/** Those of one address. */
interface Line {
  /** By the client's port. */
  readonly going: Map<number | undefined, Timer>
  readonly waiting: Set<() => void>
}

/** None is under way yet. */
export function createHandshakeLimiter(clock: Clock): HandshakeLimiter {
  const lines = new Map<string | undefined, Line>()

  function end({ remoteAddress, remotePort }: Peer): void {
    const line = lines.get(remoteAddress)
    line?.going.get(remotePort)?.cancel()
    if (!line?.going.delete(remotePort)) return

    const [next] = line.waiting
    next?.()
    if (line.going.size === 0) lines.delete(remoteAddress)
  }

  return {
    end,
    begin: ({ remoteAddress, remotePort }) =>
      new Promise((resolve) => {
        const line: Line = lines.get(remoteAddress) ?? { going: new Map(), waiting: new Set() }
        lines.set(remoteAddress, line)

        const go = () => {
          line.waiting.delete(go)
          const timer = clock.after(HANDSHAKE_SLOT_TIMEOUT_MS, () =>
            end({ remoteAddress, remotePort }),
          )

          line.going.set(remotePort, timer)
          resolve()
        }

        if (line.going.size < MAX_HANDSHAKES_PER_ADDRESS) go()
        else line.waiting.add(go)
      }),
  }
}
