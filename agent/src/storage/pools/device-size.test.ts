/** Reads real loop devices, and needs root. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { readSectorBytes } from './device-size.ts'
import { runTool } from './file/testing.ts'

it.each([512, 4096])('reads the %i-byte sectors of a disk', async (bytes) => {
  await using cleanup = new AsyncDisposableStack()
  const work = await mkdtemp(join(tmpdir(), 'keelson-sectors-'))
  cleanup.defer(() => rm(work, { recursive: true }))

  const image = join(work, 'disk')
  await runTool('truncate', '--size', '16M', image)
  const disk = await runTool('losetup', '--find', '--show', `--sector-size=${bytes}`, image)
  cleanup.defer(async () => void (await runTool('losetup', '--detach', disk)))

  expect(await readSectorBytes(disk)).toBe(bytes)
})
