import { describe, expect, it } from 'vitest'
import { runCli } from '../app/index.ts'
import { nouns } from '../commands/index.ts'
import { createTestTerminal } from '../testing/index.ts'
import { listedCommands } from '../verb/index.ts'
import { spellingOf } from './flag-names.ts'
import { COMMON_FLAGS, VERBS } from './vocabulary.ts'

const loaded = await Promise.all(
  nouns.map(async ({ load, name }) => listedCommands(name, await load())),
)

const commands = loaded.flat()
const flags = commands.flatMap(([path, verb]) =>
  Object.entries(verb.flags ?? {}).map(([key, flag]) => ({
    path,
    value: flag.placeholder,
    ...spellingOf(key, flag),
  })),
)

async function helpOf(...words: string[]): Promise<string> {
  const terminal = createTestTerminal()
  await runCli([...words, '--help'], terminal)
  return terminal.output.stdout
}

describe("the CLI's list of standard verbs and common flags", () => {
  it('has at most 73 verbs, and exactly the verbs that the commands use', () => {
    const used = commands.filter(([path]) => path.includes(' ')).map(([, { name }]) => name)

    expect(new Set(used)).toEqual(new Set(Object.keys(VERBS)))
    expect(Object.keys(VERBS).length).toBeLessThanOrEqual(73)
  })

  it('matches the value placeholders and short flags that the commands use, and assigns no short flag twice', () => {
    const odd = flags.filter(({ long, short, value }) => {
      const common = COMMON_FLAGS[long]
      return short !== common?.short || (common && !(common.values ?? ['']).includes(value))
    })

    const letters = Object.values(COMMON_FLAGS).flatMap(({ short }) => short ?? [])

    expect(odd).toEqual([])
    expect([...new Set(letters)]).toEqual(letters)
  })

  it('includes every flag that more than five top-level commands use', () => {
    const missing = [...Map.groupBy(flags, ({ long }) => long)].filter(
      ([long, uses]) =>
        !COMMON_FLAGS[long] && new Set(uses.map(({ path }) => path.split(' ')[0])).size > 5,
    )

    expect(missing.map(([long]) => long)).toEqual([])
  })
})

it('the help lists everyday commands first', async () => {
  for (const words of [[], ['vm'], ['node'], ['cluster']]) {
    const headings = (await helpOf(...words)).match(/^(?!Options)\w[\w ]+:$/gm)
    expect(headings?.[0]).toBe('Everyday commands:')
  }
})
