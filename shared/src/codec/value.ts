/**
 * Reads one API field from a record without encoding the whole message, which keeps long listings
 * fast.
 */

import type { FieldPath, FieldStep } from '../fields/index.ts'
import type { Codec } from './record.ts'

/** What a field has: numbers for times, words and flags; undefined for nothing. */
export type Value = string | number | object | undefined

/** Writes the records of a kind. */
export type Writer = Pick<Codec<unknown, unknown>, 'fields' | 'write'>

type Read = (value: unknown) => Value

/** Reads a field of records; behind a list on the way it is the list of what its entries have. */
export function createFieldReader(
  codec: Writer,
  { steps, type }: FieldPath,
): (record: unknown) => Value {
  const plain = type === 'word' ? wordValue : plainValue
  const isGroup = type === 'group'
  return follow(codec, steps, (value, last) => {
    const written = last && !isGroup ? last.write(value) : value
    return Array.isArray(written) ? written.map(plain) : plain(written)
  })
}

/** Goes through the record as it is stored for as long as its codecs say how. */
function follow(
  codec: Writer | undefined,
  steps: readonly FieldStep[],
  end: (value: unknown, codec: Writer | undefined) => Value,
): Read {
  const [step, ...rest] = steps
  if (!step) return (value) => end(value, codec)

  const { choice, isKey, name } = step
  const isIndex = /^\d+$/.test(name)

  // The codec of a list has the fields of its entries.
  const inside = isIndex && codec?.fields ? codec : codec?.fields?.[name]
  if (codec && !(inside && choice === undefined)) {
    const read = follow(undefined, steps, end)
    return (value) => (value === undefined ? undefined : read(codec.write(value)))
  }

  const next = follow(inside, rest, end)

  const one: Read = (value) => {
    if (typeof value !== 'object' || value === null) return undefined
    if (choice !== undefined) return next(chosen(value, name, choice))
    return isKey && !Object.hasOwn(value, name) ? undefined : next((value as Fields)[name])
  }

  return isIndex ? one : (value) => (Array.isArray(value) ? valuesOf(value, one) : one(value))
}

/** What the entries of a list have, as one list however deep it is. */
function valuesOf(entries: readonly unknown[], read: Read): Value {
  const found: Value[] = []
  for (const entry of entries) {
    const value = read(entry)
    if (Array.isArray(value)) found.push(...value)
    else found.push(value)
  }

  return found
}

type Fields = Readonly<Record<string, unknown>>

function chosen(message: object, name: string, choice: string): unknown {
  const found = (message as Fields)[name] as { $case: string; value: unknown } | undefined
  return found?.$case === choice ? found.value : undefined
}

/** Of enums, 0 is not set, and what is below it is newer than this program. */
function wordValue(value: unknown): Value {
  return typeof value === 'number' && value > 0 ? value : undefined
}

function plainValue(value: unknown): Value {
  if (value === '' || value === null) return undefined
  if (value instanceof Date) return value.getTime()
  return typeof value === 'bigint' || typeof value === 'boolean' ? Number(value) : (value as Value)
}
