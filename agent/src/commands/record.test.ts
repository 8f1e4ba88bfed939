import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { fixture, tempTree } from '../hardware/test-trees.ts'
import { runRecordCommand } from './record.ts'

async function run(...args: string[]) {
  let stdout = ''
  await runRecordCommand(args, (text) => {
    stdout += text
  })

  return { stdout }
}

describe('keelson-agent record-fixture', () => {
  it('records a fixture, and prints how to view it', async () => {
    using tree = tempTree()
    const directory = join(tree.root, 'host')
    const { stdout } = await run(directory, '--redact', '--sysroot', fixture('no-dmi-vm'))
    expect(stdout).toMatch(
      /^\d+ files; look at them with: keelson-agent inventory --sysroot .*\/host$/m,
    )
  })
  it.each([
    [[], 'INVALID_ARGUMENT', 'name the directory'],
    [['a', 'b'], 'INVALID_ARGUMENT', 'unexpected "b"'],
    [['--bogus'], 'INVALID_ARGUMENT', '--bogus'],
    [[fixture('no-dmi-vm')], 'FAILED_PRECONDITION', 'is not empty'],
  ])('refuses the arguments %j', async (args, code, message) => {
    await expect(run(...args)).rejects.toMatchObject({
      code,
      message: expect.stringContaining(message),
    })
  })
})
