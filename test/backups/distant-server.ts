/** A TCP proxy that makes an S3 server on this machine behave like a distant one. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import type { BackupTargetAccess } from '@keelson/shared/node-items'

/** The proxy in front of a target. */
export interface DistantServer extends Disposable {
  readonly target: BackupTargetAccess
  /** What the server has sent so far. */
  downloadedBytes(): number
  /** Resets each of the next `count` connections on which the server sends a large answer. */
  breakDownloads(count: number): void
}

const LARGE_ANSWER_BYTES = 2 ** 20

/** Delays each request by `latencyMs`, and does not limit the bandwidth. */
export async function startDistantServer(
  target: BackupTargetAccess,
  latencyMs: number,
): Promise<DistantServer> {
  const url = new URL(target.location)
  const port = Number(url.port)
  const sockets = new Set<Socket>()
  let downloadedBytes = 0
  let breaks = 0

  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect({ port, host: '127.0.0.1', noDelay: true })
    let answerBytes = 0

    client.on('data', (data) => {
      answerBytes = 0
      setTimeout(() => server.write(data), latencyMs)
    })

    server.pipe(client)
    server.on('data', ({ length }) => {
      downloadedBytes += length
      answerBytes += length
      if (breaks === 0 || answerBytes < LARGE_ANSWER_BYTES || client.destroyed) return

      breaks--
      client.resetAndDestroy()
    })

    sockets.add(client)
    client.on('error', () => {}).on('close', () => server.destroy())
    server.on('error', () => client.destroy())
  }).listen(0, '127.0.0.1')

  await once(proxy, 'listening')
  url.port = String((proxy.address() as AddressInfo).port)

  return {
    target: { ...target, location: url.href },
    downloadedBytes: () => downloadedBytes,
    breakDownloads(count) {
      breaks = count
    },
    [Symbol.dispose]() {
      proxy.close()
      for (const socket of sockets) socket.destroy()
    },
  }
}
