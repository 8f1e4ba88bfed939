/** Runs the real tools on blank, formatted and partly formatted devices. */
import { mkdtemp, open, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createLocalRunner } from '@keelson/shared/exec'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { ensureFilesystem } from './filesystem.ts'

const runner = createLocalRunner()
/** Offset of the `inprogress` flag in the XFS superblock. */
const IN_PROGRESS_OFFSET = 126
const UUID = { offset: 32, length: 16 }

let directory: string
let device: string
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-filesystem-'))
  device = join(directory, 'device')
  await writeFile(device, '')
  await truncate(device, 300 * 1024 * 1024)
})
afterEach(() => rm(directory, { recursive: true }))

async function readAt(offset: number, length: number): Promise<string> {
  await using file = await open(device)
  return (await file.read(Buffer.alloc(length), 0, length, offset)).buffer.toString('hex')
}

async function writeAt(offset: number, byte: number): Promise<void> {
  await using file = await open(device, 'r+')
  await file.write(Buffer.of(byte), 0, 1, offset)
}

describe('a file system', () => {
  it('is not recreated if it already exists', async () => {
    await ensureFilesystem(runner, device, 'xfs')
    const made = await readAt(UUID.offset, UUID.length)
    await ensureFilesystem(runner, device, 'xfs')
    expect(await readAt(UUID.offset, UUID.length)).toBe(made)
  })
  it.each(['ext4', 'xfs'] as const)(
    'of type %s is created so that it also works on a disk with 4096-byte sectors',
    async (filesystem) => {
      await ensureFilesystem(runner, device, filesystem)
      const args = ['--probe', '--output', 'export', device]
      const { stdout } = await runner.run({ file: 'blkid', args, timeoutMs: 30_000 })
      expect(stdout).toMatch(/^BLOCK_SIZE=4096$/m)
    },
  )
  it('is recreated if mkfs was interrupted', async () => {
    await ensureFilesystem(runner, device, 'xfs')
    await writeAt(IN_PROGRESS_OFFSET, 1)
    await ensureFilesystem(runner, device, 'xfs')
    expect(await readAt(IN_PROGRESS_OFFSET, 1)).toBe('00')
  })
  it('is not created on a device that already has a file system of another type', async () => {
    await ensureFilesystem(runner, device, 'xfs')
    await writeAt(IN_PROGRESS_OFFSET, 1)
    const refused = ensureFilesystem(runner, device, 'ext4')
    await expect(refused).rejects.toThrow(/cannot create ext4 on \S+: it already contains xfs$/)
  })
})
