/**
 * Parses the grpc-timeout header, and keeps grpc-js from ending calls with very long timeouts
 * early.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { IncomingHttpHeaders } from 'node:http'
import { LONGEST_TIMER_MS } from '../runtime/index.ts'

const UNIT_MS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
}

/** The diagnostics channel that announces each stream before grpc-js sees it. */
export const NEW_STREAMS = 'http2.server.stream.created'

/** Milliseconds of a value such as "5S" or "100m"; undefined if it is malformed. */
export function parseTimeout(text: string): number | undefined {
  const [, count, unit = ''] = /^(\d{1,8})([HMSmun])$/.exec(text) ?? []
  return count === undefined ? undefined : Number(count) * UNIT_MS[unit]!
}

/**
 * Makes this thread's servers leave timeouts above 24.8 days to the client. grpc-js cuts them
 * to 32 bits before any interceptor runs, and would end such a call early.
 */
export function ignoreLongTimeouts(): void {
  unsubscribe(NEW_STREAMS, dropLongTimeout)
  subscribe(NEW_STREAMS, dropLongTimeout)
}

function dropLongTimeout(message: unknown): void {
  const { headers } = message as { readonly headers: IncomingHttpHeaders }
  const timeoutMs = parseTimeout(String(headers['grpc-timeout'])) ?? 0
  if (timeoutMs > LONGEST_TIMER_MS) delete headers['grpc-timeout']
}
