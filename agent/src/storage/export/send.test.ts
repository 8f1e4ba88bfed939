import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import type { ExportChunk, SnapshotSource } from '../../reconcile/index.ts'
import { sendSnapshot } from './send.ts'

const MIB = 2 ** 20
const directory = mkdtempSync(join(tmpdir(), 'keelson-export-'))
const path = join(directory, 'snapshot')
const context = { signal: new AbortController().signal, onProgress: () => undefined }
const DATA = randomBytes(3 * MIB)
writeFileSync(path, Buffer.concat([Buffer.alloc(5 * MIB), DATA, Buffer.alloc(MIB, 'metadata')]))
afterAll(() => rmSync(directory, { recursive: true }))

const snapshot: SnapshotSource = {
  read: (use) => use(path),
  scan: () => Promise.reject(new Error('this pool cannot list ranges')),
}

async function receive(start: Buffer): Promise<Buffer> {
  let file = start

  async function write({ data, offsetBytes }: ExportChunk): Promise<number> {
    if (offsetBytes === file.length) file = Buffer.concat([file, data])
    return file.length
  }

  await sendSnapshot(snapshot, 8 * MIB, write, context)
  return file
}

it('a snapshot export omits zeros and DRBD metadata, and gives the same file when resumed at any byte offset', async () => {
  const whole = await receive(Buffer.alloc(0))
  expect(whole.length).toBeLessThan(4 * MIB)
  expect(whole.subarray(-DATA.length).equals(DATA)).toBe(true)

  for (const cut of [100, 65_536, MIB + 1, whole.length]) {
    expect((await receive(whole.subarray(0, cut))).equals(whole), `from ${cut}`).toBe(true)
  }
})

it('an export fails with the retryable error UNAVAILABLE if the receiver has lost its partial file', async () => {
  await expect(sendSnapshot(snapshot, 8 * MIB, async () => 0, context)).rejects.toMatchObject({
    code: 'UNAVAILABLE',
  })
})
