/** Checks the written pages without a cluster, and the Markdown helpers behind `make check`. */
import { describe, expect, it } from 'vitest'
import { commandsOf, parseCommand } from './command-lines.ts'
import { createLinkCheck, linksOf, readPages } from './markdown.ts'
import { escapeText, GENERATED_MARK, table } from './reference/page.ts'

const written = [...readPages()].filter(([, text]) => !text.startsWith(GENERATED_MARK))

/** Why the CLI would reject the arguments. Prose may name a command without its arguments. */
async function usageErrorOf(words: readonly string[]): Promise<string | undefined> {
  try {
    await parseCommand(words)
    return undefined
  } catch (error) {
    const isOnlyNamed =
      !words.some((word) => word.startsWith('-')) && /required/.test(String(error))

    return isOnlyNamed ? undefined : String(error)
  }
}

describe('commands in the manual', () => {
  it('use only verbs, flags and values that the CLI accepts', async () => {
    const commands = written.flatMap(([path, text]) => {
      // The changelog's earlier sections are followed with the CLI of their own release.
      const current = path === 'CHANGELOG.md' ? text.split(/^## /m)[1]! : text
      return commandsOf(current).map((words) => ({ path, words }))
    })

    const rejected: string[] = []
    for (const { path, words } of commands) {
      const error = await usageErrorOf(words)
      if (error) rejected.push(`${path}: keelson ${words.join(' ')}: ${error}`)
    }

    expect(commands.length).toBeGreaterThan(200)
    expect(rejected).toEqual([])
  })

  it.each(['volume grow', 'volume list --colour', 'volume update db --size big'])(
    'fail the check if they are invalid, such as "%s"',
    async (command) => {
      const [words = []] = commandsOf(`Run \`keelson ${command}\`.`)
      expect(await usageErrorOf(words)).toBeDefined()
    },
  )
})

describe('the link check', () => {
  const isAlive = createLinkCheck(
    new Map([['x/a.md', '# A\n\n## N+1 `vm` (HA)\n```\n# code\n```\n']]),
  )

  it.each([
    ['[ok](a.md#n1-vm-ha) [ok](#a) [ok](../Makefile) [ok](https://example.org)', []],
    ['`[code](b.md)`\n```\n[code](b.md)\n```', []],
    ['[two\nlines](b.md "title") ![picture](c.png)', ['x/b.md', 'x/c.png']],
    ['[heading](#b) [comment](a.md#code)', ['x/a.md#b', 'x/a.md#code']],
  ])('finds the dead links in %j', (text, dead) => {
    expect(linksOf('x/a.md', text).filter((link) => !isAlive(link))).toEqual(dead)
  })
})

it('keeps source comments from becoming markup in generated tables', () => {
  const cell = escapeText(' a|b <name>\n *.img `<code>`')
  expect(table(['T'], [[cell]])).toBe('| T |\n| --- |\n| a\\|b \\<name> \\*.img `<code>` |')
})
