/** The sparse writer on a device in memory that records which blocks were written. */
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import type { BlockDevice } from '../transfer/index.ts'
import { createSparseWriter } from './sparse-writer.ts'

const BLOCK = 64 * 1024
const MIB = 2 ** 20
const sizeBytes = 3 * MIB + 4096

interface ThinDevice extends Pick<BlockDevice, 'read' | 'write'> {
  readonly content: Buffer
  readonly blocks: Set<number>
}

function addBlocks(blocks: Set<number>, start: number, end: number): void {
  for (let offset = start; offset < end; offset += 4096) blocks.add(Math.floor(offset / BLOCK))
}

function createDevice(): ThinDevice {
  const content = Buffer.alloc(sizeBytes)
  const blocks = new Set<number>()
  return {
    content,
    blocks,
    async read(buffer, offset) {
      content.copy(buffer, 0, offset)
    },
    async write(buffer, offset) {
      buffer.copy(content, offset)
      addBlocks(blocks, offset, offset + buffer.length)
    },
  }
}

const position = fc.nat(sizeBytes / 4096).map((page) => page * 4096)
const request = fc.record({
  ends: fc.tuple(position, position),
  value: fc.constantFrom(0, 1, 2, 'zero', 'retry'),
})

it('after any sequence of writes, the device holds the latest data, and blocks that only received zeros stay unallocated', async () =>
  await fc.assert(
    fc.asyncProperty(fc.array(request), async (requests) => {
      const device = createDevice()
      const expected = Buffer.alloc(sizeBytes)
      const dataBlocks = new Set<number>()
      let writer = createSparseWriter(device, { isBlank: true, sizeBytes })

      for (const { ends, value } of requests) {
        const [start, end] = [Math.min(...ends), Math.max(...ends)]
        if (value === 'retry') {
          writer = createSparseWriter(device, { isBlank: false, sizeBytes })
        } else if (value === 'zero') {
          await writer.zero(start, end - start)
          expected.fill(0, start, end)
        } else {
          await writer.write(Buffer.alloc(end - start, value), start)
          expected.fill(value, start, end)
          if (value !== 0) addBlocks(dataBlocks, start, end)
        }
      }

      expect(device.content.equals(expected)).toBe(true)
      expect(device.blocks).toEqual(dataBlocks)
    }),
  ))

it('the sparse writer fails once new blocks exceed its allocation limit; rewritten blocks and zeros do not count', async () => {
  const device = createDevice()
  const writer = createSparseWriter(device, { isBlank: true, sizeBytes, limitBytes: MIB })

  await writer.write(Buffer.alloc(MIB, 1), 0)
  await writer.write(Buffer.alloc(MIB, 2), 0)
  await writer.write(Buffer.alloc(MIB), MIB)

  await expect(writer.write(Buffer.alloc(4096, 1), MIB)).rejects.toThrow('more than the 1 MiB')
  expect(device.blocks.size * BLOCK).toBe(MIB)
})
