import { mkdtemp, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createTestTerminal } from '../../testing/index.ts'
import { parseSshAddress, sshUrl } from './address.ts'
import { readKnownHosts, recordNode, rememberHost } from './known-hosts.ts'

describe('an SSH address', () => {
  it.each([
    ['10.0.0.5', 'ssh://10.0.0.5'],
    ['ssh://10.0.0.5/', 'ssh://10.0.0.5'],
    ['admin@n7.example:2222', 'ssh://admin@n7.example:2222'],
    ['ssh://root@[fd00::5]:22', 'ssh://root@[fd00::5]:22'],
  ])('%s is parsed as %s', (text, url) => {
    expect(sshUrl(parseSshAddress(text))).toBe(url)
  })

  it.each([
    '',
    '-oProxyCommand=x',
    'n1;id',
    'https://10.0.0.5',
    'ssh://root:secret@10.0.0.5',
    'ssh://10.0.0.5/etc',
  ])('"%s" is refused', (text) => {
    expect(() => parseSshAddress(text)).toThrow('is not an address such as')
  })
})

describe('known hosts', () => {
  let directory: string
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'keelson-hosts-'))
  })
  afterAll(() => rm(directory, { recursive: true }))

  it('are stored next to the context file, in a file that only its owner can read', async () => {
    const config = join(directory, 'config.yaml')
    await writeFile(config, 'contexts: []\n')

    const terminal = createTestTerminal({ env: { KEELSON_CONFIG: config } })
    expect(await readKnownHosts(terminal)).toEqual([])
    await rememberHost(terminal, { ssh: 'ssh://root@a', key: 'SHA256:1', node: 'n1' })
    await rememberHost(terminal, { ssh: 'ssh://root@b', key: 'SHA256:2', node: '' })
    await rememberHost(terminal, { ssh: 'ssh://root@a', key: 'SHA256:3', node: 'n1' })

    // The host of the node was replaced by another machine.
    await recordNode(terminal, 'n1', 'ssh://root@b')
    expect(await readKnownHosts(terminal)).toEqual([
      { ssh: 'ssh://root@b', key: 'SHA256:2', node: 'n1' },
      { ssh: 'ssh://root@a', key: 'SHA256:3', node: '' },
    ])
    expect((await stat(join(directory, 'hosts.yaml'))).mode & 0o777).toBe(0o600)
  })
})
