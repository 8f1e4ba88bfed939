/**
 * Runs plain functions as RPC handlers, for gRPC and HTTP. A handler takes a request and a context,
 * returns a promise or async iterable, and throws `KeelsonError`. Authentication, deadlines,
 * cancellation, backpressure and error sanitizing are handled here.
 */

import { AssertionError, type Code, isCode, KeelsonError } from '../errors/index.ts'
import type { Logger } from '../logging/index.ts'
import type { CoordinatorIdentity, Identity, NodeIdentity, UserIdentity } from '../pki/index.ts'
import { type AdmissionQueue, createAdmissionQueue } from '../port/index.ts'
import type { Rng } from '../runtime/index.ts'
import type { DuplexSession, OwnedSession } from './duplex.ts'
import { createStreamLimiter, type LimitOptions } from './limits.ts'
import { watchRevocation } from './revocation.ts'

/** Request header that accepts a server's last known state if the current state is unavailable. */
export const LAST_KNOWN_HEADER = 'keelson-recall'
/** Request header of a client that finds the leader itself: a standby refuses, not forwards. */
export const LEADER_ONLY_HEADER = 'keelson-leader-only'
/** Request header that makes the retry of a change safe. */
export const IDEMPOTENCY_KEY_HEADER = 'idempotency-key'
/** Header of an answer that is old: the revision it shows. */
export const REVISION_HEADER = 'keelson-revision'

/** The connection that carries calls forwarded by another server. */
export interface ForwardingLink {
  /** All that clients said there longer ago than this has been heard. */
  behindMs(): number
  /** Whether it has ended, and its calls with it. */
  isLost(): boolean
}

/** What a protocol knows of a call besides the request. */
export interface IncomingCall {
  /** "/package.Service/Method". */
  readonly method: string
  /** Address of the client, for people. */
  readonly peer: string
  /** When the client stops waiting, in epoch milliseconds; Infinity when it never does. */
  readonly deadlineMs: number
  /** Value of a header that the client sent. */
  header(name: string): string | undefined
  /** Sends a header ahead of the answer. */
  tell(name: string, value: string): void
  /** The client's certificate as DER, if TLS has verified it and the client holds its key. */
  readonly certificate: Uint8Array | undefined
  /** Undefined for a call that came to this server's own port. */
  readonly way?: ForwardingLink | undefined
  /** Calls `listener` when the client has gone away or its deadline has passed, maybe later too. */
  onGone(listener: () => void): void
}

/** What a handler knows of its call besides the request. */
export interface CallContext
  extends Pick<IncomingCall, 'method' | 'peer' | 'deadlineMs' | 'header' | 'tell' | 'way'> {
  readonly identity: Identity
  /** Aborts when the client goes away or its deadline passes; the reason is a KeelsonError. */
  readonly signal: AbortSignal
}

/** Answers one request. */
export type UnaryHandler<Request, Response> = (
  request: Request,
  context: CallContext,
) => Promise<Response>

/**
 * Answers one request with many responses. The next is pulled only when there is buffer space for
 * it. A handler that waits for an event watches `context.signal`.
 */
export type StreamHandler<Request, Response> = (
  request: Request,
  context: CallContext,
) => AsyncIterable<Response>

/** Holds a session; the session ends when the promise settles. */
export type SessionHandler<In, Out> = (
  session: DuplexSession<In, Out>,
  context: CallContext,
) => Promise<void>

/**
 * Inspects a request's protobuf bytes or JSON text before it is decoded. If it objects, it returns
 * a function that refuses the authenticated call by throwing, or lets all or part of it pass.
 */
export type RequestScreen = <T extends Buffer | string>(
  path: string,
  encoded: T,
) => ((context: CallContext) => Promise<ReducedRequest<T> | undefined>) | undefined

/** The part of a unary request that may be decoded. */
export interface ReducedRequest<T> {
  readonly encoded: T
  /** Adds the refusals of the other parts to the handler's response. */
  complete(response: unknown): unknown
}

