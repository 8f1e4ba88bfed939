/**
 * Parses the command line and runs the command. A top-level command's subcommands are loaded just
 * before they are parsed, so no invocation pays for the others.
 */

import { Argument, Command, CommanderError } from 'commander'
import { usageError } from '../errors/index.ts'
import type { TextStream } from '../terminal/index.ts'
import { isGroup, type Noun, type Session, type Verb, type VerbGroup } from '../verb/index.ts'
import { flagName } from './flag-names.ts'
import { GLOBAL_FLAGS, type Globals, resolveGlobalFlags } from './global-flags.ts'
import { headingOf, introduction, WITHOUT_ALIASES } from './help.ts'
import { addFlags } from './options.ts'

/** What the parser needs around it. */
export interface ProgramOptions {
  readonly nouns: readonly Noun[]
  readonly version: string
  /** For help. */
  readonly stdout: TextStream
  /** Makes the session of the verb that is about to run. */
  openSession(globals: Globals): Session
}

/** Hints for commands that people try, by their first two words. */
const ADVICE: ReadonlyMap<string, string> = new Map([
  ['vm rename', 'names are permanent; use keelson vm update NAME --display-name TEXT'],
  ['placement explain', 'use keelson vm explain or keelson volume explain'],
  ['node maintenance', 'use keelson node maintenance enable NAME, and disable to end it'],
])

/**
 * Parses and runs one command line. Help and version are results, not errors. Raises what the verb
 * raises, and INVALID_ARGUMENT with a suggestion for what is not understood.
 */
export async function runProgram(words: readonly string[], options: ProgramOptions): Promise<void> {
  const program = createProgram(options)
  // With a value, --version is a flag of the command, which the global one would shadow.
  if (!/ --version[ =]\d/.test(words.join(' '))) {
    program.version(options.version, '-V, --version', 'print the version')
    program.options.at(-1)?.hideHelp()
  }

  try {
    await program.parseAsync(rewriteHelp(words), { from: 'user' })
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error
    if (error.exitCode === 0 || error.code === 'commander.help') return

    const [message = '', ...hints] = error.message.replace(/^error: /, '').split('\n')
    const isUnknown = error.code === 'commander.unknownCommand'
    const advice = isUnknown && ADVICE.get(words.slice(0, 2).join(' '))
    if (advice) throw usageError(message, advice)

    const noun = isUnknown && nounAfterVerb(words, options.nouns)
    if (noun) throw usageError(message, `the noun comes first: keelson ${noun} ${words[0]}`)

    const begun = isUnknown ? beginningWith(program, words) : []
    if (begun.length > 0) throw usageError(message, `Did you mean ${begun.join(' or ')}?`)
    throw usageError(message, ...hints.map((hint) => hint.replace(/^\((.*)\)$/, '$1')))
  }
}

/** The noun in a kubectl-style command such as "get volumes". */
function nounAfterVerb([, second]: readonly string[], nouns: readonly Noun[]): string | undefined {
  return nouns.find(({ name }) => [name, `${name}s`, `${name}es`].includes(second ?? ''))?.name
}

/** The commands that start with the first unrecognized word: "vol" suggests volume. */
function beginningWith(program: Command, words: readonly string[]): string[] {
  let commands = program.commands
  for (const word of words.filter((one) => !one.startsWith('-'))) {
    const known = commands.find((command) => command.name() === word)
    if (!known) return commands.map((one) => one.name()).filter((name) => name.startsWith(word))

    commands = known.commands
  }

  return []
}

/** "help volume create" is "volume create --help"; the parser itself would not load the verbs. */
function rewriteHelp(words: readonly string[]): string[] {
  if (words.length === 0) return ['--help']
  return words[0] === 'help' ? [...words.slice(1), '--help'] : [...words]
}

function createProgram({ nouns, stdout, openSession }: ProgramOptions): Command {
  const helpWidth = () => Math.min(stdout.columns ?? 100, 120)
  const program = new Command('keelson')
    .description(introduction())
    .usage('<noun> <verb> [name] [flags]')
    .helpOption('-h, --help', 'show help')
    .helpCommand(false)
    .exitOverride()
    // Errors go their own way, in the user's format; only help is written here.
    .configureOutput({
      writeOut: (text) => void stdout.write(text),
      writeErr: (text) => void stdout.write(text),
      outputError: () => undefined,
      getOutHelpWidth: helpWidth,
      getErrHelpWidth: helpWidth,
    })
    .configureHelp({ ...WITHOUT_ALIASES, showGlobalOptions: true })
    .addHelpText('after', '\nkeelson <noun> --help lists the verbs of a noun.')

  addFlags(program, GLOBAL_FLAGS)

  for (const noun of nouns) {
    program.addCommand(child(program, noun.name, noun.summary).helpGroup(noun.heading))
  }

  const open = () => openSession(resolveGlobalFlags(program.opts()))
  program.hook('preSubcommand', async (_, command) => {
    const noun = nouns.find(({ name }) => name === command.name())
    if (noun) fill(command, await noun.load(), open)
  })

  return program
}

/** A command that inherits how errors and help are handled. */
function child(parent: Command, name: string, summary: string): Command {
  const command = new Command(name).copyInheritedSettings(parent)
  return command.helpCommand(false).summary(summary).description(summary)
}

function fill(command: Command, content: Verb | VerbGroup, open: () => Session): void {
  if (!isGroup(content)) return fillVerb(command, content, open)

  for (const each of content.verbs) {
    const below = child(command, each.name, each.summary)
    fill(below, each, open)
    command.addCommand(below.helpGroup(headingOf(content, each.name)))
  }

  command.addHelpText('after', '\n<verb> --help shows its flags and examples.')

  // After the verbs, which would inherit it: they show the global flags.
  command
    .usage('<verb> [name] [flags]')
    .configureHelp({ ...WITHOUT_ALIASES, showGlobalOptions: false })
}

function fillVerb(command: Command, verb: Verb, open: () => Session): void {
  if (verb.aliases) command.aliases(verb.aliases)
  if (verb.description) command.description(`${verb.summary}\n\n${verb.description}`)

  for (const [name, { summary, required, rest }] of Object.entries(verb.args ?? {})) {
    const word = rest ? `${name}...` : name
    command.addArgument(new Argument(required ? `<${word}>` : `[${word}]`, summary))
  }

  const warnings: string[] = []
  addFlags(command, verb.flags ?? {}, warnings)

  const examples = verb.examples.map((example) => `  keelson ${example}`)
  command.addHelpText('after', `\nExamples:\n${examples.join('\n')}`)
  command.action(async (...values: unknown[]) => {
    const names = Object.keys(verb.args ?? {})
    const args = Object.fromEntries(names.map((name, index) => [name, values[index]]))
    const given = command.opts()
    for (const [name, flag] of Object.entries(verb.flags ?? {})) {
      if (flag.required && given[name] === undefined) {
        throw usageError(
          `required option '--${flagName(name)} <${flag.placeholder}>' not specified`,
        )
      }
    }

    const flags = Object.fromEntries(
      Object.entries(verb.flags ?? {}).map(([name, flag]) => [name, given[name] ?? flag.absent]),
    )

    const session = open()
    // Checked first, so that nothing is changed by a command whose result cannot be printed.
    if (session.format === 'csv' && (!(verb.name === 'list' || verb.printsCsv) || flags.watch)) {
      throw usageError('-o csv works only with list commands, and not with --watch')
    }

    for (const warning of warnings) session.progress.warn(warning)
    await verb.run({ args, flags, session })
  })
}
