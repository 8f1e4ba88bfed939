/** Finds the `keelson` commands that the product prints or installs, and checks them. */
import { nouns } from '@keelson/cli/commands'
import { listedCommands } from '@keelson/cli/verb'
import { parseCommand } from './command-lines.ts'
import { ANY_WORD, consoleCommands, stringsOf, UNKNOWN } from './source-strings.ts'

/** The words after `keelson`. */
export interface PrintedCommand {
  readonly words: readonly string[]
  /** Whether its arguments and required flags may be absent. */
  readonly isPartial: boolean
}

const loaded = await Promise.all(
  nouns.map(async ({ load, name }) => listedCommands(name, await load())),
)

const PATHS = loaded.flat().map(([path]) => path.split(' '))

/** The program, and not the user, group, namespace, package or directory of that name. */
const COMMAND =
  /(?<![-\w.@=]|(?:-[a-zA-Z]|package|\/(?:etc|lib|run|opt))[ /])keelson (?!(?:command|has|with) )((?:[a-z]|‹any›).*)/g

/** A shell operator, or the punctuation or word with which a sentence goes on. */
const END =
  /[`;|]|[.,:)](?: |$)| [>#&(…\\]| \d>| <[< ]| -- |["')]+(?:[.,:]? |[.,:]?$)| {2}| (?:and|or|to|on|in|for|with|if|as|at|there|first|again|changes|copies|lists|makes|names|prints|reports|shows|tells|keelson)\b(?!-)/

/** NAME, <name>, {}, … and shell variables. */
const PLACEHOLDER = /‹|\b[A-Z]+\b|[<{…$]/

/** The commands in a file: in the strings of TypeScript, and anywhere in other text. */
export function commandsOfFile(path: string, text: string): PrintedCommand[] {
  if (!/\.tsx?$/.test(path)) {
    return commandsInText(text.replace(/\\\n\s*/g, '').replaceAll('\\n', '\n'))
  }

  const built = path.startsWith('console/') ? consoleCommands(path, text) : []
  return [
    ...(text.includes('keelson ') ? stringsOf(path, text).flatMap(commandsInText) : []),
    ...built.map((line) => ({ words: line.split(' '), isPartial: true })),
  ]
}

function commandsInText(text: string): PrintedCommand[] {
  const masked = text.replace(
    /\{\{.*?\}\}|\$\(.*?\)|(?<=[ =])(["'])\S(?:(?!keelson ).)*?\1/g,
    UNKNOWN,
  )

  return masked
    .split(/(?<=\S)(?= \S*keelson )(?<!-[a-zA-Z]|package)/)
    .flatMap((part) => [...part.matchAll(COMMAND)])
    .map(([, rest = '']) => {
      const words = rest.split(END)[0]!.trim().split(' ')

      // A sentence may name a command and its flags, but one with an argument gets copied.
      const named = words.join(' ').split(' --')[0]
      const isOnlyNamed = PATHS.some((path) => path.join(' ') === named)
      return { words, isPartial: isOnlyNamed || rest.includes(' …') }
    })
}

/** Why the CLI would reject the command; undefined if it accepts it. */
export async function rejectionOf({
  isPartial,
  words,
}: PrintedCommand): Promise<string | undefined> {
  if (!words.includes(ANY_WORD)) return parserError(words, isPartial)

  // A computed noun or verb: some command must fit the other words. "apply" would take any verb.
  const hasVerb = /^[a-z]/.test(words[1] ?? '')
  const fitting = PATHS.filter(({ length }) => length > 1 || !hasVerb).filter((path) =>
    path.every((word, index) => [word, ANY_WORD].includes(words[index]!)),
  )

  for (const path of fitting) {
    if (!(await parserError([...path, ...words.slice(path.length)], true))) return undefined
  }

  return 'no command fits'
}

async function parserError(
  words: readonly string[],
  isPartial: boolean,
): Promise<string | undefined> {
  const message = await parseCommand(words).then(
    () => undefined,
    (error: Error) => error.message,
  )
  if (message === undefined) return undefined

  // The parser knows a flag whose placeholder it refuses, so go on without that flag.
  const flag = /^(--[\w-]+): /.exec(message)?.[1]
  const at = words.findIndex((word) => word.split('=')[0] === flag)
  const length = words[at] === flag ? 2 : 1
  if (at >= 0 && PLACEHOLDER.test(words[at + length - 1]!)) {
    return parserError(words.toSpliced(at, length), true)
  }

  // A computed last word may stand for flags, or for nothing.
  if (/^too many arguments/.test(message) && words.at(-1) === UNKNOWN) {
    return parserError(words.slice(0, -1), true)
  }

  return isPartial && /required|argument missing/.test(message) ? undefined : message
}
