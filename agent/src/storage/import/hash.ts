/** Hashes what the volume of an import holds, for a client that sends only the differences. */
import { subtle } from 'node:crypto'
import { IMPORT_CHUNK } from '@keelson/shared/node-items'
import type { ImportedChunk } from '../../reconcile/index.ts'
import type { BlockDevice } from '../transfer/index.ts'

const { pieceBytes } = IMPORT_CHUNK

/** The SHA-256 of each piece of a range. `buffer` is aligned scratch space. */
export async function hashRange(
  device: BlockDevice,
  { lengthBytes, offsetBytes }: ImportedChunk,
  buffer: Buffer,
): Promise<string[]> {
  // A write that a killed agent did not flush must not be taken for done, and then be lost.
  await device.flush()

  const hashes: string[] = []
  for (let done = 0; done < lengthBytes; done += pieceBytes) {
    const piece = buffer.subarray(0, Math.min(pieceBytes, lengthBytes - done))
    await device.read(piece, offsetBytes + done)

    const digest = await subtle.digest('SHA-256', piece as Buffer<ArrayBuffer>)
    hashes.push(Buffer.from(digest).toString('hex'))
  }

  return hashes
}
