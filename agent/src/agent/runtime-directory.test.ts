import { mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { prepareRuntimeDirectory } from './runtime-directory.ts'

const base = mkdtempSync(join(tmpdir(), 'keelson-runtime-'))
afterAll(() => rmSync(base, { recursive: true }))
const modeOf = (path: string): number => statSync(join(base, path)).mode & 0o777

it('prepareRuntimeDirectory makes the path to the volume links world-readable, and keeps the socket directory private', async () => {
  for (const path of ['run/machines', 'run/volumes']) {
    mkdirSync(join(base, path), { recursive: true, mode: 0o700 })
  }

  await prepareRuntimeDirectory(join(base, 'run'), join(base, 'run/volumes'))
  expect(['run', 'run/volumes', 'run/machines'].map(modeOf)).toEqual([0o755, 0o755, 0o700])
})

it('prepareRuntimeDirectory creates the runtime directory without changing the permissions of custom directories', async () => {
  mkdirSync(join(base, 'custom'), { mode: 0o700 })
  await prepareRuntimeDirectory(join(base, 'new'), join(base, 'custom'))
  expect(['new', 'custom', '.'].map(modeOf)).toEqual([0o755, 0o700, 0o700])
})
