/**
 * Remote calls between processes. Functions in a transferred value become proxies for the
 * originals, and errors keep their KeelsonError fields.
 */
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { deserialize, serialize } from 'node:v8'
import { type Code, type ErrorOptions, KeelsonError } from '@keelson/shared/errors'

/** What crosses the wire, one message a line. */
type Message =
  | { readonly call: number; readonly target: number; readonly args: readonly unknown[] }
  | { readonly answer: number; readonly value?: unknown; readonly error?: PackedError }

type AnyFunction = (...args: unknown[]) => unknown

/**
 * Joins two processes: resolves to the `offer` of the other side, whose functions all return
 * promises here. A call is begun there in the order of the calls here.
 */
export async function join<T>(socket: Socket, offer: object = {}): Promise<T> {
  const functions: AnyFunction[] = [() => offer]
  const waiting = new Map<number, PromiseWithResolvers<unknown>>()
  let calls = 0
  const send = (message: Message) => socket.write(`${serialize(message).toString('base64')}\n`)

  const pack = (value: unknown): unknown => {
    if (typeof value === 'function') return { $function: functions.push(value as AnyFunction) - 1 }
    if (Array.isArray(value)) return value.map(pack)
    if (!isPlain(value)) return value
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, pack(item)]))
  }

  const unpack = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(unpack)
    if (!isPlain(value)) return value

    if (typeof value.$function === 'number') {
      const target = value.$function
      return (...args: unknown[]) => call(target, args)
    }

    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, unpack(item)]))
  }

  const call = (target: number, args: readonly unknown[]) => {
    const id = ++calls
    const answer = Promise.withResolvers<unknown>()
    waiting.set(id, answer)
    send({ call: id, target, args: args.map(pack) })
    return answer.promise
  }

  const serve = async (id: number, target: number, args: readonly unknown[]) => {
    try {
      const value = await functions[target]?.(...args.map(unpack))
      send({ answer: id, value: pack(value) })
    } catch (error) {
      send({ answer: id, error: packError(error) })
    }
  }

  createInterface({ input: socket }).on('line', (line) => {
    const message = deserialize(Buffer.from(line, 'base64')) as Message
    if ('call' in message) return void serve(message.call, message.target, message.args)

    const answer = waiting.get(message.answer)
    waiting.delete(message.answer)
    if (message.error === undefined) answer?.resolve(unpack(message.value))
    else answer?.reject(unpackError(message.error))
  })
  once(socket, 'close').then(() => {
    for (const answer of waiting.values()) answer.reject(new Error('the other process is gone'))
  })

  return (await call(0, [])) as T
}

function isPlain(value: unknown): value is Record<string, unknown> {
  return (
    typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype
  )
}

interface PackedError extends ErrorOptions {
  readonly text?: string
  readonly code?: Code
  readonly message: string
}

function packError(error: unknown): PackedError {
  if (!(error instanceof KeelsonError)) {
    return { message: '', text: String((error as Error)?.stack ?? error) }
  }

  const { code, message, reason, details, cause } = error
  const rest = { ...(reason && { reason }), ...(cause !== undefined && { cause: String(cause) }) }
  return { code, message, details, ...rest }
}

function unpackError(packed: PackedError): Error {
  const { text, code, message, ...options } = packed
  return code === undefined ? new Error(text) : new KeelsonError(code, message, options)
}
