/**
 * Tracks active calls on the network thread, and relays their messages to and from the main thread.
 */
import type { OutgoingHttpHeaders } from 'node:http'
import type { Readable } from 'node:stream'
import { FLOW_WINDOW_STEP, type SendFrame } from './frame-batching.ts'
import {
  type Failure,
  type FrameFromPort,
  packBytes,
  type ServerFrame,
  unpackBytes,
} from './frames.ts'

/** The way to a client, by whichever protocol. */
export interface Client {
  head(status: number, headers: OutgoingHttpHeaders): void
  /** Sends a message, and calls `sent` when it has left. */
  write(bytes: Buffer, sent: () => void): void
  /** Sends the only message, and ends. */
  answer(bytes: Buffer): void
  end(failure: Failure | undefined): void
  cut(): void
  /** What it sends after its head, if it may. */
  readonly source?: Readable
  /** Sessions say little things all the time, which may wait for each other. */
  readonly isSession?: boolean
}

/** Numbers calls. */
export interface Relay {
  /** Announces a call to the server; returns the function to call when its client has left. */
  begin(client: Client, opening: (id: number) => FrameFromPort): () => void
  hear(note: ServerFrame): void
}

interface Call {
  readonly client: Client
  /** Messages that have left. */
  sentCount: number
  /** How many more messages the server can accept. */
  room: number
  /** Whether its next message may answer ours, for which something could be waiting. */
  mayAnswer?: boolean
  /** The source's listener, set when the server first grants credit. */
  read?: (bytes: Buffer) => void
}

/** No call is under way yet. */
export function createRelay(send: SendFrame<FrameFromPort>): Relay {
  const calls = new Map<number, Call>()
  let begun = 0

  function forget(id: number, { client, read }: Call): Client {
    calls.delete(id)
    if (read) client.source?.off('data', read)
    return client
  }

  function giveRoom(id: number, call: Call, source: Readable, messages: number): void {
    call.room += messages
    if (call.read) return void source.resume()

    call.read = (bytes) => {
      send(['data', id, packBytes(bytes)], call.client.isSession && !call.mayAnswer)
      call.mayAnswer = false
      if (--call.room <= 0) source.pause()
    }

    source.on('data', call.read).on('end', () => send(['end', id]))
  }

  return {
    begin(client, opening) {
      const id = ++begun
      calls.set(id, { client, sentCount: 0, room: 0 })
      send(opening(id))

      return () => {
        if (calls.delete(id)) send(['gone', id])
      }
    },
    hear(note) {
      const id = note[1]
      const call = calls.get(id)
      if (!call) return

      const { client } = call

      switch (note[0]) {
        case 'head':
          return client.head(note[2], note[3])
        case 'data':
          call.mayAnswer = true
          return client.write(unpackBytes(note[2]), () => {
            if (++call.sentCount % FLOW_WINDOW_STEP === 0) send(['room', id, FLOW_WINDOW_STEP])
          })
        case 'room':
          return client.source && giveRoom(id, call, client.source, note[2])
        case 'answer':
          return forget(id, call).answer(unpackBytes(note[2]))
        case 'end':
          return forget(id, call).end(note[2])
        case 'cut':
          return forget(id, call).cut()
      }
    },
  }
}
