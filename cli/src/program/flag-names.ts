/** The spellings of a flag, for the parser and for completion. */
import type { Flags } from '../verb/index.ts'
import { COMMON_FLAGS } from './vocabulary.ts'

/** Names without dashes. */
export interface FlagSpelling {
  readonly long: string
  readonly short: string | undefined
}

/** The long name of a flag: "poolSelector" is "pool-selector". */
export function flagName(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)
}

/** The current spelling of a flag, and then the former one if it was renamed. */
export function spellingsOf(key: string, flag: Flags[string]): [FlagSpelling, ...FlagSpelling[]] {
  const long = flag.name ?? flagName(key)
  const short = COMMON_FLAGS[long]?.short
  if (flag.name === undefined) return [{ long, short: short ?? flag.short }]

  return [
    { long, short },
    { long: flagName(key), short: flag.short },
  ]
}

/** The key of the flag that a word names, and its value if the word has one. */
export function findFlag(word: string, flags: Flags): [key: string | undefined, value?: string] {
  for (const [key, flag] of Object.entries(flags)) {
    for (const { long, short } of spellingsOf(key, flag)) {
      if (word === `--${long}` || (short && word === `-${short}`)) return [key]
      if (word.startsWith(`--${long}=`)) return [key, word.slice(word.indexOf('=') + 1)]
      if (short && word.startsWith(`-${short}`)) return [key, word.slice(2)]
    }
  }

  return [undefined]
}
