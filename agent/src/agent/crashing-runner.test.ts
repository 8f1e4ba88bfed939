import type { CommandRunner } from '@keelson/shared/exec'
import { expect, it } from 'vitest'
import { createCrashingRunner } from './crashing-runner.ts'

it('the crashing runner triggers its crash just before it starts the nth command', async () => {
  const log: string[] = []
  const runner: CommandRunner = {
    async run({ file }) {
      log.push(file)
      return { stdout: '', stderr: '', exitCode: 0, durationMs: 0 }
    },
  }

  const dying = createCrashingRunner(runner, 2, () => log.push('died'))
  for (const file of ['a', 'b', 'c']) await dying.run({ file, args: [], timeoutMs: 1 })
  expect(log).toEqual(['a', 'died', 'b', 'c'])
})
