/** Reads exact numbers of bytes from a socket. */
import type { Socket } from 'node:net'
import { KeelsonError } from '@keelson/shared/errors'

/**
 * Returns a function that fills a buffer with the socket's next bytes, for one caller at a time. It
 * raises ABORTED if the connection closes first.
 */
export function createSocketReader(socket: Socket): (buffer: Buffer) => Promise<void> {
  const chunks: AsyncIterator<Buffer> = socket[Symbol.asyncIterator]()
  let unread: Buffer = Buffer.alloc(0)

  async function nextChunk(): Promise<Buffer> {
    // The socket emits the cause of a failure to its own listeners.
    const next = await chunks.next().catch(() => undefined)
    if (next && !next.done) return next.value
    throw new KeelsonError('ABORTED', 'the connection to QEMU was closed')
  }

  return async (buffer) => {
    for (let filledBytes = 0; filledBytes < buffer.length;) {
      if (unread.length === 0) unread = await nextChunk()

      const copiedBytes = unread.copy(buffer, filledBytes)
      filledBytes += copiedBytes
      unread = unread.subarray(copiedBytes)
    }
  }
}
