/**
 * Few handshakes at a time with one address. Half of a handshake is done when the client answers,
 * which no turn holds back: thousands that were begun may all be answered at the same moment.
 */
import type { Socket } from 'node:net'
import type { Clock, Timer } from '../runtime/index.ts'

/** Handshakes under way with one address. */
export const AT_ONCE = 64
/** One that has not ended by then goes on, and holds up nobody. */
export const PATIENCE_MS = 2_000

type Peer = Pick<Socket, 'remoteAddress' | 'remotePort'>

/** Handshakes of one port. */
export interface Handshakes {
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
export function createHandshakes(clock: Clock): Handshakes {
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
          const timer = clock.after(PATIENCE_MS, () => end({ remoteAddress, remotePort }))
          line.going.set(remotePort, timer)
          resolve()
        }
        if (line.going.size < AT_ONCE) go()
        else line.waiting.add(go)
      }),
  }
}
