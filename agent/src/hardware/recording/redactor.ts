/**
 * Replaces serial numbers, addresses and other identifying values throughout a hardware recording:
 * in text, file names and binary tables. Pure.
 */

import type { Pseudonymizer } from './pseudonyms.ts'
import type { SecretKind, Secrets } from './secrets.ts'

/** Replaces every secret in a text. */
export type Redact = (text: string) => string

/** Digits that identify the vendor: three bytes, which in a WWN follow the format digit. */
const KEPT = { hex: 0, mac: 6, wwn: 7 } as const

/** A function that replaces `secrets`. */
export function createRedactor(secrets: Secrets, veil: Pseudonymizer): Redact {
  const kinds = new Map<string, SecretKind | 'coded'>()
  const patterns: string[] = []

  // The longest first: one may be part of another.
  const all = [...secrets].sort(([a], [b]) => b.length - a.length)
  for (const [secret, kind] of all) {
    kinds.set(bare(secret), kind)
    patterns.push(patternOf(secret, kind))
    if (kind !== 'word') continue

    // NVMe disks without a name of their own are called by the codes of their serial number.
    const code = Buffer.from(secret, 'latin1').toString('hex')
    for (const form of [code, codeOf(secret.toUpperCase())]) {
      kinds.set(form, 'coded')
      patterns.push(form)
    }
  }

  if (patterns.length === 0) return (text) => text

  const any = new RegExp(patterns.join('|'), 'gi')
  const known = new Map<string, string>()

  const replace = (found: string): string => {
    const kind = kinds.get(bare(found))

    switch (kind) {
      case 'hex':
      case 'mac':
      case 'wwn':
        return veil.hex(found, KEPT[kind])
      case 'ip':
        return veil.ip(found)
      case 'coded':
        return codeOf(veil.word(Buffer.from(found, 'hex').toString('latin1')))
      default:
        return veil.word(found)
    }
  }

  return (text) =>
    text.replace(any, (found) => {
      const replaced = known.get(found) ?? replace(found)
      known.set(found, replaced)
      return replaced
    })
}

function codeOf(text: string): string {
  return Buffer.from(text, 'latin1').toString('hex')
}

/** A text without what others write in it: blanks become "_", addresses lose their colons. */
function bare(text: string): string {
  return text.toLowerCase().replace(/[^a-z0-9]/g, '')
}

function patternOf(secret: string, kind: SecretKind): string {
  if (kind in KEPT) return (bare(secret).match(/../g) ?? []).join('[:-]?')

  const literal = secret.replace(/[^a-z0-9]/g, (char) => (char === ' ' ? '[ _]' : `\\${char}`))
  return kind === 'word' ? literal : `(?<![a-z0-9])${literal}(?![a-z0-9])`
}
