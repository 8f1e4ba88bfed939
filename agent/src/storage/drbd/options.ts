/**
 * Validates the DRBD options of a storage class or volume, such as `net.ping-int`; DRBD's tools
 * check the names. Options that the driver sets cannot be overridden, because a wrong value loses
 * data or disconnects peers. Pure.
 */
import { KeelsonError } from '@keelson/shared/errors'

/** Sections of a resource that take options, in the order in which they are written. */
export const OPTION_SECTIONS = ['options', 'net', 'disk'] as const

/** A section of a resource file: `options` (resource), `net` (connections) or `disk`. */
export type OptionSection = (typeof OPTION_SECTIONS)[number]

/** Options by section, then by name. */
export type OptionTable = Readonly<Record<OptionSection, Readonly<Record<string, string>>>>

const RESERVED: ReadonlySet<string> = new Set([
  'disk.size',
  'net.after-sb-0pri',
  'net.after-sb-1pri',
  'net.after-sb-2pri',
  'net.allow-two-primaries',
  'net.always-asbp',
  'net.cram-hmac-alg',
  'net.discard-my-data',
  'net.protocol',
  'net.rr-conflict',
  'net.shared-secret',
  'options.auto-promote',
  'options.on-no-quorum',
  'options.quorum',
])

/** Groups options by section. Throws INVALID_ARGUMENT for a malformed or reserved option. */
export function groupOptionsBySection(options: Readonly<Record<string, string>>): OptionTable {
  const table: Record<OptionSection, Record<string, string>> = { options: {}, net: {}, disk: {} }
  for (const [key, value] of Object.entries(options)) {
    const [, section, name] = /^(options|net|disk)\.([a-z][a-z0-9-]*)$/.exec(key) ?? []
    if (section === undefined || name === undefined) {
      throw invalidOption(key, `must start with one of ${OPTION_SECTIONS.join('., ')}.`)
    }

    if (RESERVED.has(key)) throw invalidOption(key, 'is set by Keelson and cannot be overridden')

    if (!/^[A-Za-z0-9][A-Za-z0-9._:/+-]*$/.test(value)) {
      throw invalidOption(key, `cannot have the value ${JSON.stringify(value)}`)
    }

    table[section as OptionSection][name] = value
  }

  return table
}

function invalidOption(key: string, problem: string): KeelsonError {
  return new KeelsonError('INVALID_ARGUMENT', `replication option ${key} ${problem}`)
}
