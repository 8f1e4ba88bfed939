import { createHash } from 'node:crypto'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createLocalRunner } from '@keelson/shared/exec'
import { seededRng } from '@keelson/shared/runtime'
import { afterEach, beforeEach, expect, it } from 'vitest'
import {
  type ClusterMap,
  clusterSizeFor,
  createClusterMap,
  readQcow2,
  writeQcow2,
} from './index.ts'

const MiB = 2 ** 20

let directory: string
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-qcow2-'))
})
afterEach(() => rm(directory, { recursive: true }))

async function qemuImg(...args: string[]): Promise<string> {
  return (await createLocalRunner().run({ file: 'qemu-img', args, timeoutMs: 300_000 })).stdout
}

async function encode(map: ClusterMap, disk: Buffer, backingFile?: string): Promise<Buffer> {
  const read = async (buffer: Buffer, offset: number): Promise<void> =>
    void disk.copy(buffer, 0, offset % disk.length)

  const { chunks, lengthBytes } = writeQcow2(map, { read }, backingFile)
  const copies: Buffer[] = []
  for await (const chunk of chunks) copies.push(Buffer.from(chunk))
  const image = Buffer.concat(copies)
  expect(image.length).toBe(lengthBytes)
  return image
}

async function* inPieces(image: Buffer): AsyncGenerator<Buffer> {
  for (let offset = 0; offset < image.length; offset += 50_001) {
    yield image.subarray(offset, offset + 50_001)
  }
}

it.each([1, 2])(
  'qemu-img and the qcow2 reader both recover the disk from a backing chain with mixed cluster sizes (seed %i)',
  async (seed) => {
    const rng = seededRng(seed)
    const below = (limit: number): number => Math.floor((rng.next() * limit) / 512) * 512
    const disk = Buffer.alloc(16 * MiB)
    const decoded = Buffer.alloc(disk.length)
    for (const [index, clusterBytes] of [4096, 65_536, 2 * MiB, 4096].entries()) {
      const sizeBytes = (10 + index) * MiB + 4096
      const map = createClusterMap(sizeBytes, clusterBytes)
      // Enough clusters for several refcount blocks.
      if (index === 0) map.mark('Data', 0, sizeBytes)

      for (let count = 0; count < 12; count++) {
        const start = count === 0 ? sizeBytes - 512 : below(sizeBytes)
        const outputLength = Math.min(512 + below(MiB), sizeBytes - start)
        const kind = count % 3 === 2 ? 'Zero' : 'Data'
        if (kind === 'Zero') disk.fill(0, start, start + outputLength)
        else createHash('shake128', { outputLength }).update(rng.hex(4)).digest().copy(disk, start)

        map.mark(kind, start, outputLength)
      }

      const image = await encode(map, disk, index === 0 ? undefined : `${index - 1}.qcow2`)
      const path = join(directory, `${index}.qcow2`)
      await writeFile(path, image)
      expect(await qemuImg('check', path)).toContain('No errors')
      await qemuImg('convert', '-O', 'raw', path, join(directory, 'raw'))
      expect((await readFile(join(directory, 'raw'))).equals(disk.subarray(0, sizeBytes))).toBe(
        true,
      )

      const { zero } = await readQcow2(inPieces(image), sizeBytes, async (extents) => {
        for (const { data, offsetBytes } of extents) data.copy(decoded, offsetBytes)
      })

      for (const [start, end] of zero.runs()) {
        decoded.fill(0, start * clusterBytes, end * clusterBytes)
      }

      expect(decoded.equals(disk)).toBe(true)
    }
  },
)

it('encodes data in the last cluster of a 64 TiB disk so that qemu-img finds it at the correct offset', async () => {
  const sizeBytes = 64 * 2 ** 40
  const map = createClusterMap(sizeBytes, clusterSizeFor(sizeBytes, 4096))
  map.mark('Data', sizeBytes - 1, 1)

  const path = join(directory, 'large.qcow2')
  await writeFile(path, await encode(map, Buffer.alloc(2 * MiB, 1)))

  const ranges = JSON.parse(await qemuImg('map', '--output=json', path))
  expect(ranges.at(-1)).toMatchObject({ start: sizeBytes - 2 * MiB, data: true })
})

it('encodes a disk without data as a qcow2 image that passes qemu-img check', async () => {
  const path = join(directory, 'empty.qcow2')
  await writeFile(path, await encode(createClusterMap(4096), Buffer.alloc(0)))
  expect(await qemuImg('check', path)).toContain('No errors')
})

it.each<[string, (image: Buffer) => Buffer]>([
  ['is truncated', (image) => image.subarray(0, -1)],
  ['has trailing data', (image) => Buffer.concat([image, Buffer.alloc(1)])],
  ['has no qcow2 header', (image) => image.fill(0, 0, 1)],
  ['is larger than the disk', (image) => image.fill(1, 24, 25)],
])('the qcow2 reader rejects an image that %s', async (problem, damage) => {
  const map = createClusterMap(MiB)
  map.mark('Data', 0, 1)
  const image = damage(await encode(map, Buffer.alloc(MiB, 1)))
  await expect(readQcow2(inPieces(image), MiB, async () => undefined)).rejects.toThrow(problem)
})
