import { expect, it } from 'vitest'
import type { ImportedChunk } from '../../reconcile/index.ts'
import type { BlockDevice } from '../transfer/index.ts'
import { writeChunk } from './write.ts'

const MIB = 2 ** 20
const CHUNK: ImportedChunk = {
  id: '',
  volumeUid: '',
  offsetBytes: MIB,
  lengthBytes: 6 * MIB,
  extents: [{ offsetBytes: 4 * MIB, data: Buffer.alloc(MIB, 1) }],
}

/** Writes reach `disk` only with a flush. */
function deviceOn(disk: Buffer, writes: Map<number, Buffer> = new Map()): BlockDevice {
  return {
    sizeBytes: async () => disk.length,
    read: async (buffer, offset) => void disk.copy(buffer, 0, offset),
    write: async (buffer, offset) => void writes.set(offset, Buffer.from(buffer)),
    async flush() {
      for (const [offset, data] of writes) data.copy(disk, offset)
    },
    [Symbol.asyncDispose]: async () => undefined,
  }
}

it('writing an imported chunk zeroes old data in the gaps between its extents, and changes nothing outside the chunk', async () => {
  const disk = Buffer.alloc(8 * MIB, 9)
  await writeChunk(deviceOn(disk), CHUNK, Buffer.alloc(2 * MIB))
  const expected = [9, 0, 0, 0, 1, 0, 0, 9].map((byte) => Buffer.alloc(MIB, byte))
  expect(disk.equals(Buffer.concat(expected))).toBe(true)
})

it('writing an imported chunk skips gaps that already read as zeros, so they stay unallocated', async () => {
  const writes = new Map<number, Buffer>()
  await writeChunk(deviceOn(Buffer.alloc(8 * MIB), writes), CHUNK, Buffer.alloc(2 * MIB))
  expect([...writes.keys()]).toEqual([4 * MIB])
})

it('writing an imported chunk fails its read-back check if the device silently drops the write', async () => {
  const device = { ...deviceOn(Buffer.alloc(8 * MIB)), write: async () => undefined }
  await expect(writeChunk(device, CHUNK, Buffer.alloc(2 * MIB))).rejects.toThrow('not read back')
})
