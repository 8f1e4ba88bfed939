import { duplexPair } from 'node:stream'
import { KeelsonError } from '@keelson/shared/errors'
import { seededRng } from '@keelson/shared/runtime'
import { describe, expect, it } from 'vitest'
import type { BlockDevice } from './block-device.ts'
import { type ReceiveOptions, receiveBlocks, sendBlocks } from './block-sync.ts'
import { createFrameStream } from './frames.ts'

const MIB = 2 ** 20
const PAGE = 4096
/** More segments than the window, and a last block that is short. */
const SIZE = 17 * MIB + PAGE

function memoryDevice(data: Buffer) {
  const device = {
    data,
    writtenBytes: 0,
    sizeBytes: async () => device.data.length,
    async read(buffer: Buffer, offset: number) {
      device.data.copy(buffer, 0, offset)
    },
    async write(buffer: Buffer, offset: number) {
      device.writtenBytes += buffer.copy(device.data, offset)
    },
    flush: async () => undefined,
    [Symbol.asyncDispose]: async () => undefined,
  }

  return device
}

async function sync(
  source: BlockDevice,
  target: BlockDevice,
  options: Partial<ReceiveOptions> = {},
) {
  const [near, far] = duplexPair()
  const frames = createFrameStream(far, 'target')
  sendBlocks(frames, source, await source.sizeBytes()).catch(frames.sendError)
  const defaults = { isMutable: true, grow: async () => undefined, discard: async () => undefined }
  await receiveBlocks(createFrameStream(near, 'source'), target, {
    ...defaults,
    ...options,
  }).finally(() => far.destroy())
}

function sparseData(seed: number): Buffer {
  const rng = seededRng(seed)
  const data = Buffer.alloc(SIZE)
  for (let run = 1; run <= 30; run++) {
    const start = Math.floor(rng.next() * SIZE)
    data.fill(run, start, Math.min(SIZE, start + Math.ceil(rng.next() ** 4 * MIB)))
  }

  return data.fill(seed, SIZE - 1)
}

describe('block sync', () => {
  it.each([1, 2, 3])(
    'makes the target equal to the source, whatever the target held before (random seed %i)',
    async (seed) => {
      const source = memoryDevice(sparseData(seed))
      const target = memoryDevice(sparseData(seed + 100))
      await sync(source, target)
      expect(target.data.equals(source.data)).toBe(true)
    },
  )

  it('writes only the pages that differ', async () => {
    const source = memoryDevice(Buffer.alloc(SIZE).fill(1, 5 * MIB, 5 * MIB + 1))
    const target = memoryDevice(Buffer.alloc(SIZE))
    await sync(source, target)
    expect(target.writtenBytes).toBe(PAGE)
    source.data.fill(2, SIZE - 1)
    await sync(source, target)
    expect(target.writtenBytes).toBe(2 * PAGE)
  })

  it('discards target segments that are all zeros on the source, and zeroes any data that survives the discard', async () => {
    const source = memoryDevice(Buffer.alloc(SIZE))
    const target = memoryDevice(Buffer.alloc(SIZE).fill(1, 0, 4 * MIB))

    const discard = async (offset: number, length: number) => {
      target.data.fill(0, offset + PAGE, offset + length)
    }

    await sync(source, target, { discard })
    expect([target.writtenBytes, target.data.equals(source.data)]).toEqual([PAGE, true])
  })

  it('grows a target that is smaller than the source', async () => {
    const source = memoryDevice(sparseData(4))
    const target = memoryDevice(Buffer.alloc(MIB))

    const grow = async (sizeBytes: number) => {
      target.data = Buffer.alloc(sizeBytes)
    }

    await sync(source, target, { grow })
    expect(target.data.equals(source.data)).toBe(true)
  })

  it('fails if the target device silently drops a write', async () => {
    const target = { ...memoryDevice(Buffer.alloc(SIZE)), write: async () => undefined }
    await expect(sync(memoryDevice(sparseData(5)), target, { isMutable: false })).rejects.toThrow(
      'verification failed',
    )
  })

  it('fails if the source changes in a range that was already copied', async () => {
    const source = memoryDevice(Buffer.alloc(SIZE))
    const onProgress = () => source.data.fill(1, 0, 1)
    await expect(sync(source, memoryDevice(Buffer.alloc(SIZE)), { onProgress })).rejects.toThrow(
      'verification failed',
    )
  })

  it('reports a read error of the source', async () => {
    const read = () => Promise.reject(new KeelsonError('DATA_LOSS', 'bad sector'))
    const source = { ...memoryDevice(Buffer.alloc(MIB)), read }
    await expect(sync(source, memoryDevice(Buffer.alloc(MIB)))).rejects.toMatchObject({
      code: 'DATA_LOSS',
      message: 'bad sector',
    })
  })
})
