/** The CLI reference: the output of --help for every command. */
import assert from 'node:assert'
import { nouns } from '@keelson/cli/commands'
import { COMMON_FLAGS, runProgram, VERBS } from '@keelson/cli/program'
import { listedCommands, type Noun } from '@keelson/cli/verb'
import { anchorOf } from '../markdown.ts'
import { code, escapeText, fenced, type Page, table } from './page.ts'

const GLOBAL_OPTIONS = /^Global Options:\n((?: .*\n)+)\n?/m

/** An index, and one page per noun. */
export async function cliPages(): Promise<Page[]> {
  const groups = Map.groupBy(nouns, ({ heading }) => heading.replace(/:$/, ''))
  const [globalOptions] = GLOBAL_OPTIONS.exec(await helpOf('version'))!
  const index: Page = {
    path: 'cli/README.md',
    title: 'CLI reference',
    source: 'cli/src/commands',
    blocks: [
      'See also [how to use the command line](../../how-to/operate/command-line.md), the [verbs and common flags](vocabulary.md) and the [exit codes](../exit-codes.md).',
      ...[...groups].flatMap(([heading, members]) => [
        `## ${heading}`,
        table(
          ['Command', 'Description'],
          members.map(({ name, summary }) => [`[${code(name)}](${name}.md)`, escapeText(summary)]),
        ),
      ]),
      '## Global flags',
      fenced('text', globalOptions),
    ],
  }

  return [index, vocabularyPage(), ...(await Promise.all(nouns.map(nounPage)))]
}

async function nounPage(noun: Noun): Promise<Page> {
  const commands = listedCommands(noun.name, await noun.load())
  const blocks = [
    'Every command also accepts the [global flags](README.md#global-flags).',
    table(
      ['Command', 'Description'],
      commands.map(([name, { summary }]) => [
        `[${code(name)}](#${anchorOf(name)})`,
        escapeText(summary),
      ]),
    ),
  ]

  for (const [name] of commands) {
    blocks.push(`## ${name}`, fenced('text', (await helpOf(name)).replace(GLOBAL_OPTIONS, '')))
  }

  return {
    path: `cli/${noun.name}.md`,
    title: `keelson ${noun.name}`,
    source: 'cli/src/commands',
    blocks,
  }
}

function vocabularyPage(): Page {
  return {
    path: 'cli/vocabulary.md',
    title: 'Verbs and common flags',
    source: 'cli/src/program',
    blocks: [
      '## Verbs',
      table(
        ['Verb', 'Meaning'],
        Object.entries(VERBS).map(([verb, meaning]) => [code(verb), meaning]),
      ),
      '## Common flags',
      table(
        ['Flag', 'Meaning'],
        Object.entries(COMMON_FLAGS).map(([long, { meaning, short }]) => [
          code(short ? `-${short}, --${long}` : `--${long}`),
          meaning,
        ]),
      ),
    ],
  }
}

async function helpOf(command: string): Promise<string> {
  const chunks: string[] = []
  await runProgram([...command.split(' '), '--help'], {
    nouns,
    version: '',
    stdout: { columns: 120, write: (text: string) => chunks.push(text) },
    openSession: () => assert.fail('help needs no session'),
  })

  return chunks.join('')
}
