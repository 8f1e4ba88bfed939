/**
 * A server's listening port: TLS, HTTP and gRPC framing, optionally on a separate network thread.
 * Messages pass to the main thread undecoded, on one stream per call.
 */

export * from './admission-queue.ts'
export { openPortCallStream, type PortCallStream, type PortCallStreams } from './call-stream.ts'
export { createFrameSender, type SendFrame } from './frame-batching.ts'
export * from './frames.ts'
export { HANDSHAKE_SLOT_TIMEOUT_MS, MAX_HANDSHAKES_PER_ADDRESS } from './handshakes.ts'
export * from './link.ts'
export * from './start.ts'
export { parseTimeout } from './timeouts.ts'
