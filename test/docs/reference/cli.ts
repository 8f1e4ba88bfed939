/** The CLI reference: the output of --help for every command. */
import assert from 'node:assert'
import { nouns } from '@keelson/cli/commands'
import { runProgram } from '@keelson/cli/program'
import { isGroup, type Noun, type Verb, type VerbGroup } from '@keelson/cli/verb'
import { anchorOf } from '../markdown.ts'
import { code, escapeText, fenced, type Page, table } from './page.ts'

const GLOBAL_OPTIONS = /^Global Options:\n((?: .*\n)+)\n?/m

interface Command {
  readonly name: string
  readonly summary: string
}

/** An index, and one page per noun. */
export async function cliPages(): Promise<Page[]> {
  const groups = Map.groupBy(nouns, ({ heading }) => heading.replace(/:$/, ''))
  const [globalOptions] = GLOBAL_OPTIONS.exec(await helpOf('version'))!
  const index: Page = {
    path: 'cli/README.md',
    title: 'CLI reference',
    source: 'cli/src/commands',
    blocks: [
      'See also [how to use the command line](../../how-to/operate/command-line.md) and the [exit codes](../exit-codes.md).',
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
  return [index, ...(await Promise.all(nouns.map(nounPage)))]
}

async function nounPage(noun: Noun): Promise<Page> {
  const commands = commandsOf(noun.name, await noun.load())
  const blocks = [
    'Every command also accepts the [global flags](README.md#global-flags).',
    table(
      ['Command', 'Description'],
      commands.map(({ name, summary }) => [
        `[${code(name)}](#${anchorOf(name)})`,
        escapeText(summary),
      ]),
    ),
  ]
  for (const { name } of commands)
    blocks.push(`## ${name}`, fenced('text', (await helpOf(name)).replace(GLOBAL_OPTIONS, '')))
  return {
    path: `cli/${noun.name}.md`,
    title: `keelson ${noun.name}`,
    source: 'cli/src/commands',
    blocks,
  }
}

function commandsOf(name: string, command: Verb | VerbGroup): Command[] {
  if (!isGroup(command)) return [{ name, summary: command.summary }]
  return command.verbs.flatMap((verb) => commandsOf(`${name} ${verb.name}`, verb))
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
