/** Finds and parses the example commands of the help and the manual. */
import { nouns } from '@keelson/cli/commands'
import { EVERYDAY_COMMANDS, runProgram } from '@keelson/cli/program'
import { isGroup, listedCommands, type Session, type Verb, type VerbGroup } from '@keelson/cli/verb'
import { codeBlocks, codeSpans } from './markdown.ts'

/** The words of a command, up to a pipe, redirection or comment. */
export function wordsOf(line: string): string[] {
  const [command = ''] = line.replace(/\$\(.*?\)/g, 'x').split(/ [|>#&]| <[^>]*(?: |$)|;/)
  const words = command.match(/(?:'[^']*'|"[^"]*"|\S)+/g) ?? []
  return words.map((word) => word.replace(/'([^']*)'|"([^"]*)"/g, '$1$2'))
}

function commandsIn(lines: readonly string[]): string[] {
  return lines.flatMap((line) => /^ *(?:\$ )?(?:\.+\/)?keelson ([a-z].*)/.exec(line)?.[1] ?? [])
}

/** The `keelson` commands in a page's code blocks. */
export function examplesOn(page: string): string[] {
  return commandsIn(codeBlocks(page).flatMap((block) => block.replaceAll('\\\n', '').split('\n')))
}

/** The arguments of every `keelson` command on a page, also of those that its prose only names. */
export function commandsOf(page: string): string[][] {
  return [...examplesOn(page), ...commandsIn(codeSpans(page))].map(wordsOf)
}

/** Every example in the help. */
export async function helpExamples(): Promise<string[]> {
  const commands = await Promise.all(
    nouns.map(async ({ load, name }) => listedCommands(name, await load())),
  )

  return [
    ...Object.keys(EVERYDAY_COMMANDS),
    ...commands.flat().flatMap(([, verb]) => verb.examples),
  ]
}

/** What a command line would run. */
export interface ParsedCommand {
  readonly path: string
  readonly verb: Verb
  /** Arguments and flags by key. */
  readonly values: Readonly<Record<string, unknown>>
}

/** Parses without running; undefined if the result is help. Raises INVALID_ARGUMENT. */
export async function parseCommand(words: readonly string[]): Promise<ParsedCommand | undefined> {
  let parsed: ParsedCommand | undefined

  function intercept(path: string, verb: Verb | VerbGroup): Verb | VerbGroup {
    if (isGroup(verb)) {
      return { ...verb, verbs: verb.verbs.map((one) => intercept(`${path} ${one.name}`, one)) }
    }

    return {
      ...verb,
      async run({ args, flags }) {
        parsed = { path, verb, values: { ...flags, ...args } }
      },
    }
  }

  await runProgram(words, {
    nouns: nouns.map((noun) => ({
      ...noun,
      load: async () => intercept(noun.name, await noun.load()),
    })),
    version: '',
    stdout: { write: () => true },
    openSession: ({ format }) => ({ format, progress: { warn() {} } }) as unknown as Session,
  })

  return parsed
}
