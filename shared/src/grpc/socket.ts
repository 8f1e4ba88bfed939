/**
 * A gRPC server on a Unix socket, for local protocols such as CSI. The socket's owner-only
 * permissions are the only access control.
 */
import { chmod, lstat, mkdir, unlink } from 'node:fs/promises'
import { dirname } from 'node:path'
import * as grpc from '@grpc/grpc-js'
import { KeelsonError } from '../errors/index.ts'
import {
  type CallRunner,
  createCallRunner,
  type HandlerOptions,
  type UnaryHandler,
} from './calls.ts'
import type { ServiceMethods } from './methods.ts'
import type { ServiceHandlers } from './server.ts'
import { toServiceError } from './status.ts'

/** What such a server needs. */
export interface SocketServerOptions extends Pick<HandlerOptions, 'log' | 'rng'> {
  /** Path of the socket. */
  readonly path: string
}

/** A server on a socket, first silent, then listening. */
export interface SocketServer {
  /** Adds a generated service without streams; before `listen`. */
  serve<S extends ServiceMethods>(service: S, handlers: ServiceHandlers<S>): void
  /** Replaces any previous server on the socket. Raises FAILED_PRECONDITION if it cannot. */
  listen(): Promise<void>
  /** Takes no more calls, and cuts off those that are not answered after `graceMs`. */
  close(graceMs: number): Promise<void>
}

const CREDENTIALS_REFUSED = new KeelsonError(
  'UNAUTHENTICATED',
  'this local socket does not accept tokens or certificates',
)

/** Makes a server; nothing listens yet. */
export function createSocketServer({ log, path, rng }: SocketServerOptions): SocketServer {
  const refuse = (): never => {
    throw CREDENTIALS_REFUSED
  }

  const calls = createCallRunner({ authenticator: { user: refuse, node: refuse }, log, rng })
  const server = new grpc.Server()
  return {
    serve(service, functions) {
      const implementation = Object.entries(functions).map(([name, handler]) => [
        name,
        answering(calls, handler as UnaryHandler<unknown, unknown>),
      ])

      server.addService(service, Object.fromEntries(implementation))
    },

    async listen() {
      try {
        await mkdir(dirname(path), { recursive: true, mode: 0o750 })
        await removeSocket(path)
        await new Promise<void>((resolve, reject) =>
          server.bindAsync(`unix:${path}`, grpc.ServerCredentials.createInsecure(), (error) =>
            error ? reject(error) : resolve(),
          ),
        )
        await chmod(path, 0o600)
      } catch (cause) {
        throw new KeelsonError('FAILED_PRECONDITION', `cannot listen on ${path}`, { cause })
      }
    },

    async close(graceMs) {
      const force = setTimeout(() => server.forceShutdown(), graceMs)
      await new Promise<void>((resolve) => server.tryShutdown(() => resolve()))
      clearTimeout(force)
    },
  }
}

/** A handler as grpc-js calls it. */
function answering<Req, Res>(
  calls: CallRunner,
  handler: UnaryHandler<Req, Res>,
): grpc.handleUnaryCall<Req, Res> {
  return async (call, respond) => {
    try {
      const answer = await calls.answer(handler, call.request, {
        method: call.getPath(),
        peer: call.getPeer(),
        deadlineMs: Number(call.getDeadline()),
        certificate: undefined,
        header: (name) => call.metadata.get(name)[0]?.toString(),
        tell: (name, value) => call.sendMetadata(grpc.Metadata.fromHttp2Headers({ [name]: value })),
        onGone: (listener) => void call.on('cancelled', listener),
      })

      respond(null, answer)
    } catch (error) {
      respond(toServiceError(KeelsonError.from(error)))
    }
  }
}

/** Removes a stale socket left by a killed process; any other file there is not ours to remove. */
async function removeSocket(path: string): Promise<void> {
  const found = await lstat(path).catch(() => undefined)
  if (found?.isSocket()) await unlink(path)
}
