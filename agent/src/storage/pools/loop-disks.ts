/** Test fixture: loop devices that stand in for a node's disks. */
import { mkdtemp, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createLocalRunner } from '@keelson/shared/exec'

const SIZE_BYTES = 64 * 1024 * 1024

/** Empty disks in a directory of their own; disposed of at the end of the test's block. */
export interface LoopDisks extends AsyncDisposable {
  readonly directory: string
  readonly disks: readonly string[]
}

/** Makes `count` disks of 64 MiB. */
export async function createLoopDisks(count: number): Promise<LoopDisks> {
  const runner = createLocalRunner()
  const tool = async (...args: string[]) =>
    (await runner.run({ file: 'losetup', args, timeoutMs: 60_000 })).stdout.trim()

  const directory = await mkdtemp(join(tmpdir(), 'keelson-disks-'))
  const disks: string[] = []
  for (let index = 0; index < count; index++) {
    const image = join(directory, `disk-${index}`)
    await writeFile(image, '')
    await truncate(image, SIZE_BYTES)
    disks.push(await tool('--find', '--show', image))
  }

  return {
    directory,
    disks,
    async [Symbol.asyncDispose]() {
      for (const disk of disks) await tool('--detach', disk)
      await rm(directory, { recursive: true })
    },
  }
}
