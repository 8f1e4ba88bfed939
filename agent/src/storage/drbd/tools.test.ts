/** The exit codes of drbdmeta, which differ between releases of drbd-utils. */
import { type CommandRunner, createLocalRunner } from '@keelson/shared/exec'
import { expect, it } from 'vitest'
import { createDrbdTools } from './tools.ts'

function metaExitingWith(code: number): Promise<string | undefined> {
  const local = createLocalRunner()
  const runner: CommandRunner = {
    ...local,
    run: (command) => local.run({ ...command, file: 'sh', args: ['-c', `exit ${code}`] }),
  }
  return createDrbdTools(runner).meta(['get-gi'])
}

it.each([1, 255])('takes exit code %i for missing metadata', async (code) => {
  expect(await metaExitingWith(code)).toBeUndefined()
})

it.each([10, 20])(
  'takes exit code %i, of an unreadable or busy disk, for an error',
  async (code) => {
    await expect(metaExitingWith(code)).rejects.toThrow(`exited with ${code}`)
  },
)
