/** Turns flag declarations into the parser's options. */
import { KeelsonError } from '@keelson/shared/errors'
import { type Command, Option } from 'commander'
import { usageError } from '../errors/index.ts'
import type { Flags } from '../verb/index.ts'
import { type FlagSpelling, flagName, spellingOf } from './flag-names.ts'

/** Adds the flags. Parsing appends warnings about their values to `warnings`. */
export function addFlags(command: Command, flags: Flags, warnings: string[] = []): void {
  for (const [key, flag] of Object.entries(flags)) {
    if (flag.negatable) addNegatable(command, flagName(key), flag)
    else command.addOption(optionOf(spellingOf(key, flag), flag, warnings))
  }
}

/** The help shows the form that is not the default. */
function addNegatable(command: Command, long: string, flag: Flags[string]): void {
  const { absent, alias, summary } = flag
  // Commander stores the value under the last name, so the alias comes first.
  const on = alias ? `--${alias}, --${long}` : `--${long}`
  const off = alias ? `--${negate(alias)}, --no-${long}` : `--no-${long}`

  command.addOption(new Option(on, summary).default(absent).hideHelp(absent !== false))
  command.addOption(new Option(off, summary).hideHelp(absent === false))
}

function negate(name: string): string {
  return name.startsWith('no-') ? name.slice('no-'.length) : `no-${name}`
}

function optionOf({ long, short }: FlagSpelling, flag: Flags[string], warnings: string[]): Option {
  const names = short ? `-${short}, --${long}` : `--${long}`
  if (flag.placeholder === '') return new Option(names, flag.summary)

  // Required flags are checked when the command runs, or the parser would not report a misspelling.
  const summary = flag.required ? `${flag.summary} (required)` : flag.summary
  return new Option(`${names} <${flag.placeholder}>`, summary).argParser((text, before) => {
    try {
      const value = flag.parse(text, before ?? flag.absent)
      const warning = flag.warning?.(text)
      if (warning) warnings.push(`--${long}: ${warning}`)
      return value
    } catch (error) {
      if (!(error instanceof KeelsonError)) throw error
      throw usageError(`--${long}: ${error.message}`, ...error.details)
    }
  })
}
