import { describe, expect, it } from 'vitest'
import { runCli } from '../app/index.ts'
import { nouns } from '../commands/index.ts'
import { createTestTerminal } from '../testing/index.ts'
import { isGroup, type Verb, type VerbGroup } from '../verb/index.ts'
import { wantsJson } from './global-flags.ts'

async function run(...words: string[]) {
  const terminal = createTestTerminal()
  const code = await runCli(words, terminal)
  return { code, ...terminal.output }
}

async function allVerbs(): Promise<[path: string, verb: Verb][]> {
  const found: [string, Verb][] = []

  const walk = (path: string, content: Verb | VerbGroup) => {
    if (!isGroup(content)) {
      found.push([path, content])
    } else {
      for (const each of content.verbs) walk(`${path} ${each.name}`, each)
    }
  }

  for (const noun of nouns) walk(noun.name, await noun.load())
  return found
}

describe('the help text', () => {
  it('lists the top-level commands in groups when keelson runs without arguments, and the exit code is 0', async () => {
    const { code, stdout, stderr } = await run()
    expect([code, stderr]).toEqual([0, ''])

    for (const heading of ['Nodes:', 'Storage:', 'Cluster administration:', 'Client:']) {
      expect(stdout).toContain(`\n${heading}\n`)
    }

    for (const { name, summary } of nouns) expect(stdout).toMatch(new RegExp(`${name} +${summary}`))
  })

  it.each([
    ['vm migrate', 'keelson vm migrate [options]'],
    ['vm ls', 'keelson vm list [options]'],
    ['vm create', '--anti-affinity <'],
    ['image show', 'show an image'],
  ])('of the command "%s" contains "%s"', async (command, text) => {
    expect((await run(...command.split(' '), '--help')).stdout).toContain(text)
  })

  it('lists the same subcommands for "keelson help volume", "keelson volume --help" and "keelson volume"', async () => {
    const [help, long, bare] = [
      await run('help', 'volume'),
      await run('volume', '--help'),
      await run('volume'),
    ]

    expect(help.stdout).toContain('create [options] <name>')
    expect(long).toEqual(help)
    expect(bare).toEqual(help)
  })

  it('of every subcommand has a summary, examples of that subcommand and the global flags', async () => {
    for (const [path, verb] of await allVerbs()) {
      const { code, stdout } = await run(...path.split(' '), '--help')
      expect([path, code]).toEqual([path, 0])
      expect(stdout).toContain(verb.summary.slice(0, 40))
      expect(stdout).toContain('--server')
      expect(verb.examples.length).toBeGreaterThan(0)

      for (const example of verb.examples) {
        expect(stdout).toContain(`  keelson ${example}\n`)
        expect(example.startsWith(path)).toBe(true)
      }
    }
  })

  it('of every subcommand that changes something offers --dry-run', async () => {
    const onlyPrinting = ['cluster backup create', 'tenant kubeconfig create']
    const changing = new Set(
      [
        'create update delete migrate start stop restore enable disable suspend resume label taint cordon uncordon cancel',
        'drain attach detach add remove clone resolve resync rollback set',
      ].flatMap((words) => words.split(' ')),
    )

    for (const [path, verb] of await allVerbs()) {
      if (changing.has(verb.name) && !onlyPrinting.includes(path)) {
        expect([path, Object.keys(verb.flags ?? {})]).toEqual([
          path,
          expect.arrayContaining(['dryRun']),
        ])
      }
    }
  })
})

describe('a usage error', () => {
  it.each<[string, string, string?]>([
    ['vlume list', "unknown command 'vlume'", 'Did you mean volume?'],
    ['vol list', "unknown command 'vol'", 'Did you mean volume?'],
    ['get volumes', "unknown command 'get'", 'the noun comes first: keelson volume get'],
    ['volume re data', "unknown command 're'", 'Did you mean replica or resolve?'],
    ['volume create x --sise 1GiB', "unknown option '--sise'", 'Did you mean --size?'],
    ['volume crate x', "unknown command 'crate'", 'Did you mean create?'],
    ['volume list --nod n1', "unknown option '--nod'", 'Did you mean --node?'],
    ['volume list --sever x', "unknown option '--sever'", 'Did you mean --server?'],
    ['volume create x', 'specify --size or --image'],
    ['image create x', "required option '--from <"],
    ['volume show', "missing required argument 'name'"],
    ['volume watch a b', 'too many arguments'],
    ['volume list --limit', "option '--limit <count>' argument missing"],
    ['volume list -o xml', '--output: "xml" is not one of table, wide, json, yaml, name'],
    ['volume create x --size 1XB', '--size: "1XB" is not a size'],
    ['volume list --timeout soon', '--timeout: "soon" is not a duration'],
    ['cluster token revoke', "unknown command 'revoke'"],
    ['volume list', 'no coordinator address is configured', 'make run'],
  ])(
    'in "%s" exits with 2 and prints the cause, with a suggestion if possible',
    async (line, message, hint = '') => {
      const { code, stdout, stderr } = await run(...line.split(' '))
      expect(stderr).toMatch(/^error: /)
      expect(stderr).toContain(message)
      expect(stderr).toContain(hint)
      expect([code, stdout]).toEqual([2, ''])
    },
  )

  it('is printed as JSON if JSON output is requested anywhere on the command line', async () => {
    for (const words of [
      ['-o', 'json', 'volume', 'crate'],
      ['volume', 'crate', '--output=json'],
    ]) {
      const { code, stderr } = await run(...words)
      expect(code).toBe(2)
      expect(JSON.parse(stderr)).toEqual({
        code: 'INVALID_ARGUMENT',
        message: "unknown command 'crate'",
        details: ['Did you mean create?'],
      })
    }
  })
})

describe('detecting a request for JSON output', () => {
  it.each([
    ['-o json', true],
    ['-ojson', true],
    ['--output json', true],
    ['--output=json', true],
    ['-o yaml', false],
    ['-o jsonx', false],
    ['volume show json', false],
  ])('the arguments "%s" count as a request for JSON: %s', (line, expected) =>
    expect(wantsJson(line.split(' '))).toBe(expected),
  )
})

describe('version', () => {
  it('is printed by "keelson version", by --version, and as JSON with -o json', async () => {
    expect(await run('version')).toMatchObject({ code: 0, stdout: 'keelson 0.6.0\n' })
    expect(await run('--version')).toMatchObject({ code: 0, stdout: '0.6.0\n' })
    const { stdout } = await run('version', '-o', 'json')
    expect(JSON.parse(stdout)).toMatchObject({ version: '0.6.0', node: process.version })
  })
})
