/** Pipes two streams into each other, fast enough for live migration. */
import type { Duplex } from 'node:stream'

/** Sees each chunk before it is forwarded. Throwing ends both streams. */
export type ChunkInspector = (chunk: Buffer) => void

/** So much is read ahead of a side that is slower. */
const AHEAD_BYTES = 2 ** 20

/** Has two streams be one; either ends with the other. `look` sees what comes from `far`. */
export function joinStreams(far: Duplex, near: Duplex, look?: ChunkInspector): void {
  pump(far, near, look)
  pump(near, far)
}

/** TLS hands over 16 KiB at a time: what has come in one turn goes on in one write. */
function pump(from: Duplex, to: Duplex, look?: ChunkInspector): void {
  from.on('error', () => undefined).once('close', () => to.destroy())
  from.once('end', () => to.end())
  to.on('drain', () => from.resume())
  from.on('data', (chunk: Buffer) => {
    try {
      look?.(chunk)
    } catch (error) {
      from.destroy()
      return void to.destroy(error as Error)
    }

    if (to.writableCorked === 0) {
      to.cork()
      setImmediate(() => to.uncork())
    }

    if (!to.write(chunk) && to.writableLength > AHEAD_BYTES) from.pause()
  })
}
