/** Applies auditing and rate limiting to every call, whether it arrives as gRPC or as JSON. */
import { isCode } from '@keelson/shared/errors'
import type { CallContext, DuplexSession, Server } from '@keelson/shared/grpc'
import { currentCall } from '../../telemetry/audit/index.ts'
import { rpcMethodName } from '../authorization.ts'
import { mayCall } from '../roles.ts'
import type { Message } from '../tenancy/index.ts'
import { whenCounted } from './anonymous-limit.ts'
import type { RateLimit } from './rate-limit.ts'
import type { Recorder } from './recorder.ts'
import { withScheduling } from './scheduled-calls.ts'
import type { TenantScheduler } from './scheduler.ts'

type Handler = (request: Message, context: CallContext) => unknown

/** Without a recorder, calls are only rate-limited. */
export interface Interceptors {
  readonly recorder: Recorder | undefined
  readonly limit: RateLimit
  readonly scheduler?: TenantScheduler | undefined
  /** Counts a call without valid credentials, or refuses it. */
  readonly limitAnonymous?: (context: CallContext) => void
}

/** The same server, which audits and rate-limits the calls of every service added to it. */
export function withInterceptors(server: Server, interceptors: Interceptors): Server {
  return {
    ...server,
    serve(service, handlers) {
      const wrapped = Object.entries(handlers as Record<string, Handler>).map(([key, inner]) => {
        const { path, requestStream, responseStream } = service[key]!
        const handle = withAnonymousLimit(inner, { path, requestStream }, interceptors)
        if (requestStream) return [key, session(handle, interceptors)]

        const { scheduler } = interceptors
        const scheduled = scheduler ? withScheduling(handle, responseStream, scheduler) : handle
        return [key, (responseStream ? stream : unary)(scheduled, interceptors)]
      })

      server.serve(service, Object.fromEntries(wrapped))
    },
    async close(graceMs) {
      await server.close(graceMs)
      interceptors.recorder?.stop()
    },
  }
}

function withAnonymousLimit(
  handle: Handler,
  { path, requestStream }: { readonly path: string; readonly requestStream: boolean },
  { limitAnonymous }: Interceptors,
): Handler {
  const counted = whenCounted(path)
  if (!limitAnonymous || counted === 'Never') return handle

  return (request, context) => {
    if (context.identity.kind !== 'anonymous') return handle(request, context)

    const count = (): void => limitAnonymous(context)
    if (counted === 'OnFailure') {
      return Promise.resolve(handle(request, context)).catch((error: unknown) => {
        // Clients need UNAVAILABLE to find the leader.
        if (!isCode(error, 'UNAVAILABLE')) count()
        throw error
      })
    }

    count()
    return handle(requestStream ? countingMessages(request, count) : request, context)
  }
}

/** One reflection stream can carry any number of requests. */
function countingMessages(duplex: object, count: () => void): Message {
  return {
    ...duplex,
    async *[Symbol.asyncIterator]() {
      for await (const message of duplex as DuplexSession<unknown, unknown>) {
        count()
        yield message
      }
    },
  }
}

function unary(handle: Handler, { limit, recorder }: Interceptors): Handler {
  return async (request, context) => {
    const call = recorder?.begin(context, request)
    try {
      const delay = limit(context)
      if (delay) await delay
      if (!recorder || !call) return await handle(request, context)

      const response = await currentCall.run(call, handle, request, context)
      const storing = recorder.succeeded(call, response as Message)
      if (storing) await storing
      return response
    } catch (error) {
      if (call) recorder?.failed(call, error)
      throw error
    }
  }
}

/** A stream is recorded once, before its first message leaves. */
function stream(handle: Handler, { limit, recorder }: Interceptors): Handler {
  return async function* (request, context) {
    let call = recorder?.begin(context, request)
    try {
      const delay = limit(context)
      if (delay) await delay

      for await (const response of handle(request, context) as AsyncIterable<Message>) {
        if (call) await recorder?.succeeded(call, response)

        call = undefined
        yield response
      }

      if (call) await recorder?.succeeded(call, {})
    } catch (error) {
      if (call) recorder?.failed(call, error)
      throw error
    }
  }
}

/** A session has no first response, so it is recorded as soon as the caller's role admits it. */
function session(handle: Handler, { limit, recorder }: Interceptors): Handler {
  return async (duplex, context) => {
    const { identity, method } = context
    const isAdmitted =
      identity.kind === 'user' &&
      identity.tenant === undefined &&
      !/^\/keelson\.(agent|coordinator)\./.test(method) &&
      mayCall(identity.role, rpcMethodName(method))

    try {
      const delay = limit(context)
      if (delay) await delay

      // The client has been let in already, and expects the handler to be running.
      if (isAdmitted) recorder?.succeeded(recorder.begin(context, {}), {})?.catch(() => undefined)

      await handle(duplex, context)
    } catch (error) {
      if (!isAdmitted) recorder?.failed(recorder.begin(context, {}), error)
      throw error
    }
  }
}
