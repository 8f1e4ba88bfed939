/** Writes one chunk of an import, and reads it back. */
import { KeelsonError } from '@keelson/shared/errors'
import { IMPORT_CHUNK } from '@keelson/shared/node-items'
import type { ImportedChunk } from '../../reconcile/index.ts'
import type { BlockDevice } from '../transfer/index.ts'

const ZEROS = Buffer.alloc(IMPORT_CHUNK.maxDataBytes)

type Extent = ImportedChunk['extents'][number]

/**
 * Resolves once the range is durable and reads as the chunk. `buffer` is aligned, and holds the
 * most data that a chunk can have.
 */
export async function writeChunk(
  device: BlockDevice,
  chunk: ImportedChunk,
  buffer: Buffer,
): Promise<void> {
  async function readsAs({ data, offsetBytes }: Extent): Promise<boolean> {
    const found = buffer.subarray(0, data.length)
    await device.read(found, offsetBytes)
    return found.equals(data)
  }

  const extents = [...chunk.extents]

  // A hole has data if the source has changed since an earlier attempt. Others stay unallocated.
  for (const hole of holesOf(chunk)) {
    if (!(await readsAs(hole))) extents.push(hole)
  }

  for (const { data, offsetBytes } of extents) {
    buffer.set(data)
    await device.write(buffer.subarray(0, data.length), offsetBytes)
  }

  await device.flush()

  for (const extent of extents) {
    if (!(await readsAs(extent))) {
      throw new KeelsonError(
        'DATA_LOSS',
        `the data at offset ${extent.offsetBytes} does not read back as it was written`,
      )
    }
  }
}

function* holesOf(chunk: ImportedChunk): Generator<Extent> {
  const end: Extent = { offsetBytes: chunk.offsetBytes + chunk.lengthBytes, data: Buffer.alloc(0) }
  let position = chunk.offsetBytes
  for (const { data, offsetBytes } of [...chunk.extents, end]) {
    for (; position < offsetBytes; position += ZEROS.length) {
      yield { offsetBytes: position, data: ZEROS.subarray(0, offsetBytes - position) }
    }

    position = offsetBytes + data.length
  }
}
