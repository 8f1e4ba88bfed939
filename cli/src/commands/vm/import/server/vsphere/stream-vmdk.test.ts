import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { expect, it } from 'vitest'
import { decodeStreamVmdk } from './stream-vmdk.ts'

/** Its last grain is a partial one. */
const DISK = Buffer.alloc(3 * 2 ** 20 + 1536)
createHash('shake128', { outputLength: 200_000 }).update('a').digest().copy(DISK, 70_000)
DISK.fill(7, DISK.length - 3_000)

function convert(): Buffer {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'keelson-vmdk-'))
  writeFileSync(join(directory.path, 'raw'), DISK)

  const args = 'convert -f raw -O vmdk -o subformat=streamOptimized raw vmdk'
  execFileSync('qemu-img', args.split(' '), { cwd: directory.path })
  return readFileSync(join(directory.path, 'vmdk'))
}

const VMDK = convert()
const FIRST_GRAIN = Number(VMDK.readBigUInt64LE(64)) * 512

async function decode(file: Buffer, chunkBytes = 7_001): Promise<Buffer> {
  const chunks = Array.from({ length: Math.ceil(file.length / chunkBytes) }, (_, index) =>
    file.subarray(index * chunkBytes, (index + 1) * chunkBytes),
  )

  const disk = Buffer.alloc(DISK.length)
  for await (const { data, offsetBytes } of decodeStreamVmdk(Readable.from(chunks), disk.length)) {
    data.copy(disk, offsetBytes)
  }

  return disk
}

function changed(edit: (file: Buffer) => unknown): Buffer {
  const file = Buffer.from(VMDK)
  edit(file)
  return file
}

it.each([509, 65_536, 2 ** 24])(
  'decodes what qemu-img writes, in chunks of %i bytes',
  async (bytes) => {
    expect(DISK.equals(await decode(VMDK, bytes))).toBe(true)
  },
)

it.each([
  ['ends early', VMDK.subarray(0, FIRST_GRAIN + 1_024)],
  // VMware announces a footer, so its stream cannot end between two grains.
  ['ends early', changed((file) => file.writeBigInt64LE(-1n, 56)).subarray(0, FIRST_GRAIN)],
  ['corrupt grain', changed((file) => file.fill(1, FIRST_GRAIN + 900, FIRST_GRAIN + 901))],
  ['out of order', changed((file) => file.writeBigUInt64LE(1_024n, FIRST_GRAIN))],
  ['bytes, not', changed((file) => file.writeBigUInt64LE(8n, 12))],
  ['no stream-optimized', DISK],
])('refuses a stream with the words "%s"', async (problem, file) => {
  await expect(decode(file)).rejects.toThrow(problem)
})
