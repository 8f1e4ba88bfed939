/**
 * Serves gRPC to all callers on one TLS port: users with a bearer token, agents with a client
 * certificate, and joining agents with neither. There is no plaintext port. The certificate can be
 * replaced while the server runs, and a peer that vanished without a word is noticed within eight
 * seconds.
 */
import { setLogger } from '@grpc/grpc-js'
import { KeelsonError } from '../errors/index.ts'
import type { Logger } from '../logging/index.ts'
import {
  type CallHead,
  type OpenPort,
  openPort,
  type PortCallStream,
  type PortHandlers,
  type PortMethod,
  type StartedPort,
  startPortHere,
} from '../port/index.ts'
import {
  type CallRunner,
  createCallRunner,
  type ForwardingLink,
  type HandlerOptions,
  type RequestScreen,
  type SessionHandler,
  type StreamHandler,
  type UnaryHandler,
} from './calls.ts'
import type { CertificateSource } from './certificates.ts'
import { createCallForwarder, type ForwardOptions } from './forward.ts'
import { type CallArrival, dispatchCall, type ServedMethod } from './handlers.ts'
import { KEEPALIVE, type LimitOptions, MESSAGE_LIMIT_BYTES, transportLimits } from './limits.ts'
import type { DuplexMethod, Method, ServiceMethods, StreamMethod, UnaryMethod } from './methods.ts'
import { withResponseLimit } from './response-size.ts'
import type { ReportCodec } from './status.ts'
import { dispatchWebRequest, type WebListener } from './web.ts'

export interface ServerOptions
  extends HandlerOptions,
    ForwardOptions,
    LimitOptions,
    Pick<PortHandlers, 'certificateFor'> {
  /** "host:port"; port 0 takes a free one. */
  readonly listen: string
  /** The server's own certificate, chain included, and the authority of client certificates. */
  readonly certificates: CertificateSource
  /** The thread that holds the connections; this thread by default. */
  readonly port?: StartedPort | undefined
  readonly reports?: ReportCodec
  /** Applies to every method without a client stream. */
  readonly screen?: RequestScreen | undefined
  /** The addresses of all coordinators, for clients that ask for them. */
  readonly coordinators?: (() => readonly string[]) | undefined
  /** Sees each call of gRPC first: passes it on to another server, or has it taken `here`. */
  readonly divert?: ((head: CallHead, stream: PortCallStream, here: () => void) => void) | undefined
  /** Makes who answers requests that are not gRPC; without it they are refused. */
  readonly web?: (served: Served) => WebListener
}

/** What there is to call, for other protocols than gRPC. */
export interface Served extends Pick<ServerOptions, 'reports' | 'screen'> {
  /** By path: "/package.Service/Method". */
  readonly methods: ReadonlyMap<string, ServedMethod>
  readonly calls: CallRunner
  readonly limits: Required<Pick<LimitOptions, 'maxMessageBytes' | 'keepalive'>>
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
  /** All that clients said at its port longer ago than this has been heard. */
  behindMs(): number
  /** Takes a session that has come by `way` from the port of another server. */
  adopt(head: CallHead, stream: PortCallStream, way: ForwardingLink): void
}

/** Makes a server; nothing listens yet. */
export function createServer(options: ServerOptions): Server {
  const { certificateFor, certificates, divert, listen, log, reports, screen } = options
  const { keepalive = KEEPALIVE } = options
  const maxMessageBytes = options.maxMessageBytes ?? MESSAGE_LIMIT_BYTES
  const calls = createCallRunner(options)
  const taking = {
    calls,
    coordinators: options.coordinators,
    log,
    screen,
    ...(reports && { reports }),
  }

  const methods = new Map<string, ServedMethod>()
  const offered: PortMethod[] = []
  const web = options.web?.({ ...taking, limits: { keepalive, maxMessageBytes }, methods })
  const forwarder = createCallForwarder(options)

  function take(...call: CallArrival): void {
    const served = methods.get(call[0].path)!
    if (!forwarder.forward(served.method, call)) void dispatchCall(taking, served, call)
  }

  const takers: PortHandlers = {
    call: divert ? (...call) => divert(call[0], call[1], () => take(...call)) : take,
    request: web && ((head, stream) => dispatchWebRequest(web, head, stream)),
    certificateFor,
  }

  let port: OpenPort | undefined

  return {
    turn: calls.turns.next,
    behindMs: () => options.port?.pulse?.behindMs() ?? 0,
    adopt: (head, stream, way) => take(head, stream, Buffer.alloc(0), way),

    serve(service, functions) {
      for (const [name, method] of Object.entries(service)) {
        const { path, requestStream, responseStream } = method
        // The types of `functions` pair each function with its method's shape.
        methods.set(path, servedMethod(method, functions[name] as never, maxMessageBytes))
        const isServed = functions[name] !== undefined
        offered.push({ name, path, requestStream, responseStream, isServed })
      }
    },

    async listen() {
      const { authorityPem, current } = certificates
      const pair = current()
      const limits = transportLimits(options)
      const order = { listen, authorityPem, pair, idleMs: keepalive.idleMs, limits }
      const started = options.port ?? startPortHere()
      const opened = await openPort(started, { ...order, methods: offered }, takers)
      port = opened

      const show = () => opened.show(current(), certificates.authorityPem)
      certificates.onReplace(show)
      if (current() !== pair) show()
      return opened.number
    },

    async close(graceMs) {
      calls.endStreams(new KeelsonError('UNAVAILABLE', 'the server is shutting down'))
      forwarder.close()
      await port?.close(graceMs)
    },
  }
}

type Handler = UnaryHandler<unknown, unknown> &
  StreamHandler<unknown, unknown> &
  SessionHandler<unknown, unknown>

function servedMethod(
  method: Method<unknown, unknown>,
  handler: Handler | undefined,
  limitBytes: number,
): ServedMethod {
  if (handler === undefined) return { method }
  if (method.requestStream) return { method, session: handler }
  if (method.responseStream) return { method, stream: handler }
  return { method, unary: withResponseLimit<unknown, unknown>(method, handler, limitBytes) }
}

/** Sends the transport library's own complaints, which are global to the thread, to `log`. */
export function adoptTransportLog(log: Pick<Logger, 'debug'>): void {
  const write = (...parts: unknown[]) =>
    log.debug({ transport: parts.map(String).join(' ') }, 'grpc')

  setLogger({ error: write, info: write, debug: write })
}
