/** One JSON-RPC connection to an OVSDB server: requests, responses and notifications. */
import { createConnection, type Socket } from 'node:net'
import { KeelsonError } from '@keelson/shared/errors'
import type { Clock } from '@keelson/shared/runtime'
import { createMessageSplitter } from './messages.ts'

/** A connection that stands. */
export interface Connection {
  /** Raises UNAVAILABLE when the connection ends first, INTERNAL for a request that is refused. */
  call(method: string, params: readonly unknown[]): Promise<unknown>
  close(): void
}

export interface ConnectionOptions {
  /** Path of the server's socket. */
  readonly path: string
  readonly clock: Clock
  /** Called for each notification from the server. */
  readonly onNotice: (method: string, params: readonly unknown[]) => void
  /** The connection has ended; called once, not before it stood. */
  readonly onEnd: () => void
}

/** A server that has not answered by then hangs. */
const PATIENCE_MS = 10_000

interface Message {
  readonly id?: unknown
  readonly method?: string
  readonly params?: readonly unknown[]
  readonly result?: unknown
  readonly error?: unknown
}

interface Question {
  readonly resolve: (result: unknown) => void
  readonly reject: (error: KeelsonError) => void
}

/** Connects. Throws UNAVAILABLE if no server responds at `path`. */
export async function connect(options: ConnectionOptions): Promise<Connection> {
  const { clock, onEnd, onNotice, path } = options
  const socket = await openSocket(path)
  const questions = new Map<unknown, Question>()
  const split = createMessageSplitter()
  let lastId = 0

  function receive({ id, method, params = [], error, result }: Message): void {
    if (method === 'echo') send({ id, result: params, error: null })
    else if (method !== undefined) onNotice(method, params)
    else if (error == null) questions.get(id)?.resolve(result)
    else questions.get(id)?.reject(new KeelsonError('INTERNAL', `refused: ${textOf(error)}`))
  }

  function send(message: object): void {
    socket.write(JSON.stringify(message))
  }

  socket.setEncoding('utf8')
  socket.on('data', (chunk: string) => {
    try {
      for (const message of split(chunk)) receive(message as Message)
    } catch (cause) {
      socket.destroy(new Error('it does not speak the protocol', { cause }))
    }
  })

  let failure: Error | undefined
  socket.on('error', (error) => {
    failure = error
  })
  socket.on('close', () => {
    const error = new KeelsonError('UNAVAILABLE', `lost ${path}`, { cause: failure })
    for (const { reject } of questions.values()) reject(error)
    onEnd()
  })

  return {
    async call(method, params) {
      const id = ++lastId
      const { promise, reject, resolve } = Promise.withResolvers<unknown>()
      if (socket.destroyed) throw new KeelsonError('UNAVAILABLE', `lost ${path}`)

      questions.set(id, { resolve, reject })

      const timer = clock.after(PATIENCE_MS, () =>
        socket.destroy(new Error(`no answer for ${PATIENCE_MS / 1_000} s`)),
      )

      send({ id, method, params })
      return promise.finally(() => {
        timer.cancel()
        questions.delete(id)
      })
    },
    close: () => void socket.destroy(),
  }
}

async function openSocket(path: string): Promise<Socket> {
  const socket = createConnection(path)
  const { promise, reject, resolve } = Promise.withResolvers<void>()
  socket.once('connect', resolve)
  socket.once('error', reject)

  try {
    await promise
  } catch (cause) {
    throw new KeelsonError('UNAVAILABLE', `no database server answers at ${path}`, { cause })
  }

  socket.off('error', reject)
  return socket
}

function textOf(error: unknown): string {
  return typeof error === 'string' ? error : JSON.stringify(error)
}
