/**
 * Serves the metadata service's HTTP connections. Guests are untrusted, so each gets only a few
 * connections, each for a short time.
 */
import { createServer, type RequestListener } from 'node:http'
import type { Server } from 'node:net'
import type { Clock } from '@keelson/shared/runtime'

const MAX_PER_GUEST = 16
/** A guest that is allowed to spoof addresses could evade the per-guest limit. */
const MAX_PER_NETWORK = 256
const LIFETIME_MS = 10_000

/**
 * Serves HTTP on `server`, with one request per connection. Guests are untrusted, so connections
 * have a short lifetime, and their number is limited per guest address and in total.
 */
export function serveGuests(server: Server, clock: Clock, listener: RequestListener): void {
  const http = createServer((request, response) =>
    listener(request, response.setHeader('connection', 'close')),
  )

  server.maxConnections = MAX_PER_NETWORK
  const connectionCounts = new Map<string, number>()
  server.on('connection', (socket) => {
    const guest = socket.remoteAddress ?? ''
    const count = connectionCounts.get(guest) ?? 0
    if (count >= MAX_PER_GUEST) return void socket.destroy()

    connectionCounts.set(guest, count + 1)

    // The HTTP server is only handed connections and never listens, so Node.js does not apply its
    // own timeouts.
    const deadline = clock.after(LIFETIME_MS, () => socket.destroy())
    socket.once('close', () => {
      deadline.cancel()
      const remaining = connectionCounts.get(guest)! - 1
      if (remaining > 0) connectionCounts.set(guest, remaining)
      else connectionCounts.delete(guest)
    })
    http.emit('connection', socket)
  })
}
