import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { runCli } from '../../app/index.ts'
import { createTestTerminal } from '../../testing/index.ts'

let directory: string
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-lint-'))
  const file = (name: string, spec: string) =>
    writeFile(
      join(directory, `${name}.yaml`),
      `apiVersion: keelson.dev/v1alpha1\nkind: HardwareProfile\nmetadata: {name: ${name}}\nspec: ${spec}\n`,
    )

  await file('base', '{disks: {data: {transport: NVME}}}')
  await file('rack-a', '{extends: base, expect: {disks.data.count: 8}}')
  await file('wrong', '{expects: {}}')
  await file('twice', '{match: {}, match: {}}')
})
afterAll(() => rm(directory, { recursive: true }))

/** Without a coordinator, and without a file that names one. */
async function lint(...files: string[]) {
  const terminal = createTestTerminal({ directory, homeDirectory: directory })
  const code = await runCli(['profile', 'verify', ...files], terminal)
  return { code, ...terminal.output }
}

it('"profile verify" finds the base profile of "extends" among the given files, without needing a coordinator', async () => {
  expect(await lint('rack-a.yaml', 'base.yaml')).toEqual({
    code: 0,
    stdout: 'profile/rack-a is valid, extends base\nprofile/base is valid\n',
    stderr: '',
  })
})

it('"profile verify" warns if a base profile is not among the given files and no coordinator is reachable', async () => {
  const { code, stderr, stdout } = await lint('rack-a.yaml')
  expect([code, stdout]).toEqual([0, 'profile/rack-a is valid\n'])
  expect(stderr).toMatch(
    /^warning: cannot check base, no coordinator is reachable: no coordinator address/,
  )
})

it('"profile verify" reports the errors of all files together', async () => {
  const { code, stderr } = await lint('wrong.yaml', 'base.yaml', 'twice.yaml', 'none.yaml')
  expect([code, stderr]).toEqual([
    2,
    'error: 3 of 4 files are invalid\n  wrong.yaml is not a hardware profile\n    spec: ' +
      '"expects" is not known; did you mean "expect"?\n  twice.yaml:4:19: duplicate key ' +
      '"match"\n  none.yaml cannot be read: it does not exist\n',
  ])
})
