/** A connection that can be degraded, or cut so that it silently drops traffic. */
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'

/** What gets lost: everything, or only what goes there, or only what comes back. */
export type Cut = 'both' | 'there' | 'back'

/** Stands between a client and the port it wants. */
export interface Link {
  readonly port: number
  /** Cuts it, or mends it. */
  setCut(cut: Cut | undefined): void
  close(): void
}

/** What becomes of a piece of a stream on its way. */
export interface Passage {
  readonly delayMs: number
  /** Whether the connection breaks in its place. */
  readonly breaks: boolean
}

/** Opens a way to `target`, a port of this machine; `pass` is asked about every piece. */
export async function openLink(target: number, pass?: () => Passage): Promise<Link> {
  let cut: Cut | undefined
  const pairs = new Set<readonly [Socket, Socket]>()
  const server = createServer((near) => {
    const far = connect(target, '127.0.0.1')
    const pair = [near, far] as const
    pairs.add(pair)

    for (const [from, to] of [pair, [far, near]] as const) {
      // Pieces stay in their order.
      let before: Promise<unknown> = Promise.resolve()
      from.on('data', (data) => {
        if (cut === 'both' || cut === (from === near ? 'there' : 'back')) return
        if (pass === undefined) return void to.write(data)

        const { breaks, delayMs } = pass()
        before = before
          .then(() => delay(delayMs))
          .then(() => {
            if (breaks) {
              for (const socket of pair) socket.destroy()
            } else if (!to.destroyed) {
              to.write(data)
            }
          })
      })
      from.on('error', () => undefined)
      from.on('close', () => {
        pairs.delete(pair)
        if (!cut) to.destroy()
      })
    }
  })

  server.listen(0, '127.0.0.1')
  await once(server, 'listening')

  const address = server.address()
  return {
    port: typeof address === 'object' && address ? address.port : 0,
    setCut(now) {
      cut = now

      // What was lost on the way cannot be made up for: those connections are broken.
      if (!cut) {
        for (const pair of pairs) {
          for (const socket of pair) socket.destroy()
        }
      }
    },
    close() {
      server.close()

      for (const pair of pairs) {
        for (const socket of pair) socket.destroy()
      }
    },
  }
}
