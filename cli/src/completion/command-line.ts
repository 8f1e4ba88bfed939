/**
 * Parses a partial command line to find what can be completed at the cursor, using the parser's own
 * command tables.
 */
import { findFlag, flagName, GLOBAL_FLAGS } from '../program/index.ts'
import type { Completion, Flag, Flags, Noun, Verb, VerbGroup } from '../verb/index.ts'
import { isGroup } from '../verb/index.ts'

/** A word that could stand at the cursor. */
export interface CompletionCandidate {
  readonly word: string
  readonly summary: string
}

/** What could stand at the cursor. */
export type ExpectedAtCursor =
  | { readonly kind: 'words'; readonly candidates: readonly CompletionCandidate[] }
  | { readonly kind: 'value'; readonly complete: Completion }
  | { readonly kind: 'nothing' }

/** The cursor's place. */
export interface CursorContext {
  /** The word so far, as far as it is to be completed. */
  readonly current: string
  /** What stays in front of each candidate, such as "--output=" or "n1,". */
  readonly prefix: string
  readonly expected: ExpectedAtCursor
  /** How many characters of a candidate, with its prefix, the shell has already and keeps. */
  readonly kept: number
  /** Values of the global flags typed so far, by camelCase name. */
  readonly globals: Readonly<Record<string, string>>
}

/** Reads a command line; `words` ends with the word at the cursor, which may be empty. */
export async function readCursorContext(
  words: readonly string[],
  nouns: readonly Noun[],
): Promise<CursorContext> {
  const joined = joinAssignments(words)
  const walk = createWalk(nouns)
  for (const word of joined.words.slice(0, -1)) await walk.take(word)
  const last = joined.words.at(-1) ?? ''
  const place = placeOf(last, walk)

  // bash replaces only what follows the "=".
  const kept = joined.splitByShell ? last.lastIndexOf('=') + 1 : 0
  return { ...place, kept, globals: walk.globals }
}

/** bash gives "--output=js" as three words, and "status.phase=Re". */
function joinAssignments(words: readonly string[]): { words: string[]; splitByShell: boolean } {
  const joined: string[] = []
  let splitByShell = false
  words.forEach((word, index) => {
    const afterSign = words[index - 1] === '=' && joined.length > 0
    const isSign = word === '=' && joined.length > 0
    if (isSign || afterSign) joined.push(`${joined.pop()}${word}`)
    else joined.push(word)

    splitByShell = Boolean(isSign || afterSign)
  })

  return { words: joined, splitByShell }
}

interface Walk {
  take(word: string): Promise<void>
  readonly globals: Record<string, string>
  /** Flags that may stand here. */
  flags(): Flags
  /** The flag whose value comes next. */
  // biome-ignore lint/suspicious/noExplicitAny: each flag has its own type.
  pending(): Flag<any> | undefined
  /** What a word that is not a flag may be. */
  expected(): ExpectedAtCursor
}

function createWalk(nouns: readonly Noun[]): Walk {
  let content: Verb | VerbGroup | undefined
  let position = 0
  let pendingName: string | undefined
  const globals: Record<string, string> = {}
  const flags = (): Flags => ({
    ...GLOBAL_FLAGS,
    ...(content && !isGroup(content) ? content.flags : undefined),
  })

  return {
    globals,
    flags,
    pending: () => (pendingName === undefined ? undefined : flags()[pendingName]),
    async take(word) {
      if (pendingName !== undefined) {
        if (pendingName in GLOBAL_FLAGS) globals[pendingName] = word

        pendingName = undefined
      } else if (word.startsWith('-')) {
        const [name, value] = findFlag(word, flags())
        if (name === undefined) return
        if (value === undefined) pendingName = flags()[name]?.placeholder ? name : undefined
        else if (name in GLOBAL_FLAGS) globals[name] = value
      } else if (content === undefined) {
        content = await nouns.find(({ name }) => name === word)?.load()
        if (content === undefined) position = Number.POSITIVE_INFINITY
      } else if (isGroup(content)) {
        content = content.verbs.find((each) => isCalled(each, word)) ?? content
      } else {
        position++
      }
    },
    expected() {
      if (position === Number.POSITIVE_INFINITY) return { kind: 'nothing' }

      const below = content === undefined ? nouns : isGroup(content) ? content.verbs : undefined
      if (below) {
        return {
          kind: 'words',
          candidates: below.map(({ name, summary }) => ({ word: name, summary })),
        }
      }

      const args = Object.values((content as Verb).args ?? {})
      const argument = args[position] ?? (args.at(-1)?.rest ? args.at(-1) : undefined)
      return argument?.complete
        ? { kind: 'value', complete: argument.complete }
        : { kind: 'nothing' }
    },
  }
}

function isCalled(command: Verb | VerbGroup, word: string): boolean {
  return command.name === word || (!isGroup(command) && command.aliases?.includes(word) === true)
}

function placeOf(last: string, walk: Walk): Omit<CursorContext, 'globals' | 'kept'> {
  const pending = walk.pending()
  if (pending) return valuePlace(last, '', pending)

  const assigned = last.startsWith('--') ? last.indexOf('=') : -1
  if (assigned > 0) {
    const [name] = findFlag(last, walk.flags())
    const flag = name === undefined ? undefined : walk.flags()[name]
    if (flag) return valuePlace(last.slice(assigned + 1), last.slice(0, assigned + 1), flag)
    return { current: last, prefix: '', expected: { kind: 'nothing' } }
  }

  if (last.startsWith('-')) return { current: last, prefix: '', expected: flagWords(walk.flags()) }
  return { current: last, prefix: '', expected: walk.expected() }
}

function valuePlace(
  typed: string,
  before: string,
  // biome-ignore lint/suspicious/noExplicitAny: each flag has its own type.
  flag: Flag<any>,
): Omit<CursorContext, 'globals' | 'kept'> {
  const comma = Array.isArray(flag.absent) ? typed.lastIndexOf(',') + 1 : 0
  const expected: ExpectedAtCursor = flag.complete
    ? { kind: 'value', complete: flag.complete }
    : { kind: 'nothing' }

  return { current: typed.slice(comma), prefix: before + typed.slice(0, comma), expected }
}

function flagWords(flags: Flags): ExpectedAtCursor {
  const candidates = Object.entries(flags).map(([key, flag]) => {
    const long = flagName(key)
    const word = flag.negatable && flag.absent !== false ? `--no-${long}` : `--${long}`
    return { word, summary: flag.summary }
  })

  const aliases = Object.values(flags).flatMap(({ alias, summary }) =>
    alias ? [{ word: `--${alias}`, summary }] : [],
  )

  return {
    kind: 'words',
    candidates: [...candidates, ...aliases, { word: '--help', summary: 'show help' }],
  }
}
