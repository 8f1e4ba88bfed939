import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { createTestTerminal } from '../testing/index.ts'
import { resolveTarget } from './resolve.ts'
import { saveSession, sessionContext } from './sessions.ts'

const FILE = `# My clusters
contexts:
  - { name: a, servers: ['a:1', 'a:2'], authority: ca-a, token: static }
`

it('stores the login sessions of two clusters separately, and preserves the rest of the context file', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-sessions-'))
  const [path, ca] = [join(directory.path, 'config.yaml'), join(directory.path, 'ca.pem')]
  await writeFile(path, FILE)
  await writeFile(ca, 'ca-b')

  const terminal = createTestTerminal({ env: { KEELSON_CONFIG: path } })
  await expect(sessionContext({ context: 'a', server: 'b:1', ca }, terminal)).rejects.toThrow(
    'has other servers',
  )
  await saveSession(await sessionContext({ server: 'a:2' }, terminal), 'of-a')
  await saveSession(await sessionContext({ context: 'b', server: 'b:1', ca }, terminal), 'of-b')
  expect(await resolveTarget({}, terminal)).toEqual({
    servers: ['b:1'],
    authorityPem: 'ca-b',
    addressBookPath: expect.stringContaining('config.yaml.coordinators-'),
    authoritySource: { context: 'b', path: expect.stringMatching(/config.yaml$/) },
    token: 'of-b',
    warnings: [],
  })
  expect((await resolveTarget({ context: 'a' }, terminal)).token).toBe('of-a')
  await saveSession(await sessionContext({ context: 'a' }, terminal), undefined)
  expect((await resolveTarget({ context: 'a' }, terminal)).token).toBe('static')
  expect(await readFile(path, 'utf8')).toContain('# My clusters')
})
