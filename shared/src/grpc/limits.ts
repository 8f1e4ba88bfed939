/** Message size, keepalive and stream limits shared by gRPC clients and servers. */
import type { ChannelOptions } from '@grpc/grpc-js'
import { KeelsonError } from '../errors/index.ts'

/** The default maximum message size on both sides. */
export const MESSAGE_LIMIT_BYTES = 4 * 1024 * 1024

/** When a silent peer is pinged, and how much later it is given up. */
export interface Keepalive {
  readonly idleMs: number
  readonly timeoutMs: number
}

/** A peer that vanishes without closing the connection is detected after eight seconds. */
export const KEEPALIVE: Keepalive = { idleMs: 5_000, timeoutMs: 3_000 }

/** Streams, such as watches, that one connection may have open; one more is refused. */
const STREAMS_PER_CONNECTION = 1_000
/** Calls of all kinds; further calls queue silently at the client. */
const CALLS_PER_CONNECTION = 4 * STREAMS_PER_CONNECTION

/** What an end of a connection may set differently. */
export interface LimitOptions {
  /** Larger messages fail with RESOURCE_EXHAUSTED; 4 MiB by default. */
  readonly maxMessageBytes?: number
  /** Defaults to `STREAMS_PER_CONNECTION`. */
  readonly maxStreams?: number
  /** Defaults to `KEEPALIVE`. */
  readonly keepalive?: Keepalive
}

/** The limits in the transport's own terms. */
export function transportLimits(options: LimitOptions): ChannelOptions {
  const maxMessageBytes = options.maxMessageBytes ?? MESSAGE_LIMIT_BYTES
  const keepalive = options.keepalive ?? KEEPALIVE
  return {
    'grpc.max_receive_message_length': maxMessageBytes,
    'grpc.max_send_message_length': maxMessageBytes,
    'grpc.max_concurrent_streams': CALLS_PER_CONNECTION,
    'grpc.keepalive_time_ms': keepalive.idleMs,
    'grpc.keepalive_timeout_ms': keepalive.timeoutMs,
  }
}

/**
 * Counts the streams of connections. Each enters and gets what to call when it ends; one too many
 * is RESOURCE_EXHAUSTED.
 */
export function createStreamLimiter({ maxStreams: most = STREAMS_PER_CONNECTION }: LimitOptions) {
  const inside = new Map<string, number>()

  return (connection: string): (() => void) => {
    const before = inside.get(connection) ?? 0
    if (before >= most) {
      throw new KeelsonError(
        'RESOURCE_EXHAUSTED',
        `this connection has reached its limit of ${most} open streams`,
        { details: ['watch more at once with each stream, or open another connection'] },
      )
    }

    inside.set(connection, before + 1)

    return () => {
      const others = inside.get(connection)! - 1
      if (others > 0) inside.set(connection, others)
      else inside.delete(connection)
    }
  }
}
