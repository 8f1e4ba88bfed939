/** Writes files and runs a survey through a real sshd. */
import { connectSsh } from '@keelson/shared/exec'
import { startIsolatedSshServer } from '@keelson/shared/testing'
import { afterAll, expect, it } from 'vitest'
import { surveyHost, systemSection } from '../survey/index.ts'
import { writeFiles } from './files.ts'
import { AGENT_MACHINE } from './workstation.ts'

const server = await startIsolatedSshServer('', 'SetEnv HOME=/run')
const host = await connectSsh(server.address, {
  identities: [{ path: server.keyFile, content: server.privateKey }],
  isTrusted: async ({ fingerprint }) => fingerprint === server.fingerprint,
  connectTimeoutMs: 60_000,
  signal: new AbortController().signal,
})

afterAll(async () => {
  host.close()
  await server.stop()
})

it.each(['', "it's $(id) \\n ü\r\n\n"])(
  'writes a remote file with the content %j, and changes only its mode and group when the same content is written again',
  async (content) => {
    const path = '/run/new directory/a:b'
    const stat = (format: string): Promise<string> => host.run(`stat --printf ${format} '${path}'`)

    await writeFiles(host, [{ path, content, mode: '644' }])

    const inode = await stat('%i')
    await writeFiles(host, [{ path, content, mode: '640', group: 'daemon' }])

    expect(await host.run(`cat '${path}'`)).toBe(content)
    expect(await stat('%i,%a,%G')).toBe(`${inode},640,daemon`)
  },
)

it('keeps the old content of a remote file if the new content arrives truncated', async () => {
  const file = { path: '/run/kept/file', content: 'old', mode: '600' }
  await writeFiles(host, [file])

  await writeFiles(
    { ...host, run: (script, run) => host.run(script, { input: String(run?.input).slice(0, -2) }) },
    [{ ...file, content: 'new' }],
  )
  expect(await host.run('cat /run/kept/*')).toBe('old')
})

it('isolates the scripts that inspect a server, so that the variables, output or failure of one do not affect the next', async () => {
  const facts = await surveyHost(host, [
    { script: 'v=1; say x $v; printf noise; exit 1', parse: ({ all }) => ({ first: all('x') }) },
    { script: 'say x "2$v"; say x ""; false', parse: ({ all }) => ({ second: all('x') }) },
    systemSection,
  ])

  expect(facts).toMatchObject({ first: ['1'], second: ['2'], machine: AGENT_MACHINE })
})
