/** Adapts an HTTP request to an RPC call, with its credentials and deadline. */

import type { IncomingHttpHeaders } from 'node:http'
import { KeelsonError } from '../errors/index.ts'
import type { IncomingCall, WebRequest, WebResponse } from '../grpc/index.ts'
import { parseTimeout } from '../port/index.ts'
import { LONGEST_TIMER_MS } from '../runtime/index.ts'
import { readCookieToken } from './session-cookie.ts'

/** Methods that ignore the cookie, so that a revoked session does not prevent the next sign-in. */
const SIGN_IN = /\/(SignIn|GetSignInOptions|BeginBrowserSignIn|FinishBrowserSignIn)$/

/**
 * A call of `method`; raises INVALID_ARGUMENT for a deadline that is none. A page that was signed
 * in to the cluster is its user by the cookie; its origin has been checked.
 */
export function createIncomingCall(
  request: WebRequest,
  response: WebResponse,
  { clusterId, method }: { readonly clusterId: string; readonly method: string },
): IncomingCall {
  const { certificate, peer } = request
  const usesCookie = request.headers.origin && !SIGN_IN.test(method)
  const token = usesCookie && readCookieToken((name) => request.headers[name], clusterId)
  const shown = token ? { authorization: `Bearer ${token}` } : {}
  const headers: IncomingHttpHeaders = { ...shown, ...request.headers }
  const timeoutMs = timeoutOf(headers['grpc-timeout']?.toString())
  const listeners = new Set<() => void>()

  const end = () => {
    for (const listener of listeners) listener()
  }

  // A timer may be early by a part of a millisecond.
  const timer = timeoutMs < LONGEST_TIMER_MS ? setTimeout(end, timeoutMs + 1) : undefined
  response.on('close', () => {
    clearTimeout(timer)
    end()
  })

  return {
    method,
    peer,
    certificate,
    deadlineMs: Date.now() + timeoutMs,
    header: (name) => headers[name.toLowerCase()]?.toString(),
    tell(name, value) {
      if (!response.headersSent) response.setHeader(name, value)
    },
    onGone: (listener) => void listeners.add(listener),
  }
}

function timeoutOf(text: string | undefined): number {
  if (text === undefined) return Number.POSITIVE_INFINITY

  const timeoutMs = parseTimeout(text)
  if (timeoutMs !== undefined) return timeoutMs
  throw new KeelsonError(
    'INVALID_ARGUMENT',
    `grpc-timeout is "${text}", not a time such as 30S or 500m`,
  )
}
