/** What a host does by itself about an agent that keeps ending. */
import { execFileSync } from 'node:child_process'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { AGENT_DIRECTORY, readRollbackDropIn } from './agent-files.ts'

let directory: string
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-former-'))
})
afterEach(() => rm(directory, { recursive: true }))

/** The script as systemd gives it to the shell, at work in `directory`. */
async function script(): Promise<string> {
  const rule = (await readRollbackDropIn()).replaceAll('\\\n', ' ')
  const [, text = ''] = /^ExecStopPost=\/bin\/sh -c '(.*)'$/m.exec(rule) ?? []
  return text.replaceAll('$$', '$').replace(AGENT_DIRECTORY, directory)
}

it.each([
  ['exits with an error for the fifth time', 'exit-code', 4, 'former'],
  ['is killed for the sixth time', 'signal', 5, 'former'],
  ['exits with an error for the fourth time', 'exit-code', 3, 'new'],
  ['is stopped', 'success', 9, 'new'],
])(
  'the previous agent binary is restored only after five failures (case: the new agent %s)',
  async (_, result, restarts, left) => {
    await writeFile(join(directory, 'keelson-agent'), 'new')
    await writeFile(join(directory, 'keelson-agent.former'), 'former')
    await writeFile(join(directory, 'systemctl'), `#!/bin/sh\necho ${restarts}\n`, { mode: 0o755 })

    const env = { PATH: `${directory}:${process.env.PATH}`, SERVICE_RESULT: result }
    const run = async () =>
      execFileSync('/bin/sh', ['-c', await script()], { env, encoding: 'utf8' })

    const said = await run()
    expect(await readFile(join(directory, 'keelson-agent'), 'utf8')).toBe(left)
    expect(said !== '').toBe(left === 'former')

    // There is no other to go back to.
    expect(await run()).toBe('')
  },
)
