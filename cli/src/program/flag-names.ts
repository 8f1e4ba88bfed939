/** The names of a flag, for the parser and for completion. */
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

/** How the flag with this key is written. */
export function spellingOf(key: string, flag: Flags[string]): FlagSpelling {
  const long = flagName(key)
  return { long, short: COMMON_FLAGS[long]?.short ?? flag.short }
}

/** The key of the flag that a word names, and its value if the word has one. */
export function findFlag(word: string, flags: Flags): [key: string | undefined, value?: string] {
  for (const [key, flag] of Object.entries(flags)) {
    const { long, short } = spellingOf(key, flag)
    if (word === `--${long}` || (short && word === `-${short}`)) return [key]
    if (word.startsWith(`--${long}=`)) return [key, word.slice(word.indexOf('=') + 1)]
    if (short && word.startsWith(`-${short}`)) return [key, word.slice(2)]
  }

  return [undefined]
}
