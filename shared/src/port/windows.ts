/**
 * Lets users upload at the speed of their link. HTTP/2's default window of 64 KiB allows only
 * 3 MiB/s over a round trip of 20 ms, and grpc-js has no option for a server's window.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { Http2Session, IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2'
import { NEW_STREAMS } from './timeouts.ts'

const DEFAULT_WINDOW_BYTES = 65_535
const LARGEST_WINDOW_BYTES = 8 * 1024 * 1024
/** The answer to a keepalive ping queues behind a full window, and must arrive within 3 s. */
const WINDOW_MS = 500

interface Sample {
  readonly atMs: number
  readonly bytesRead: number
  readonly windowBytes: number
}

const samples = new WeakMap<Http2Session, Sample>()

/** Nodes keep the default, which bounds what thousands of them can queue at a busy coordinator. */
export function adaptUserWindows(): void {
  unsubscribe(NEW_STREAMS, adaptWindow)
  subscribe(NEW_STREAMS, adaptWindow)
}

/** The window that holds as much as has lately arrived in `WINDOW_MS`. */
export function windowFor(bytes: number, elapsedMs: number): number {
  const wanted = Math.round((bytes * WINDOW_MS) / elapsedMs)
  return Math.max(DEFAULT_WINDOW_BYTES, Math.min(LARGEST_WINDOW_BYTES, wanted))
}

function adaptWindow(message: unknown): void {
  const { headers, stream } = message as { headers: IncomingHttpHeaders; stream: ServerHttp2Stream }
  const { session } = stream
  if (!headers.authorization || !session) return

  const atMs = performance.now()
  const { bytesRead } = session.socket
  const last = samples.get(session)
  if (last && atMs - last.atMs < WINDOW_MS) return

  const windowBytes = last
    ? windowFor(bytesRead - last.bytesRead, atMs - last.atMs)
    : DEFAULT_WINDOW_BYTES

  samples.set(session, { atMs, bytesRead, windowBytes })
  if (!last || windowBytes === last.windowBytes) return

  session.settings({ initialWindowSize: windowBytes })
  session.setLocalWindowSize(windowBytes)
}
