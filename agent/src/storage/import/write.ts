/** Writes one chunk of an import, and reads it back. */
import { KeelsonError } from '@keelson/shared/errors'
import { IMPORT_CHUNK } from '@keelson/shared/node-items'
import type { ImportedChunk } from '../../reconcile/index.ts'
import type { BlockDevice } from '../transfer/index.ts'

const ZEROS = Buffer.alloc(IMPORT_CHUNK.maxDataBytes)

type Extent = ImportedChunk['extents'][number]

/**
 * Writes a chunk of an imported disk, flushes it, and verifies it by reading it back. The gaps
 * (holes) between the chunk's extents must read as zeros. `buffer` is scratch space, which must be
 * aligned for direct I/O and large enough for any chunk's data.
 */
export async function writeChunk(
  device: BlockDevice,
  chunk: ImportedChunk,
  buffer: Buffer,
): Promise<void> {
  async function matchesDevice({ data, offsetBytes }: Extent): Promise<boolean> {
    const actual = buffer.subarray(0, data.length)
    await device.read(actual, offsetBytes)
    return actual.equals(data)
  }

  const extents = [...chunk.extents]

  // A hole can have data from an earlier attempt, if the source has changed since. Only such holes
  // are zeroed, so that the others stay unallocated.
  for (const hole of holesOf(chunk)) {
    if (!(await matchesDevice(hole))) extents.push(hole)
  }

  for (const { data, offsetBytes } of extents) {
    buffer.set(data)
    await device.write(buffer.subarray(0, data.length), offsetBytes)
  }

  await device.flush()

  for (const extent of extents) {
    if (!(await matchesDevice(extent))) {
      throw new KeelsonError(
        'DATA_LOSS',
        `the data at offset ${extent.offsetBytes} does not read back as it was written`,
      )
    }
  }
}

/**
 * Yields the gaps before, between and after a chunk's data extents, as extents of zeros. Long gaps
 * are split into pieces no larger than `ZEROS`.
 */
function* holesOf(chunk: ImportedChunk): Generator<Extent> {
  // An empty extent at the end of the chunk makes the loop yield the final gap too.
  const end: Extent = { offsetBytes: chunk.offsetBytes + chunk.lengthBytes, data: Buffer.alloc(0) }
  let position = chunk.offsetBytes
  for (const { data, offsetBytes } of [...chunk.extents, end]) {
    for (; position < offsetBytes; position += ZEROS.length) {
      yield { offsetBytes: position, data: ZEROS.subarray(0, offsetBytes - position) }
    }

    position = offsetBytes + data.length
  }
}