/** Says who calls. Both raise UNAUTHENTICATED; a call without either proof is anonymous. */
export interface Authenticator {
  /** The user behind a bearer token; the call's headers may say who has to know him. */
  user(token: string, header: CallContext['header']): UserIdentity
  /** Whom a client certificate names; TLS has verified it against our authority. */
  node(certificateDer: Uint8Array): NodeIdentity | CoordinatorIdentity
}

/** What handlers need around them. */
export interface HandlerOptions extends Pick<LimitOptions, 'maxStreams'> {
  readonly authenticator: Authenticator
  /** Hears of calls whose token or certificate is refused. It may throw another error for them. */
  readonly onUnauthenticated?: (call: IncomingCall, error: KeelsonError) => void
  readonly log: Pick<Logger, 'error'>
  readonly rng: Rng
  /**
   * Handles a broken invariant after the call was answered with INTERNAL. By default the error goes
   * uncaught and ends the process, because its state can no longer be trusted.
   */
  readonly onAssertion?: (error: AssertionError) => void
}

/** Where the responses of a stream go. */
export interface ResponseSink<Response> {
  /** Sends a response; false when the buffer is full. */
  write(response: Response): boolean
  /** Resolves when the buffer has space again, or `signal` aborts. */
  drained(signal: AbortSignal): Promise<void>
  /** No more will come: because of `error`, or all is said. */
  end(error?: KeelsonError): void
}

/** Runs handlers; they share one authenticator, one log and one list of open streams. */
export interface CallRunner {
  /** Sessions begin in their turn. */
  readonly turns: AdmissionQueue
  /** The handler's answer; raises only what the client may know. */
  answer<Req, Res>(handler: UnaryHandler<Req, Res>, request: Req, call: IncomingCall): Promise<Res>
  /**
   * Resolves when the stream ends; a client cancellation or expired deadline is not reported again.
   */
  stream<Req, Res>(
    handler: StreamHandler<Req, Res>,
    request: Req,
    call: IncomingCall,
    outlet: ResponseSink<Res>,
  ): Promise<void>
  /** Resolves when the session is over; `letIn` is called before the handler begins. */
  hold<In, Out>(
    handler: SessionHandler<In, Out>,
    owned: OwnedSession<In, Out>,
    call: IncomingCall,
    letIn: () => void,
  ): Promise<void>
  /** Ends every stream and session under way with `error`. */
  endStreams(error: KeelsonError): void
}

/** Makes what runs the handlers of one server. */
export function createCallRunner(options: HandlerOptions): CallRunner {
  const { authenticator } = options
  const open = new Set<(error: KeelsonError) => void>()
  const enter = createStreamLimiter(options)
  const turns = createAdmissionQueue()
  const watchToken = (call: IncomingCall, end: (error: KeelsonError) => void) =>
    call.header('authorization') === undefined
      ? undefined
      : watchRevocation(() => identify(call, authenticator), end)

  return {
    turns,

    async answer(handler, request, call) {
      const life = lifeOf(call)
      try {
        return await handler(request, contextOf(call, options, life.signal))
      } catch (error) {
        throw explained(error, call.method, life.signal, options)
      } finally {
        life.end()
      }
    },

    async stream(handler, request, call, outlet) {
      const life = lifeOf(call)

      const fail = (error: KeelsonError) => {
        if (life.end(error)) outlet.end(error)
      }

      open.add(fail)
      let leave: (() => void) | undefined
      try {
        leave = enter(call.peer)
        const context = contextOf(call, options, life.signal)
        using token = watchToken(call, fail)

        for await (const response of handler(request, context)) {
          token?.check()
          if (!life.signal.aborted && !outlet.write(response)) await outlet.drained(life.signal)
          if (life.signal.aborted) break
        }

        if (life.end()) outlet.end()
      } catch (error) {
        fail(explained(error, call.method, life.signal, options))
      } finally {
        leave?.()
        open.delete(fail)
      }
    },

    async hold(handler, { session, over }, call, letIn) {
      call.onGone(() => over(callEndedError(call)))
      open.add(session.close)

      try {
        await turns.next()
        session.signal.throwIfAborted()

        const context = contextOf(call, options, session.signal)
        using _token = watchToken(call, session.close)
        letIn()
        await handler(session, context)
        session.close()
      } catch (error) {
        session.close(explained(error, call.method, session.signal, options))
      } finally {
        open.delete(session.close)
      }
    },

    endStreams(error) {
      for (const end of open) end(error)
    },
  }
}

