/**
 * Routes HTTP requests to health checks, the JSON API and the console's files, and checks access.
 */
import { readFile } from 'node:fs/promises'
import { KeelsonError, suggestion } from '../errors/index.ts'
import {
  type CallContext,
  callEndedError,
  type ForwardOptions,
  type IncomingCall,
  publicStatus,
  type ReducedRequest,
  type Served,
  type ServedMethod,
  type WebListener,
  type WebRequest,
} from '../grpc/index.ts'
import { createIncomingCall } from './call.ts'
import { forwardRequest, mayForward } from './forward.ts'
import { createJsonLinesWriter } from './lines.ts'
import { readMessage, writeMessage } from './message.ts'
import { createReply, type Reply } from './reply.ts'
import type { StaticFileHandler } from './static-files.ts'
import { HttpError } from './status.ts'

/** What the API does not know by itself. */
export interface HttpApiOptions extends ForwardOptions {
  /** Raises why this server does not answer requests at present. */
  readonly checkReady: () => void
  /** Whose cookies count. */
  readonly clusterId: string
  /** Files for browsers. */
  readonly pages?: StaticFileHandler
}

/** Methods of other packages are for agents and for tools, which speak gRPC. */
const PREFIX = '/keelson.v1.'
/** Longer paths are not compared with the ones there are: it would take long. */
const LONGEST_PATH = 100

/** Answers `/healthz`, `/readyz`, `/openapi.json`, the methods' routes, and pages to browsers. */
export function createHttpApi(options: HttpApiOptions): (served: Served) => WebListener {
  return (served) => async (request, response) => {
    const reply = createReply(response, served.reports)
    const path = request.url.replace(/\?.*/s, '')
    if (path === '/healthz') return reply.text(200, 'ok')
    if (path === '/readyz') return readiness(reply, options)
    if (path === '/openapi.json') return describeApi(reply)
    if (options.pages?.(request, response)) return

    try {
      checkOrigin(request)
      const elsewhere = options.elsewhere?.()
      if (elsewhere && mayForward(request)) {
        return forwardRequest(request, reply, elsewhere, options.forwardingHeaders?.(request.peer))
      }

      const method = methodAt(path, served.methods)
      if (request.method !== 'POST') {
        throw new HttpError(405, 'UNIMPLEMENTED', `${path} takes POST only`, { allow: 'POST' })
      }

      const { clusterId } = options
      const incoming = createIncomingCall(request, response, { clusterId, method: path })
      await call(served, method, request, reply, incoming)
    } catch (error) {
      // `calls` lets nothing else through.
      reply.refuse(error as KeelsonError)
    }
  }
}

let openApi: Promise<string> | undefined

async function describeApi(reply: Reply): Promise<void> {
  try {
    openApi ??= readFile(new URL('../gen/openapi.json', import.meta.url), 'utf8')
    reply.json(200, await openApi)
  } catch (cause) {
    openApi = undefined
    reply.refuse(new KeelsonError('INTERNAL', 'cannot read openapi.json', { cause }))
  }
}

function readiness(reply: Reply, { checkReady }: HttpApiOptions): void {
  try {
    checkReady()
    reply.text(200, 'ready')
  } catch (error) {
    reply.text(503, publicStatus(error as KeelsonError).message)
  }
}

/** A page from another origin must not use the browser's credentials for this server. */
function checkOrigin({ headers }: WebRequest): void {
  const { origin } = headers
  const own = URL.parse(`https://${headers.host ?? headers[':authority']}`)?.origin
  if (origin !== undefined && origin !== own) {
    throw new HttpError(
      403,
      'PERMISSION_DENIED',
      `cross-origin requests from ${origin} are not allowed`,
    )
  }
}

function methodAt(path: string, methods: Served['methods']): ServedMethod {
  const found = path.startsWith(PREFIX) ? methods.get(path) : undefined
  if (found) return found

  const known = [...methods.keys()].filter((one) => one.startsWith(PREFIX))
  const near = path.length > LONGEST_PATH ? '' : suggestion(path, known)
  throw new HttpError(404, 'NOT_FOUND', `there is nothing at this path${near}`)
}

/** Time of this thread, in which others may have been answered, too: never less than it took. */
function cpuMsSince(before: NodeJS.CpuUsage): string {
  const { system, user } = process.threadCpuUsage(before)
  return ((system + user) / 1_000).toFixed(1)
}

async function call(
  { calls, limits, reports, screen }: Served,
  { method, stream, unary }: ServedMethod,
  request: WebRequest,
  reply: Reply,
  incoming: IncomingCall,
): Promise<void> {
  let reduced: ReducedRequest<string> | undefined
  const read = (context: CallContext) =>
    readMessage(request, method, limits.maxMessageBytes, async (text) => {
      reduced = await screen?.(method.path, text)?.(context)
      return reduced?.encoded ?? text
    })
  // The message is read where the caller is known, and where what goes wrong is logged.
  if (unary) {
    incoming.onGone(() => reply.isOver() || reply.refuse(callEndedError(incoming)))

    const answer = async (_: undefined, context: Parameters<typeof unary>[1]) => {
      const response = (await unary(await read(context), context)).answer
      return writeMessage(method, reduced ? reduced.complete(response) : response)
    }

    const before = process.threadCpuUsage()
    const json = await calls.answer(answer, undefined, incoming)
    return reply.json(200, json, { 'server-timing': `cpu;dur=${cpuMsSince(before)}` })
  }

  if (stream) {
    const lines = createJsonLinesWriter(reply, { keepalive: limits.keepalive, reports })
    incoming.onGone(() => reply.isOver() || lines.end(callEndedError(incoming)))

    const answers = async function* (_: undefined, context: Parameters<typeof stream>[1]) {
      const message = await read(context)
      lines.start()
      for await (const response of stream(message, context)) yield writeMessage(method, response)
    }

    return calls.stream(answers, undefined, incoming, lines)
  }

  throw new HttpError(501, 'UNIMPLEMENTED', `${method.path.slice(1)} is not served over HTTP`)
}
