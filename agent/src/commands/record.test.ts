import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { fixture, tempTree } from '../hardware/test-trees.ts'
import { runRecordCommand } from './record.ts'

async function run(...args: string[]) {
  const said = { stdout: '', stderr: '' }
  const code = await runRecordCommand(
    args,
    (text) => {
      said.stdout += text
    },
    (text) => {
      said.stderr += text
    },
  )

  return { code, ...said }
}

describe('keelson-agent record-fixture', () => {
  it('records a fixture, and prints how to view it', async () => {
    using tree = tempTree()
    const directory = join(tree.root, 'host')
    const { code, stdout } = await run(directory, '--redact', '--sysroot', fixture('no-dmi-vm'))
    expect(code).toBe(0)
    expect(stdout).toMatch(
      /^\d+ files; look at them with: keelson-agent inventory --sysroot .*\/host$/m,
    )
  })
  it.each([
    [[], 2, 'name the directory'],
    [['a', 'b'], 2, 'unexpected "b"'],
    [['--bogus'], 2, '--bogus'],
    [[fixture('no-dmi-vm')], 1, 'is not empty'],
  ])('refuses the arguments %j', async (args, code, message) => {
    const result = await run(...args)
    expect(result).toMatchObject({ code, stdout: '' })
    expect(result.stderr).toContain(message)
  })
})
