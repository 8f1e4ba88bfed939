/**
 * Puts others in the place of texts that tell which machine something is: the same for the same,
 * as long, and of the same kind. Each character is moved within its own alphabet by a distance that
 * depends on what stands before it. So what begins alike still does, neighbours stay neighbours,
 * and nobody without the key can go back. Pure.
 */
import { createHmac } from 'node:crypto'

/** Veils texts with one key. Letter case and separators do not matter to what comes out. */
export interface Veil {
  /** A serial number or a name: letters become letters, digits digits. */
  word(text: string): string
  /** Hexadecimal digits with any separators; the first `kept`, such as a maker's, stay. */
  hex(text: string, kept: number): string
  /** An IP address; its first group stays, which tells private ones from others. */
  ip(text: string): string
}

/** A veil; without its key nothing can be unveiled, and no other recording agrees with it. */
export function createVeil(key: string | Buffer): Veil {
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
