/** Decodes gRPC calls from the network thread and dispatches them to their handlers. */

import { CODES, KeelsonError } from '../errors/index.ts'
import type { Logger } from '../logging/index.ts'
import type { CallHead, PortCallStream } from '../port/index.ts'
import { COORDINATORS_HEADER, isServerAddress } from './address-book.ts'
import type {
  CallRunner,
  ForwardingLink,
  IncomingCall,
  ReducedRequest,
  RequestScreen,
  SessionHandler,
  StreamHandler,
  UnaryHandler,
} from './calls.ts'
import { createDuplexSession, waitForDrain } from './duplex.ts'
import type { Method } from './methods.ts'
import type { EncodedResponse } from './response-size.ts'
import { type ReportCodec, toPortFailure } from './status.ts'
import { TRAILER_LIMIT_HEADER, trailerLimit } from './trailers.ts'

/** A method with what answers it, if anything does; sessions are for gRPC alone. */
export interface ServedMethod {
  readonly method: Method<unknown, unknown>
  readonly unary?: UnaryHandler<unknown, EncodedResponse<unknown>>
  readonly stream?: StreamHandler<unknown, unknown>
  readonly session?: SessionHandler<unknown, unknown>
}

export interface CallDispatchDeps {
  readonly calls: CallRunner
  readonly log: Pick<Logger, 'error'>
  readonly reports?: ReportCodec
  readonly screen?: RequestScreen | undefined
  readonly coordinators?: (() => readonly string[]) | undefined
}

/** How a call comes; the request of a session is empty. */
export type CallArrival = [
  head: CallHead,
  stream: PortCallStream,
  request: Buffer,
  way?: ForwardingLink,
]

/** As grpc-js refuses bytes that are not the message. */
const UNREADABLE = 'Error deserializing request'

/** Has the handler of a method answer a call; resolves when that is over. */
export async function dispatchCall(
  taking: CallDispatchDeps,
  { method, session, stream, unary }: ServedMethod,
  [head, callStream, bytes, way]: CallArrival,
): Promise<void> {
  const { calls, reports } = taking
  const call = incoming(head, callStream, way)
  const addresses = addressHeader(taking, call)

  function end(error?: KeelsonError): void {
    const failure =
      error && toPortFailure(error, reports, trailerLimit(call.header(TRAILER_LIMIT_HEADER)))

    const hint = error?.code === 'UNAVAILABLE' && addresses
    callStream.end(failure && { ...failure, trailers: { ...failure.trailers, ...hint } })
  }

  if (session) return hold(taking, session, { call, end, stream: callStream, method })

  let request: unknown
  let reduced: ReducedRequest<Buffer> | undefined
  try {
    const objection = taking.screen?.(method.path, bytes)
    if (objection) reduced = await calls.answer((_, context) => objection(context), undefined, call)

    request = method.requestDeserialize(reduced?.encoded ?? bytes)
  } catch (error) {
    if (error instanceof KeelsonError) return end(error)
    return callStream.end({ code: CODES.INTERNAL, details: UNREADABLE, trailers: {} })
  }

  if (stream) {
    return calls.stream(stream, request, call, {
      write: (response) => callStream.write(method.responseSerialize(response)),
      drained: (signal) => waitForDrain(callStream, signal),
      end,
    })
  }

  try {
    const answer = await calls.answer(unary!, request, call)
    if (addresses) callStream.head(200, addresses)

    callStream.answer(
      reduced ? method.responseSerialize(reduced.complete(answer.answer)) : answer.bytes,
    )
  } catch (error) {
    end(KeelsonError.from(error))
  }
}

function addressHeader(
  { coordinators }: CallDispatchDeps,
  call: IncomingCall,
): Record<string, string> | undefined {
  if (call.header(COORDINATORS_HEADER) === undefined) return undefined

  const addresses = coordinators?.().filter(isServerAddress).join(' ')
  return addresses ? { [COORDINATORS_HEADER]: addresses } : undefined
}

interface Held {
  readonly call: IncomingCall
  readonly stream: PortCallStream
  readonly method: Method<unknown, unknown>
  end(error?: KeelsonError): void
}

function hold(
  { calls, log }: CallDispatchDeps,
  handler: SessionHandler<unknown, unknown>,
  { call, end, stream, method }: Held,
): Promise<void> {
  const fail = (problem: string): void => owned.session.close(new KeelsonError('INTERNAL', problem))

  function decode(bytes: Buffer): unknown {
    try {
      return method.requestDeserialize(bytes)
    } catch {
      fail(UNREADABLE)
      throw owned.session.signal.reason
    }
  }

  const owned = createDuplexSession<unknown, unknown>(stream, {
    halfCloses: false,
    finish: end,
    write(message) {
      try {
        stream.write(method.responseSerialize(message))
      } catch (err) {
        // The sender might not report the error.
        log.error({ err, method: method.path }, 'response cannot be encoded')
        fail('Error serializing response')
      }
    },
    async *read() {
      for await (const bytes of stream.incoming()) yield decode(bytes)
    },
    each: (take) => stream.each((bytes) => take(decode(bytes))),
  })

  // Headers go out now, so that the client knows it has been let in.
  return calls.hold(handler, owned, call, () => stream.head(200, {}))
}

function incoming(
  { certificate, deadlineMs, headers, path, peer }: CallHead,
  stream: PortCallStream,
  way: ForwardingLink | undefined,
) {
  return {
    method: path,
    peer,
    deadlineMs,
    certificate,
    way,
    header: (name) => headers[name.toLowerCase()]?.toString(),
    tell: (name, value) => stream.head(200, { [name]: value }),
    onGone: (listener) => void stream.on('gone', listener),
  } satisfies IncomingCall
}
