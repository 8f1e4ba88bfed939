/**
 * Reads a socket into reused buffers. A stream allocates one for each 64 KiB, which forces a full
 * collection of the agent's small heap every few MiB.
 */
import { Socket } from 'node:net'
import { KeelsonError } from '@keelson/shared/errors'

/** A connection with one reader at a time. */
export interface SocketReader {
  /** Replaces the accepted socket for writes and errors. Destroying either closes both. */
  readonly socket: Socket
  /** Fills the buffer. Raises ABORTED if the connection closes first. */
  fill(buffer: Buffer): Promise<void>
}

const CHUNK_BYTES = 256 * 1024

/**
 * Takes over a connection that was accepted with `pauseOnConnect`, and returns a reader that
 * receives its data into recycled buffers, to avoid garbage collection.
 */
export function createSocketReader(accepted: Socket): SocketReader {
  const receivedChunks: Uint8Array[] = []
  const spareChunks: Uint8Array[] = []
  let wakeReader: (() => void) | undefined

  // Node.js takes `onread` only when it constructs a socket, so the handle moves to a new one.
  const options = {
    handle: Reflect.get(accepted, '_handle'),
    onread: {
      buffer: (): Uint8Array => spareChunks.pop() ?? new Uint8Array(CHUNK_BYTES),
      callback(lengthBytes: number, chunk: Uint8Array): boolean {
        receivedChunks.push(chunk.subarray(0, lengthBytes))
        wakeReader?.()

        // False pauses the socket while the reader is behind.
        return receivedChunks.length === 1
      },
    },
  }

  Reflect.set(accepted, '_handle', null)

  const socket = new Socket(options)

  accepted.once('close', () => socket.destroy())
  socket.once('close', () => {
    accepted.destroy()
    wakeReader?.()
  })

  /** Returns the next received chunk, waiting for one if necessary. Throws if the socket closes. */
  async function nextChunk(): Promise<Uint8Array> {
    while (receivedChunks.length === 0) {
      if (socket.destroyed) throw new KeelsonError('ABORTED', 'the connection to QEMU was closed')

      await new Promise<void>((resolve) => {
        wakeReader = resolve
        socket.resume()
      })
    }

    return receivedChunks.shift()!
  }

  /** Fills the whole buffer with the next bytes from the socket. */
  async function fill(buffer: Buffer): Promise<void> {
    for (let filledBytes = 0; filledBytes < buffer.length; ) {
      const chunk = await nextChunk()
      const used = chunk.subarray(0, buffer.length - filledBytes)
      buffer.set(used, filledBytes)
      filledBytes += used.length

      // Put the unread rest of the chunk back, or recycle a chunk that has been read completely.
      if (used.length < chunk.length) receivedChunks.unshift(chunk.subarray(used.length))
      else spareChunks.push(new Uint8Array(chunk.buffer))
    }
  }

  return { socket, fill }
}
