import { createHash } from 'node:crypto'
import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { openUploads } from './index.ts'

const sha256 = createHash('sha256').update('keelson').digest('hex')
const piece = (offsetBytes: number, text: string) => ({
  sha256,
  sizeBytes: 7,
  offsetBytes,
  data: Buffer.from(text),
})

let directory: string
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-uploads-'))
})
afterEach(() => rm(directory, { recursive: true }))

it('each chunk of an upload is stored once, even across a restart, and only complete files can be read', async () => {
  const uploads = openUploads(directory, 0)
  const twice = [piece(0, 'keel'), piece(0, 'keel'), piece(6, 'n')]
  expect(await Promise.all(twice.map(uploads.write))).toEqual([4, 4, 4])
  expect(await uploads.read(sha256, 0)).toBeUndefined()

  const next = openUploads(directory, 0)
  expect([await next.write(piece(0, '')), await next.write(piece(4, 'son'))]).toEqual([4, 7])
  expect(await next.read(sha256, 2)).toEqual(piece(2, 'elson'))
  expect(await next.write(piece(0, 'other'))).toBe(7)
})

it('an upload is refused if it has a wrong checksum, too much data, or a file path in place of a checksum', async () => {
  const { read, write } = openUploads(directory, 0)
  await expect(write(piece(0, 'kielson'))).rejects.toMatchObject({ code: 'DATA_LOSS' })
  expect(await readdir(directory)).toEqual([])
  await expect(write(piece(4, 'sons'))).rejects.toThrow('the chunk ends at 8')
  await expect(write({ ...piece(0, ''), sizeBytes: 2 ** 52 })).rejects.toThrow(
    'needs another 4 PiB',
  )
  await expect(read('../store/data.mdb', 0)).rejects.toThrow('is not 64 hexadecimal digits')
})

it('the cleanup of uploads keeps files that are recent or that an image refers to', async () => {
  const uploads = openUploads(directory, 0)
  await uploads.write(piece(0, 'keelson'))
  await uploads.sweep(0, new Set())
  await uploads.sweep(Number.POSITIVE_INFINITY, new Set([sha256]))
  expect(await uploads.has(sha256)).toBe(true)
  await uploads.sweep(Number.POSITIVE_INFINITY, new Set())
  expect(await uploads.has(sha256)).toBe(false)
})
