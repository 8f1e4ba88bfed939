/** The network thread's server: holds the connections and follows the main thread's commands. */

import { createSecureContext, type SecureContext } from 'node:tls'
import type { MessagePort } from 'node:worker_threads'
import { Server, ServerCredentials } from '@grpc/grpc-js'
import { addMethod } from './calls.ts'
import { createFrameSender } from './frame-batching.ts'
import type { FrameFromPort, FrameToPort, PortConfig } from './frames.ts'
import { createListener, type Listener } from './listener.ts'
import { createRelay } from './relay.ts'
import { type HeartbeatCounter, sendThreadHeartbeats } from './thread-heartbeat.ts'
import { ignoreLongTimeouts } from './timeouts.ts'
import { createHttpServers, relayHttpRequest } from './web.ts'
import { adaptUserWindows } from './windows.ts'

/** Serves the other end of `line` until either side closes it. */
export function servePort(line: MessagePort, heard?: HeartbeatCounter): void {
  const send = createFrameSender<FrameFromPort>(line)
  const relay = createRelay(send)

  /** Handshakes waiting for the certificate to present. */
  const asking = new Map<number, (context: SecureContext | undefined) => void>()
  let asked = 0
  let open: Pick<Listener, 'show' | 'close'> | undefined

  function contextFor(serverName: string): Promise<SecureContext | undefined> {
    send(['name', ++asked, serverName])
    return new Promise((resolve) => asking.set(asked, resolve))
  }

  function listen(order: PortConfig): void {
    ignoreLongTimeouts()
    adaptUserWindows()

    const grpc = new Server({ ...order.limits, 'grpc.enable_channelz': 0 })
    for (const method of order.methods) addMethod(grpc, method, relay)
    const web =
      order.hasWeb && createHttpServers((...exchange) => relayHttpRequest(relay, ...exchange), grpc)

    // The listener has done the handshake already.
    const injector = grpc.createConnectionInjector(ServerCredentials.createInsecure())
    const listener = createListener({
      ...order,
      contextFor: order.asksNames ? contextFor : undefined,
      protocols: { h2: injector.injectConnection, ...(web && { 'http/1.1': web.accept }) },
    })

    open = {
      show: listener.show,
      async close(graceMs) {
        if (web) web.close()

        const force = setTimeout(() => grpc.forceShutdown(), graceMs)
        grpc.tryShutdown(() => clearTimeout(force))
        await listener.close(graceMs)
      },
    }
    listener.listen().then(
      (port) => send(['listening', port]),
      (cause) => send(['refused', cause]),
    )

    if (heard) sendThreadHeartbeats(heard, (readUntilMs) => send(['pulse', readUntilMs]))
  }

  function hear(note: FrameToPort): void {
    switch (note[0]) {
      case 'listen':
        return listen(note[1])
      case 'certificate':
        return open?.show(note[1], note[2])
      case 'shown': {
        const [, id, pair] = note
        asking.get(id)?.(
          pair && createSecureContext({ cert: pair.certificatePem, key: pair.privateKeyPem }),
        )

        return void asking.delete(id)
      }
      case 'close':
        return void open?.close(note[1]).then(() => line.close())
      default:
        return relay.hear(note)
    }
  }

  line.on('message', (notes: readonly FrameToPort[]) => {
    for (const note of notes) hear(note)
  })
  line.on('close', () => open?.close(0))
}
