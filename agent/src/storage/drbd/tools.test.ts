/** The errors of DRBD's tools. The exit codes of drbdmeta differ between releases of drbd-utils. */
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

it.each([1, 255])('treats exit code %i of drbdmeta as missing metadata', async (code) => {
  expect(await metaExitingWith(code)).toBeUndefined()
})

it.each([10, 20])(
  'treats exit code %i of drbdmeta (unreadable or busy disk) as an error',
  async (code) => {
    await expect(metaExitingWith(code)).rejects.toThrow(`exited with ${code}`)
  },
)

it('classifies a drbdadm failure as peer-not-ready if a peer still has this node configured as diskless', async () => {
  // As recorded from DRBD 9.3.3.
  const stderr = [
    '1000: State change failed: (-10) State change was refused by peer node',
    'additional info from kernel:',
    'Probably this node is marked as intentional diskless on a peer',
  ].join('\n')

  const local = createLocalRunner()
  const args = ['-c', 'echo "$0" >&2; exit 1', stderr]
  const tools = createDrbdTools({
    ...local,
    run: (command) => local.run({ ...command, file: 'sh', args }),
  })

  await expect(tools.adm('v.conf', ['adjust', 'v'])).rejects.toMatchObject({
    reason: 'peer-not-ready',
  })
})
