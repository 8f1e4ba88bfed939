import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { listScripts, playScript, replayScript, type ScriptHandler } from './script.ts'

const echo: ScriptHandler = ({ words, flag, has }) =>
  `${words.join('|')} size=${flag('size') ?? 'none'}${has('dry-run') ? ' dry' : ''}`

describe('replaying a golden test script', () => {
  it('writes each command\'s output below its "----" separator, and keeps comments and empty lines', async () => {
    const script = ['# Why.', '', 'a b', 'c --size 1GiB', '----', 'stale', '', 'd', ''].join('\n')
    expect(await replayScript(script, echo)).toBe(
      [
        '# Why.',
        '',
        'a b',
        'c --size 1GiB',
        '----',
        'a|b size=none',
        'c size=1GiB',
        '',
        'd',
        '----',
        'd size=none',
        '',
      ].join('\n'),
    )
  })

  it('is stable: replaying its own result changes nothing', async () => {
    const once = await replayScript('a\n\nb --dry-run --size 1\n----\nold\n\n\n', echo)
    expect(await replayScript(once, echo)).toBe(once)
  })

  const words: [text: string, output: string][] = [
    ['a "b c" d', 'a|b c|d size=none'],
    ['a x="b c"', 'a|x=b c size=none'],
    ['a --size 1 b', 'a|b size=1'],
    ['a --dry-run --size 1', 'a size=1 dry'],
  ]

  it.each(words)('splits the command line %s into arguments and flags', async (text, output) => {
    expect(await replayScript(text, echo)).toBe(`${text}\n----\n${output}\n`)
  })

  it('prints nothing for a command without output', async () => {
    expect(await replayScript('a\n', () => '')).toBe('a\n----\n')
  })

  const refused: [name: string, text: string, handler: ScriptHandler, message: string][] = [
    ['an unused flag', 'a --sise 1', echo, 'no command reads --sise'],
    ['a flag without its value', 'a --size', echo, '--size needs a value'],
    ['output with an empty line', 'a', () => 'x\n\ny', 'prints an empty line'],
  ]

  it.each(refused)('refuses %s', async (_name, text, handler, message) => {
    await expect(replayScript(text, handler)).rejects.toThrow(message)
  })
})

describe('a golden test script file', () => {
  let directory: string
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'keelson-script-'))
  })
  afterEach(() => {
    vi.unstubAllEnvs()
    rmSync(directory, { recursive: true })
  })

  it('is compared with the actual output, and is rewritten only if UPDATE_GOLDEN is set', async () => {
    const path = join(directory, 'b.txt')
    writeFileSync(path, 'a\n----\nold\n')
    writeFileSync(join(directory, 'notes.md'), '# no script\n')
    expect(listScripts(directory)).toEqual(['b.txt'])
    vi.stubEnv('UPDATE_GOLDEN', '')

    const played = await playScript(directory, 'b.txt', echo)
    expect(played).toEqual({ expected: 'a\n----\nold\n', actual: 'a\n----\na size=none\n' })
    expect(readFileSync(path, 'utf8')).toBe('a\n----\nold\n')
    vi.stubEnv('UPDATE_GOLDEN', '1')

    const rewritten = await playScript(directory, 'b.txt', echo)
    expect(rewritten.expected).toBe(rewritten.actual)
    expect(readFileSync(path, 'utf8')).toBe(played.actual)
  })
})
