/** Declares and parses a daemon's flags with commander, which also writes their help. */
import { Command, type CommanderError, type OptionValues } from '@commander-js/extra-typings'
import { KeelsonError } from '../errors/index.ts'

/** The parts of `--help` that are not flags. */
export interface ProgramText {
  readonly name: string
  readonly summary: string
  /** The forms of the command line, without the program's name. */
  readonly usages: readonly string[]
  /** Follows the flags. */
  readonly notes?: string
}

/** A program with `--help`, to which the caller adds flags. They are accepted in any position. */
export function defineProgram({ name, notes, summary, usages }: ProgramText) {
  return new Command(name)
    .description(summary)
    .usage(usages.join(`\n       ${name} `))
    .addHelpText('after', notes ? `\n${notes}` : '')
    .configureHelp({ helpWidth: 110 })
    .configureOutput({ outputError: () => {} })
    .exitOverride()
    .allowExcessArguments()
    .helpOption(false)
    .optionsGroup('Flags:')
    .option('-h, --help', 'print this help')
}

/** Parses `args` into flags and the remaining words. Raises INVALID_ARGUMENT. */
export function parseFlags<Flags extends OptionValues>(
  program: Command<[], Flags>,
  args: readonly string[],
): { values: Flags; positionals: string[] } {
  // After `--data $UNSET --check`, commander would take "--check" for the directory.
  const valueFlags = program.options.filter(({ required }) => required).map(({ long }) => long)
  const bare = args.find((arg, at) => valueFlags.includes(arg) && args[at + 1]?.startsWith('--'))
  if (bare) throw new KeelsonError('INVALID_ARGUMENT', `${bare} needs a value`)

  try {
    program.parse(args, { from: 'user' })
  } catch (error) {
    const problem = (error as CommanderError).message.replace(/^error: /, '').replace('\n', ' ')
    throw new KeelsonError('INVALID_ARGUMENT', problem)
  }

  return { values: program.opts(), positionals: program.args }
}

/** What `--help` prints. */
export function helpOf<Flags extends OptionValues>(program: Command<[], Flags>): string {
  let text = ''
  program.configureOutput({ writeOut: (part) => (text += part) }).outputHelp()
  return text
}

/** Collects the values of a flag that may be repeated. */
export function repeated(value: string, earlier: readonly string[] | undefined): string[] {
  return [...(earlier ?? []), value]
}
