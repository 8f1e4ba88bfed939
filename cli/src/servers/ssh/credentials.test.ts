import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { createTestTerminal } from '../../testing/index.ts'
import { readIdentities } from './credentials.ts'

type SshConfig = Parameters<typeof readIdentities>[1]

const KEY = 'first line\nsecond line\n'
const WINDOWS = `\uFEFF${KEY.replaceAll('\n', '\r\n')}`

it.each(['utf8', 'utf16le'] as const)(
  'reads an SSH private key file that was saved on Windows as %s',
  async (encoding) => {
    await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-key-'))
    await writeFile(join(directory.path, 'key'), WINDOWS, encoding)
    const terminal = createTestTerminal({ directory: directory.path })

    const identities = await readIdentities(terminal, {} as SshConfig, 'key')

    expect(identities.map(({ content }) => content)).toEqual([KEY])
  },
)
