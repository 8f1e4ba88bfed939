/**
 * The one port of a server: TLS, HTTP and the frames of gRPC, on a thread of its own if one is
 * given. It knows nothing of what is said: messages pass as bytes, each call in a lane.
 */
export { AT_ONCE, PATIENCE_MS } from './handshakes.ts'
export { type Lane, type Lanes, openLane } from './lane.ts'
export * from './link.ts'
export * from './notes.ts'
export * from './start.ts'
export { parseTimeout } from './timeouts.ts'
export * from './turns.ts'
export { type Send, sendTo } from './wire.ts'
