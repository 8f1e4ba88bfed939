import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { systemClock } from '@keelson/shared/runtime'
import { expect, it } from 'vitest'
import type { DriverContext, ImportedChunk, ImportedChunkResult } from '../../reconcile/index.ts'
import { createImportDriver } from './driver.ts'

const BLOCK = 4096

it("writes only the chunks of the session that has the import, and not a predecessor's late one", async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'keelson-import-'))
  const path = join(directory.path, 'disk')
  writeFileSync(path, Buffer.alloc(2 * BLOCK))

  const chunks = ['old', 'new'].map((session, index): ImportedChunk => {
    const offsetBytes = index * BLOCK
    const extents = [{ offsetBytes, data: Buffer.alloc(BLOCK, 1) }]
    return { id: session, volumeUid: 'v', session, offsetBytes, lengthBytes: BLOCK, extents }
  })

  const results: ImportedChunkResult[] = []
  const stop = new AbortController()
  const context = {
    clock: systemClock,
    signal: stop.signal,
    storage: { writableDevice: () => path },
  } as unknown as DriverContext

  const driver = createImportDriver(async (result) => {
    if (result) results.push(result)
    return chunks.shift()
  }, context)

  const desired = { kind: 'volumeImport', uid: 'v', intent: 'Present', spec: { session: 'new' } }
  driver.accept!(new Map([['v', { desired, report: undefined } as never]]))
  await expect.poll(() => results.length).toBe(2)
  stop.abort()
  await driver.close!()

  expect(results.map(({ id, written }) => [id, written])).toEqual([
    ['old', false],
    ['new', true],
  ])
  expect(readFileSync(path)).toEqual(Buffer.concat([Buffer.alloc(BLOCK), Buffer.alloc(BLOCK, 1)]))
})
