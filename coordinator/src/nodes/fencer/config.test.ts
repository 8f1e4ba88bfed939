import { chmodSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { errorChain } from '@keelson/shared/errors'
import { expect, it } from 'vitest'
import { type Bmc, readConfig } from './config.ts'

const DEFAULTS = 'defaults: { username: fencer, password: s3cret, address: "ipmi://192.0.2.1" }\n'
const withSetting = (line: string): string => `${DEFAULTS}nodes:\n  n1:\n    ${line}\n`

async function read(content: string | Buffer, mode = 0o640): Promise<readonly Bmc[]> {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'keelson-fencer-'))
  const path = join(directory.path, 'bmcs.yaml')
  writeFileSync(path, content)
  chmodSync(path, mode)
  return await readConfig(path)
}

it.each(['utf8', 'utf16le'] as const)(
  'reads a fencing configuration file in %s with a byte order mark and CRLF line endings',
  async (encoding) => {
    const text = `\uFEFF${withSetting('password: 007').replaceAll('\n', '\r\n')}`
    expect(await read(Buffer.from(text, encoding))).toMatchObject([
      { node: 'n1', username: 'fencer', password: '007', automatic: true, delaySeconds: 5 },
    ])
  },
)

it.each([
  ['address: redfish://192.0.2.1/redfish/v1/Systems/', 'nodes.n1.address must be'],
  ['address: ipmi://fencer:s3cret@192.0.2.1', 'nodes.n1.address must be'],
  ['address: ipmi://-o', 'nodes.n1.address must be'],
  ['password: "s3cret\\naction=off"', 'password must be one line'],
  ['password: s3cret-s3cret-s3cret-', 'longer than the 20 bytes'],
  ['password: @s3cret', 'invalid YAML at line 4'],
  ['password: !s3cret', 'invalid YAML at line 4'],
  ['password: *s3cret', 'invalid YAML alias'],
  ['password: #s3cret', 'password is missing'],
  ['{ password:s3cret }', 'nodes.n1 has an unknown key'],
  ['automatic: no', 'automatic must be true or false'],
  ['delaySeconds: 0', 'from 5 to 3600'],
  ['caFile: missing.pem', 'cannot read'],
  ['{}\n  n2: {}', 'n1 and n2 have the same address'],
])(
  'rejects the configuration line %j without revealing the password in the error',
  async (line, message) => {
    const error = await read(withSetting(line)).then(() => 'accepted', errorChain)
    expect(error).toContain(message)
    expect(error).not.toContain('s3cret')
  },
)

it('rejects a fencing configuration file that is empty, too large or world-readable', async () => {
  expect(await read('nodes: {}')).toEqual([])
  await expect(read('')).rejects.toThrow('must be a YAML mapping')
  await expect(read('#'.repeat(2 ** 20 + 1))).rejects.toThrow('cannot read')
  await expect(read('nodes: {}', 0o644)).rejects.toThrow('all users have access')
})
