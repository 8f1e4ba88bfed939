/** Records the commands of a release's CLI. */
import { join } from 'node:path'
import {
  type Flags,
  isGroup,
  type Noun,
  type Verb,
  type VerbGroup,
} from '../../cli/src/verb/index.ts'

export interface RecordedCommand {
  /** Its name, and then its aliases. */
  readonly names: readonly string[]
  /** Every spelling. One that takes a value ends with "=". */
  readonly flags: readonly string[]
  readonly examples: readonly string[]
}

/** The commands of a checkout. */
export async function recordCommands(checkout: string): Promise<RecordedCommand[]> {
  const { nouns }: { nouns: readonly Noun[] } = await import(
    join(checkout, 'cli/src/commands/index.ts')
  )

  const commands = await Promise.all(nouns.map(async ({ load }) => recordBelow('', await load())))
  return commands.flat()
}

function recordBelow(prefix: string, command: Verb | VerbGroup): RecordedCommand[] {
  if (isGroup(command)) {
    return command.verbs.flatMap((one) => recordBelow(`${prefix}${command.name} `, one))
  }

  const { aliases = [], examples, flags = {}, name } = command
  return [
    { names: [name, ...aliases].map((one) => prefix + one), flags: flagSpellings(flags), examples },
  ]
}

function flagSpellings(flags: Flags): string[] {
  return Object.entries(flags).flatMap(([key, { alias, negatable, placeholder, short }]) => {
    const long = key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)
    const names = [long, alias, negatable && `no-${long}`].filter(Boolean).map((one) => `--${one}`)
    if (short) names.push(`-${short}`)

    return names.map((one) => (placeholder === '' ? one : `${one}=`))
  })
}
