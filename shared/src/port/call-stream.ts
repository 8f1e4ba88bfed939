/**
 * The main thread's end of one call: a flow-controlled, bidirectional stream of encoded messages.
 */
import { EventEmitter } from 'node:events'
import type { OutgoingHttpHeaders } from 'node:http'
import { FLOW_WINDOW, FLOW_WINDOW_STEP } from './frame-batching.ts'
import {
  type ClientFrame,
  type Failure,
  type PackedBytes,
  packBytes,
  type ServerFrame,
  unpackBytes,
} from './frames.ts'

/** Emits "drain" when more can be sent, and "gone" when the client leaves early. */
export interface PortCallStream extends EventEmitter {
  /** The port's number for the call. */
  readonly id: number
  readonly writableNeedDrain: boolean
  /** Sends headers ahead of the answer. */
  head(status: number, headers: OutgoingHttpHeaders): void
  /** Sends a message; false when the buffer is full. */
  write(bytes: Buffer): boolean
  /** Sends the only message, and ends. */
  answer(bytes: Buffer): void
  /** No more will come. What is said afterwards is not sent. */
  end(failure?: Failure): void
  /** Ends so that the client sees that something is missing. */
  cut(): void
  /**
   * What the client sends; the port reads none of it before this is asked for. Raises when the
   * call is over before all was taken.
   */
  incoming(): AsyncGenerator<Buffer, void, undefined>
  /** The same without a promise that waits for the next; raises only what `take` raises. */
  each(take: (bytes: Buffer) => Promise<void>): Promise<void>
  /**
   * Raw alternative to the methods above: `listener` receives the client's frames, and the returned
   * function sends the server's. The caller handles flow control. Undefined if the client has left.
   */
  pass(listener: (note: ClientFrame) => void): ((note: ServerFrame) => void) | undefined
}

/** The receivers of active calls, by call number. */
export type PortCallStreams = Map<number, (note: ClientFrame) => void>

/** Opens a stream, which stays registered until it ends. */
export function openPortCallStream(
  id: number,
  streams: PortCallStreams,
  send: (note: ServerFrame) => void,
): PortCallStream {
  const waiting: PackedBytes[] = []
  let room = FLOW_WINDOW.out
  let taken = 0
  let [isOver, hasEnded] = [false, false]
  let wake: (() => void) | undefined

  function say(note: ServerFrame): void {
    if (!isOver) send(note)
  }

  function finish(last?: ServerFrame): void {
    if (last) say(last)

    isOver = true
    streams.delete(id)
    wake?.()
  }

  function hear(note: ClientFrame): void {
    switch (note[0]) {
      case 'data':
        waiting.push(note[2])
        return wake?.()
      case 'end':
        hasEnded = true
        return wake?.()
      case 'room':
        room += note[2]
        if (!stream.writableNeedDrain || room <= 0) return

        stream.writableNeedDrain = false
        return void stream.emit('drain')
      case 'gone':
        finish()
        return void stream.emit('gone')
    }
  }

  /** The next message; null when none will come, undefined when none has come yet. */
  function next(): Buffer | null | undefined {
    if (isOver) return null

    const bytes = waiting.shift()
    if (bytes === undefined) return hasEnded ? null : undefined
    if (++taken % FLOW_WINDOW_STEP === 0) say(['room', id, FLOW_WINDOW_STEP])
    return unpackBytes(bytes)
  }

  async function* incoming(): AsyncGenerator<Buffer, void, undefined> {
    say(['room', id, FLOW_WINDOW.in])

    for (let bytes = next(); bytes !== null; bytes = next()) {
      if (bytes) yield bytes
      else await new Promise<void>((resolve) => (wake = resolve))
    }

    if (!hasEnded || waiting.length > 0) {
      throw new Error('the call was over before its end was read')
    }
  }

  function each(take: (bytes: Buffer) => Promise<void>): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()

    async function takeAll(): Promise<void> {
      wake = undefined
      let bytes = next()
      for (; bytes; bytes = next()) await take(bytes)
      if (bytes === null) resolve()
      else wake = goOn
    }

    const goOn = (): void => void takeAll().catch(reject)
    say(['room', id, FLOW_WINDOW.in])
    goOn()
    return promise
  }

  const stream = Object.assign(new EventEmitter(), {
    id,
    writableNeedDrain: false,
    head: (status: number, headers: OutgoingHttpHeaders) => say(['head', id, status, headers]),
    write(bytes: Buffer): boolean {
      say(['data', id, packBytes(bytes)])
      stream.writableNeedDrain = --room <= 0
      return room > 0
    },
    answer: (bytes: Buffer) => finish(['answer', id, packBytes(bytes)]),
    end: (failure?: Failure) => finish(['end', id, failure]),
    cut: () => finish(['cut', id]),
    incoming,
    each,
    pass: (listener: (note: ClientFrame) => void) => passOn(id, streams, send, listener),
  })

  streams.set(id, hear)
  return stream
}

const LAST_NOTES: ReadonlySet<ServerFrame[0]> = new Set(['answer', 'end', 'cut'])

function passOn(
  id: number,
  streams: PortCallStreams,
  send: (note: ServerFrame) => void,
  listener: (note: ClientFrame) => void,
): ReturnType<PortCallStream['pass']> {
  if (!streams.has(id)) return undefined

  streams.set(id, (note) => {
    if (note[0] === 'gone') streams.delete(id)

    listener(note)
  })

  return (note) => {
    if (LAST_NOTES.has(note[0])) streams.delete(id)

    send(note)
  }
}
