import { mkdtemp, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { readDocument, readText } from './index.ts'

let directory: string
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-files-'))
})
afterAll(() => rm(directory, { recursive: true }))

async function save(content: string | Buffer): Promise<string> {
  const path = join(directory, 'file.yaml')
  await writeFile(path, content)
  return path
}

const TEXT = 'name: Müller\r\nsize: 1\r\n'

describe('reading an input file', () => {
  it.each([
    ['UTF-8', Buffer.from(TEXT)],
    ['UTF-8 with a BOM', Buffer.from(`\uFEFF${TEXT}`)],
    ['UTF-16 with a BOM', Buffer.from(`\uFEFF${TEXT}`, 'utf16le')],
    ['big-endian UTF-16', Buffer.from(`\uFEFF${TEXT}`, 'utf16le').swap16()],
    ['text with CR line endings', Buffer.from(TEXT.replaceAll('\r\n', '\r'))],
  ])('returns the same content when the file was saved as %s', async (_, bytes) => {
    expect(await readDocument(await save(bytes))).toEqual({ name: 'Müller', size: 1 })
  })

  it.each([
    ['Windows-1252', Buffer.from(TEXT, 'latin1'), 'it is not valid UTF-8'],
    ['UTF-16 without a BOM', Buffer.from('a: 1', 'utf16le'), 'it contains NUL characters'],
    ['truncated UTF-16', Buffer.from([0xff, 0xfe, 0x61]), 'it is not valid UTF-16LE'],
  ])('refuses a file in %s, and names it with the cause', async (_, bytes, cause) => {
    await expect(readDocument(await save(bytes), 'vm.yaml')).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: `cannot decode vm.yaml: ${cause}; save it as UTF-8`,
    })
  })

  it('refuses a file that exceeds the size limit', async () => {
    const path = await save('a: 1')
    await truncate(path, 3 * 1024 ** 3)
    await expect(readText(path, 'big.yaml')).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: 'big.yaml is too large: 3 GiB, the limit is 1 MiB',
    })
  })

  it('parses a YAML file with 60,000 keys, and detects a duplicate key among them', async () => {
    const keys = Array.from({ length: 60_000 }, (_, n) => `key-${n}: 1\n`)
    expect(Object.keys((await readDocument(await save(keys.join('')))) as object)).toHaveLength(
      60_000,
    )

    const path = await save(`a: 1\n${keys.join('')}b: 2\na: 3\n`)
    await expect(readDocument(path, 'k.yaml')).rejects.toThrow('k.yaml:60003:1: duplicate key "a"')
  })

  it('refuses invalid YAML, and reports the line and column of the error', async () => {
    const path = await save('a: 1\nb:\n\t- x\n')
    await expect(readDocument(path, 'b.yaml')).rejects.toThrow(/^b\.yaml:3:1: Tabs are not allowed/)
    await expect(readDocument(await save('a:\u00a01\nb: 2\n'), 'n.yaml')).rejects.toMatchObject({
      message: expect.stringMatching(/^n.yaml:1:1: /),
      details: [expect.stringContaining('the line contains a non-ASCII space')],
    })
    await expect(readDocument('nowhere.yaml')).rejects.toThrow('it does not exist')
  })
})

it.each([
  ['brackets', `${'['.repeat(20_000)}${']'.repeat(20_000)}`],
  ['dashes', `${'- '.repeat(20_000)}x`],
])('refuses YAML whose %s are nested too deeply, and says so', async (_, text) => {
  await expect(readDocument(await save(text))).rejects.toThrow('nested too deeply')
})

describe('YAML aliases', () => {
  it('can repeat one value thousands of times', async () => {
    const text = `spec: &spec { size: 1GiB }\nall: [${Array(3_000).fill('*spec').join(', ')}]`
    expect(await readDocument(await save(text))).toMatchObject({
      all: Array(3_000).fill({ size: '1GiB' }),
    })
  })

  const doubling = (first: string, next: (alias: string) => string) =>
    Array.from({ length: 40 }, (_, n) => `k${n}: &a${n} ${n ? next(`*a${n - 1}`) : first}`).join(
      '\n',
    )

  it.each([
    ['lists that double', doubling('[x]', (alias) => `[${alias}, ${alias}]`)],
    ['merges that double', doubling('{ x: 1 }', (alias) => `{ <<: [${alias}, ${alias}] }`)],
    ['a value that contains itself', 'a: &a [*a]'],
  ])('are refused for %s', async (_, text) => {
    await expect(readDocument(await save(text))).rejects.toThrow('its aliases repeat too much')
  })
})
