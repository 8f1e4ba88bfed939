/** Tests what `node add` refuses before it connects to a server. */
import { afterAll, expect, it } from 'vitest'
import { requireLinuxWorkstation } from '../../servers/index.ts'
import { createFakeCluster } from '../../testing/index.ts'

const cluster = await createFakeCluster()
afterAll(() => cluster.close())

it.each([
  ['--agent-only --pool-directory /srv/pool', '--pool-directory does not apply with --agent-only'],
  ['--agent-only --disks blank', '--disks does not apply'],
  ['127.0.0.2 --agent-only', 'needs a single server'],
  ['--install-packages', '--install-packages needs --agent-only'],
  ['admin@127.0.0.1:22', 'is listed twice'],
])('"node add" refuses the conflicting or incomplete arguments %s', async (rest, message) => {
  expect((await cluster.run(`node add 127.0.0.1 ${rest}`)).stderr).toContain(message)
})

it('setup refuses to run from macOS, whose Node.js binary cannot run on the servers', () => {
  expect(() => requireLinuxWorkstation('Darwin')).toThrow('from macOS')
})
