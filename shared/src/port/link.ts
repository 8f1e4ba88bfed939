/**
 * Opens a server's TLS port from the main thread, and passes incoming calls to their handlers. The
 * sockets may be on a separate network thread.
 */
import { once } from 'node:events'
import { KeelsonError } from '../errors/index.ts'
import type { KeyPairPem } from '../pki/index.ts'
import { createAdmissionQueue } from './admission-queue.ts'
import { openPortCallStream, type PortCallStream, type PortCallStreams } from './call-stream.ts'
import { createFrameSender } from './frame-batching.ts'
import type { CallHead, FrameFromPort, FrameToPort, PortConfig, RequestHead } from './frames.ts'
import { unpackBytes } from './frames.ts'
import type { StartedPort } from './start.ts'

/** The handlers of incoming calls and requests. */
export interface PortHandlers {
  /** A call of gRPC; the request of a session is empty. */
  call(head: CallHead, stream: PortCallStream, request: Buffer): void
  /** Other requests of HTTP; without it they are refused. */
  readonly request?: ((head: RequestHead, stream: PortCallStream) => void) | undefined
  /** Another certificate for who asks for this name; undefined for the usual one. */
  readonly certificateFor?: ((serverName: string) => KeyPairPem | undefined) | undefined
}

/** A port that listens. */
export interface OpenPort {
  readonly number: number
  /** Shows this certificate from the next handshake on. */
  show(pair: KeyPairPem, authorityPem: string): void
  /** Takes no more connections and calls; those there are have `graceMs` to end by themselves. */
  close(graceMs: number): Promise<void>
}

/** Has a port listen. Raises FAILED_PRECONDITION when it cannot be had. */
export async function openPort(
  { line, pulse }: StartedPort,
  order: Omit<PortConfig, 'asksNames' | 'hasWeb'>,
  takers: PortHandlers,
): Promise<OpenPort> {
  const send = createFrameSender<FrameToPort>(line)
  const streams: PortCallStreams = new Map()
  const listening = Promise.withResolvers<number>()
  const turns = createAdmissionQueue()

  function hear(note: FrameFromPort): void {
    switch (note[0]) {
      case 'call':
        return takers.call(
          note[2],
          openPortCallStream(note[1], streams, send),
          unpackBytes(note[3]),
        )
      case 'request':
        return takers.request?.(note[2], openPortCallStream(note[1], streams, send))
      case 'name':
        return send(['shown', note[1], takers.certificateFor?.(note[2])])
      case 'listening':
        return listening.resolve(note[1])
      case 'refused': {
        const problem = `cannot listen on ${order.listen}`
        const cause = note[1]
        return listening.reject(new KeelsonError('FAILED_PRECONDITION', problem, { cause }))
      }
      case 'pulse':
        return pulse?.hear(note[1])
      default:
        return streams.get(note[1])?.(note)
    }
  }

  // Node would hand over a thousand bundles without a look at its timers.
  line.on('message', async (notes: readonly FrameFromPort[]) => {
    await turns.next()
    for (const note of notes) hear(note)
  })

  const closed = once(line, 'close').then(async () => {
    await turns.next()
    for (const [id, tell] of streams) tell(['gone', id])
  })

  const offers = { asksNames: Boolean(takers.certificateFor), hasWeb: Boolean(takers.request) }
  send(['listen', { ...order, ...offers }])

  const number = await listening.promise.catch((error) => {
    line.close()
    throw error
  })

  return {
    number,
    show: (pair, authorityPem) => send(['certificate', pair, authorityPem]),
    close(graceMs) {
      send(['close', graceMs])
      return closed
    },
  }
}
