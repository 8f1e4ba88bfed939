/** Normalizes and hashes hardware facts: unknown values are dropped, and keys are sorted. */
import { createHash } from 'node:crypto'

/** `T` with every key that may be undefined made optional. */
export type Compact<T> = {
  [K in keyof T as undefined extends T[K] ? never : K]: T[K]
} & { [K in keyof T as undefined extends T[K] ? K : never]?: Exclude<T[K], undefined> }

/** The object without its undefined values: an absent key means "not known". */
export function compact<T extends object>(value: T): Compact<T> {
  const entries = Object.entries(value).filter(([, field]) => field !== undefined)
  return Object.fromEntries(entries) as Compact<T>
}

/** The PCI address of the last PCI device on a sysfs path. */
export function pciAddressOf(sysfsPath: string | undefined): string | undefined {
  const addresses = sysfsPath?.match(
    /(?<=\/)[0-9a-f]{4,}:[0-9a-f]{2}:[0-9a-f]{2}\.[0-9a-f](?=\/|$)/g,
  )

  return addresses?.at(-1)
}

/** SHA-256 of the canonical JSON of facts, lower-case hex; that of "null" without facts. */
export function factsHash(facts: unknown): string {
  return createHash('sha256').update(canonicalJson(facts)).digest('hex')
}

/** JSON with the keys of every object in order and no white space: equal values, equal text. */
export function canonicalJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(canonicalJson).join(',')}]`
  if (value === null || typeof value !== 'object') return JSON.stringify(value) ?? 'null'

  const entries = Object.entries(value)
    .filter(([, field]) => field !== undefined)
    .sort(([a], [b]) => (a < b ? -1 : 1))

  return `{${entries.map(([key, field]) => `${JSON.stringify(key)}:${canonicalJson(field)}`).join(',')}}`
}
