/**
 * One TLS port for everybody: users come with a bearer token, agents with a client certificate, a
 * joining agent with neither. There is no plaintext port. The certificate can be replaced while the
 * server runs, and a peer that vanished without a word is noticed within eight seconds.
 */
import * as grpc from '@grpc/grpc-js'
import { KeelsonError } from '../errors/index.ts'
import type { Logger } from '../logging/index.ts'
import { type FittingAnswer, fitting } from './answers.ts'
import {
  type Calls,
  createCalls,
  type HandlerOptions,
  type SessionHandler,
  type StreamHandler,
  type UnaryHandler,
} from './calls.ts'
import type { CertificateSource } from './certificates.ts'
import { createHandlers } from './handlers.ts'
import { KEEPALIVE, type LimitOptions, MESSAGE_LIMIT_BYTES, transportLimits } from './limits.ts'
import type { DuplexMethod, Method, ServiceMethods, StreamMethod, UnaryMethod } from './methods.ts'
import { createPort, type PortOptions } from './port.ts'
import type { ReportCodec } from './status.ts'
import { createWeb, type WebListener } from './web.ts'

/** What a server needs. */
export interface ServerOptions
  extends HandlerOptions,
    LimitOptions,
    Pick<PortOptions, 'contextFor'> {
  /** "host:port"; port 0 takes a free one. */
  readonly listen: string
  /** The server's own certificate, chain included, and the authority of client certificates. */
  readonly certificates: CertificateSource
  readonly reports?: ReportCodec
  /** Makes who answers requests that are not gRPC; without it they are refused. */
  readonly web?: (served: Served) => WebListener
}

/** What there is to call, for other protocols than gRPC. */
export interface Served extends Pick<ServerOptions, 'reports'> {
  /** By path: "/package.Service/Method". */
  readonly methods: ReadonlyMap<string, ServedMethod>
  readonly calls: Calls
  readonly limits: Required<Pick<LimitOptions, 'maxMessageBytes' | 'keepalive'>>
}

/** A method with what answers it, if anything does; sessions are for gRPC alone. */
export interface ServedMethod {
  readonly method: Method<unknown, unknown>
  readonly unary?: UnaryHandler<unknown, FittingAnswer<unknown>>
  readonly stream?: StreamHandler<unknown, unknown>
}

/** The function that handles a method, by the method's shape. */
export type HandlerOf<M> =
  M extends UnaryMethod<infer Req, infer Res>
    ? UnaryHandler<Req, Res>
    : M extends StreamMethod<infer Req, infer Res>
      ? StreamHandler<Req, Res>
      : M extends DuplexMethod<infer In, infer Out>
        ? SessionHandler<In, Out>
        : never

/** Handlers of a service by method name; a method without one answers UNIMPLEMENTED. */
export type ServiceHandlers<S extends ServiceMethods> = {
  readonly [K in keyof S]?: HandlerOf<S[K]>
}

/** A server, first silent, then listening. */
export interface Server {
  /** Adds a generated service; before `listen`. */
  serve<S extends ServiceMethods>(service: S, handlers: ServiceHandlers<S>): void
  /** Opens the port and returns its number. Raises FAILED_PRECONDITION when it cannot be had. */
  listen(): Promise<number>
  /**
   * Takes no more calls, ends streams with UNAVAILABLE so that clients go elsewhere, lets requests
   * under way finish for `graceMs`, then cuts the rest off.
   */
  close(graceMs: number): Promise<void>
  /** Resolves when it is the caller's turn, for work that thousands may bring at once. */
  turn(): Promise<void>
  /** The library's server, for who has to end its connections the hard way. */
  readonly raw: grpc.Server
}

/** Makes a server; nothing listens yet. */
export function createServer(options: ServerOptions): Server {
  const { certificates, keepalive = KEEPALIVE, listen, log, reports } = options
  const maxMessageBytes = options.maxMessageBytes ?? MESSAGE_LIMIT_BYTES
  const calls = createCalls(options)
  const handlers = createHandlers(calls, reports)
  const methods = new Map<string, ServedMethod>()
  const server = new grpc.Server({ ...transportLimits(options), 'grpc.enable_channelz': 0 })
  const limits = { keepalive, maxMessageBytes }
  const listener = options.web?.({ calls, limits, methods, ...(reports && { reports }) })
  const web = listener && createWeb(listener, server)
  // The port has done the handshake already.
  const injector = server.createConnectionInjector(grpc.ServerCredentials.createInsecure())
  const port = createPort({
    ...{ certificates, keepalive, listen, contextFor: options.contextFor, turns: calls.turns },
    protocols: { h2: injector.injectConnection, ...(web && { 'http/1.1': web.accept }) },
  })

  return {
    raw: server,
    turn: calls.turns.next,

    serve(service, functions) {
      const definitions: Record<string, Method<unknown, unknown>> = {}
      const implementation: Record<string, grpc.UntypedHandleCall> = {}
      for (const [name, method] of Object.entries(service)) {
        // The types of `functions` pair each function with its method's shape.
        const served = servedMethod(method, functions[name] as never, maxMessageBytes)
        const isUnary = !method.requestStream && !method.responseStream
        methods.set(method.path, served)
        definitions[name] = isUnary ? encoded(method) : withLoggedSerializer(method, log)
        if (served.unary) implementation[name] = handlers.unary(served.unary)
        else if (served.stream) implementation[name] = handlers.stream(served.stream)
        else if (functions[name]) implementation[name] = handlers.duplex(functions[name] as never)
      }
      server.addService(definitions, implementation)
    },

    listen: port.listen,

    async close(graceMs) {
      calls.endStreams(new KeelsonError('UNAVAILABLE', 'the server is shutting down'))
      web?.close()
      const force = setTimeout(() => server.forceShutdown(), graceMs)
      server.tryShutdown(() => clearTimeout(force))
      await port.close(graceMs)
    },
  }
}

function servedMethod(
  method: Method<unknown, unknown>,
  handler: (UnaryHandler<unknown, unknown> & StreamHandler<unknown, unknown>) | undefined,
  limitBytes: number,
): ServedMethod {
  if (handler === undefined || method.requestStream) return { method }
  if (method.responseStream) return { method, stream: handler }
  return { method, unary: fitting(method, handler, limitBytes) }
}

/** A method whose handler encodes its answers itself. */
function encoded<Req>(method: Method<Req, unknown>): Method<Req, unknown> {
  return { ...method, responseSerialize: (fit) => (fit as FittingAnswer<unknown>).bytes }
}

/** The transport answers INTERNAL for a response that cannot be encoded, and tells nobody why. */
function withLoggedSerializer<Req, Res>(
  method: Method<Req, Res>,
  log: Pick<Logger, 'error'>,
): Method<Req, Res> {
  return {
    ...method,
    responseSerialize(value) {
      try {
        return method.responseSerialize(value)
      } catch (error) {
        log.error({ err: error, method: method.path }, 'response cannot be encoded')
        throw error
      }
    },
  }
}

/** Sends the transport library's own complaints, which are global to the process, to `log`. */
export function adoptTransportLog(log: Pick<Logger, 'debug'>): void {
  const write = (...parts: unknown[]) =>
    log.debug({ transport: parts.map(String).join(' ') }, 'grpc')
  grpc.setLogger({ error: write, info: write, debug: write })
}
