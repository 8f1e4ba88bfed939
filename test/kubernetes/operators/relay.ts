/** Forwards connections between local addresses. */
import { connect, createServer, type Server } from 'node:net'
import { pipeline } from 'node:stream'

/** A socket's path, or a port on loopback. */
export type Place =
  { readonly path: string } | { readonly host: '127.0.0.1'; readonly port: number }

/** Takes connections at one place and continues them at the other. */
export function relay(from: Place, to: Place): Server {
  const server = createServer((near) => {
    // Whichever side ends, the other ends with it.
    pipeline(near, connect(to), near, () => undefined)
  })

  return server.listen(from)
}