function contextOf(
  call: IncomingCall,
  { authenticator, onUnauthenticated }: HandlerOptions,
  signal: AbortSignal,
): CallContext {
  const { deadlineMs, header, method, peer, tell, way } = call
  try {
    const identity = identify(call, authenticator)
    return { deadlineMs, header, identity, method, peer, signal, tell, way }
  } catch (error) {
    if (isCode(error, 'UNAUTHENTICATED') || isCode(error, 'PERMISSION_DENIED')) {
      onUnauthenticated?.(call, error)
    }

    throw error
  }
}

/** The token that an authorization header shows; undefined if it has none. */
export function bearerToken(authorization: string | undefined): string | undefined {
  return /^Bearer (\S+)$/i.exec(authorization ?? '')?.[1]
}

/**
 * A token takes precedence over a certificate: a caller that sends one wants to act as that user.
 */
function identify(call: IncomingCall, authenticator: Authenticator): Identity {
  const authorization = call.header('authorization')
  if (authorization !== undefined) {
    const token = bearerToken(authorization)
    if (token === undefined) {
      throw new KeelsonError('UNAUTHENTICATED', 'the authorization header has no bearer token')
    }

    return authenticator.user(token, call.header)
  }

  const { certificate } = call
  return certificate ? authenticator.node(certificate) : { kind: 'anonymous' }
}

/** The time between a call's arrival and its answer. */
interface Life {
  readonly signal: AbortSignal
  /** Ends it, with an error if it is cut short; false when it had ended before. */
  end(error?: KeelsonError): boolean
}

function lifeOf(call: IncomingCall): Life {
  const abort = new AbortController()
  let over = false

  const end = (error?: KeelsonError) => {
    if (over) return false

    over = true
    if (error) abort.abort(error)
    return true
  }

  // Some protocols report every call's end this way; only an end before the answer is news.
  call.onGone(() => {
    if (!over) end(callEndedError(call))
  })

  return { signal: abort.signal, end }
}

/** Why a call ended before its answer. */
export function callEndedError({ deadlineMs }: Pick<IncomingCall, 'deadlineMs'>): KeelsonError {
  return Date.now() >= deadlineMs
    ? new KeelsonError('DEADLINE_EXCEEDED', 'the deadline of the call has passed')
    : new KeelsonError('CANCELLED', 'the client has gone away')
}

/** What the client may know of an error; what it may not goes to the log under an id. */
function explained(
  error: unknown,
  method: string,
  signal: AbortSignal,
  { log, rng, onAssertion = endProcess }: HandlerOptions,
): KeelsonError {
  const isAbort = error instanceof Error && error.name === 'AbortError'
  if (signal.aborted && (error === signal.reason || isAbort)) return signal.reason
  if (error instanceof KeelsonError && !OURS_TO_MEND.has(error.code)) return error

  const callId = rng.uuid()
  log.error({ err: error, callId, method }, 'call failed')
  if (error instanceof AssertionError) onAssertion(error)
  if (error instanceof KeelsonError) return error
  return new KeelsonError('INTERNAL', `internal error ${callId}; the server's log has the cause`)
}

/** Codes that indicate a server-side fault, which must also be logged. */
const OURS_TO_MEND: ReadonlySet<Code> = new Set<Code>(['INTERNAL', 'UNKNOWN', 'DATA_LOSS'])

function endProcess(error: AssertionError): void {
  setImmediate(() => {
    throw error
  })
}
