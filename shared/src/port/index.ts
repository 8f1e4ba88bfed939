/**
 * A server's listening port: TLS, HTTP and gRPC framing, optionally on a separate network thread.
 * Messages pass to the main thread undecoded, on one stream per call.
 */
export { AT_ONCE, PATIENCE_MS } from './handshakes.ts'
export { type Lane, type Lanes, openLane } from './lane.ts'
export * from './link.ts'
export * from './notes.ts'
export * from './start.ts'
export { parseTimeout } from './timeouts.ts'
export * from './turns.ts'
export { type Send, sendTo } from './wire.ts'
