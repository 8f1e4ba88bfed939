/**
 * Replaces identifiers in a hardware recording with deterministic pseudonyms of the same length and
 * format. Each character shifts within its alphabet by a keyed distance that depends on the
 * preceding text, which preserves common prefixes and adjacent values. Irreversible without the
 * key. Pure.
 */
import { createHmac } from 'node:crypto'

/** Pseudonymizes text with one key, regardless of letter case and separators. */
export interface Pseudonymizer {
  /** A serial number or a name: letters become letters, digits digits. */
  word(text: string): string
  /** Hexadecimal digits with any separators; the first `kept`, such as a maker's, stay. */
  hex(text: string, kept: number): string
  /** An IP address; the first group is kept so that private addresses stay recognizable. */
  ip(text: string): string
}

/** Its pseudonyms cannot be reversed without the key, and match those of no other recording. */
export function createPseudonymizer(key: string | Buffer): Pseudonymizer {
  /** From 1 to `size` - 1: never 0, so that no character stays. */
  function distance(size: number, before: string): number {
    return 1 + (createHmac('sha256', key).update(before).digest().readUInt32BE(0) % (size - 1))
  }

  function move(text: string, alphabetOf: (char: string) => string, kept = 0): string {
    const isUpper = /[A-Z]/.test(text) && !/[a-z]/.test(text)
    let before = ''
    return text.replace(/[a-z0-9]/gi, (char) => {
      const lower = char.toLowerCase()
      const alphabet = alphabetOf(lower)
      const steps = before.length < kept ? 0 : distance(alphabet.length, before)
      const moved = alphabet[(alphabet.indexOf(lower) + steps) % alphabet.length]!
      before += lower
      return isUpper || char !== lower ? moved.toUpperCase() : moved
    })
  }

  return {
    word: (text) => move(text, (char) => (/\d/.test(char) ? DIGITS : LETTERS)),
    hex: (text, kept) => move(text, () => HEX, kept),
    ip(text) {
      if (text.includes(':')) return move(text, () => HEX, text.indexOf(':'))

      const [first = '', ...rest] = text.split('.')
      const groups = [first]
      for (const group of rest) {
        // As many digits as before, and still a number below 256.
        const [least, size] = RANGES[group.length - 1] ?? [0, 10]
        const moved = (Number(group) - least + distance(size, groups.join('.'))) % size
        groups.push(String(least + moved))
      }

      return groups.join('.')
    },
  }
}

const DIGITS = '0123456789'
const LETTERS = 'abcdefghijklmnopqrstuvwxyz'
const HEX = '0123456789abcdef'
const RANGES = [
  [0, 10],
  [10, 90],
  [100, 156],
] as const
