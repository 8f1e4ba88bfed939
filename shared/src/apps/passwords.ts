/**
 * Supplies passwords while an app's templates are rendered: reuses stored ones and generates
 * missing ones.
 */
import { createHash, randomInt } from 'node:crypto'

/** Passwords by their key in the Secret that stores them. */
export type Passwords = Readonly<Record<string, string>>

/** Hands out stored passwords and generates missing ones. */
export interface Keyring {
  get(name: string): string
  /** All passwords. Those of removed users are replaced, unless a template still uses them. */
  finish(removedUsers: readonly string[]): Passwords
}

const LETTERS = 'ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz23456789'
const LENGTH = 20
const SECRET_KEY = /^(?!\.$|\.\.)[\w.-]{1,253}$/

function generate(): string {
  return Array.from({ length: LENGTH }, () => LETTERS[randomInt(LETTERS.length)]).join('')
}

/** Keys that begin with "-" belong to no user. */
function keyOf(name: string): string {
  return SECRET_KEY.test(name) ? name : `-${createHash('sha256').update(name).digest('hex')}`
}

/** Starts from the stored passwords. */
export function createKeyring(stored: Passwords): Keyring {
  const passwords = new Map(Object.entries(stored))
  const used = new Set<string>()
  return {
    get(name) {
      const key = keyOf(name)
      const password = passwords.get(key) ?? generate()
      passwords.set(key, password)
      used.add(key)
      return password
    },
    finish(removedUsers) {
      for (const key of removedUsers.map(keyOf)) {
        if (!used.has(key)) passwords.set(key, generate())
      }

      return Object.fromEntries(passwords)
    },
  }
}

/** Names that had a password or were users before, and are not among the current users. */
export function formerUsers(
  stored: Passwords,
  previous: readonly string[],
  current: readonly string[],
): string[] {
  const names = new Set([...Object.keys(stored), ...previous.map(keyOf)])
  return [...names].filter((name) => !name.startsWith('-') && !current.includes(name)).sort()
}
