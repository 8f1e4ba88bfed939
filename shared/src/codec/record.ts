/**
 * Combinators for codecs between protobuf and domain types. Most codecs are generated
 * (`shared/src/generator`) as a table of fields, which the compiler checks for completeness.
 * Decoding is strict: an unknown enum or unsafe size is INVALID_ARGUMENT with the field's path.
 * Encoding cannot fail, because domain values are valid by construction.
 */
import { KeelsonError } from '../errors/index.ts'
import { mapValues } from '../model/index.ts'

/** Both directions of one mapping. `P` is ts-proto's type, `D` the domain's. */
export interface Codec<P, D> {
  /** Raises INVALID_ARGUMENT with `path` in its message. */
  read(value: P, path: string): D
  write(value: D): P
  /** Codecs of the fields of a message, or of those in a list: one can be written by itself. */
  readonly fields?: Readonly<Record<string, Codec<unknown, unknown>>>
}

function fieldsOf<P, D>({ fields }: Codec<P, D>): Pick<Codec<P, D>, 'fields'> {
  return fields ? { fields } : {}
}

/** Refuses a value that came over the wire. */
export function invalid(path: string, problem: string): never {
  throw new KeelsonError('INVALID_ARGUMENT', `${path}: ${problem}`)
}

const itself = <T>(value: T): T => value

function same<T>(): Codec<T, T> {
  return { read: itself, write: itself }
}

/** Text as it is. */
export const text: Codec<string, string> = same<string>()
/** A boolean as it is. */
export const bool: Codec<boolean, boolean> = same<boolean>()
/** A 32-bit integer or a double as it is. */
export const number: Codec<number, number> = same<number>()
/** Raw bytes. */
export const bytes: Codec<Buffer, Uint8Array> = {
  read: (message) => message,
  write: ({ buffer, byteLength, byteOffset }) => Buffer.from(buffer, byteOffset, byteLength),
}
/** Plain data, in words that only those know whose data it is. */
export const plain: Codec<object, object> = same<object>()
/** A list of texts. */
export const texts: Codec<string[], readonly string[]> = {
  read: (value) => value,
  write: (value) => [...value],
}
/** A list of numbers. */
export const numbers: Codec<number[], readonly number[]> = {
  read: (value) => value,
  write: (value) => [...value],
}
/** A string map, labels above all. */
export const textMap: Codec<Record<string, string>, Readonly<Record<string, string>>> = {
  read: (value) => value,
  write: (value) => ({ ...value }),
}

/**
 * A 64-bit integer as a JavaScript number: exact up to 2^53-1, which is 8 PiB for one
 * object; more is refused, never rounded.
 */
export const int64: Codec<bigint, number> = {
  read(value, path) {
    const near = Number(value)
    if (Math.abs(near) > Number.MAX_SAFE_INTEGER) {
      invalid(path, `${value} does not fit 53 bits (largest: 9007199254740991)`)
    }

    return near
  },
  write: (value) => BigInt(Math.trunc(value)),
}

/** A map of counts. */
export const int64Map: Codec<Record<string, bigint>, Readonly<Record<string, number>>> = {
  read: (value, path) => mapValues(value, (item, key) => int64.read(item, `${path}.${key}`)),
  write: (value) => mapValues(value, int64.write),
}

export const numberMap: Codec<Record<string, number>, Readonly<Record<string, number>>> = {
  read: (value) => value,
  write: (value) => ({ ...value }),
}

/** A timestamp as milliseconds since the Unix epoch. */
export const time: Codec<Date | undefined, number> = {
  read: (value, path) => value?.getTime() ?? invalid(path, 'timestamp is missing'),
  write: (value) => new Date(value),
}

/** A timestamp that may be absent. */
export const optionalTime: Codec<Date | undefined, number | undefined> = {
  read: (value) => value?.getTime(),
  write: (value) => (value === undefined ? undefined : new Date(value)),
}

/** A field that may be absent on both sides. */
export function optional<P, D>(codec: Codec<P, D>): Codec<P | undefined, D | undefined> {
  return {
    ...fieldsOf(codec),
    read: (value, path) => (value === undefined ? undefined : codec.read(value, path)),
    write: (value) => (value === undefined ? undefined : codec.write(value)),
  }
}

/** A nested message that the domain requires; one that is missing means `fallback`, if given. */
export function required<P, D>(codec: Codec<P, D>, fallback?: D): Codec<P | undefined, D> {
  return {
    ...fieldsOf(codec),
    read: (value, path) =>
      value === undefined ? (fallback ?? invalid(path, 'is missing')) : codec.read(value, path),
    write: (value) => codec.write(value),
  }
}

/** A codec that is not there yet: that of a message which has others of its kind. */
export function later<P, D>(codec: () => Codec<P, D>): Codec<P, D> {
  return {
    read: (value, path) => codec().read(value, path),
    write: (value) => codec().write(value),
  }
}

/** What a message has one of: `{ $case: 'volume', value }` is `{ type: 'Volume', volume }`. */
export function choice<P extends { readonly $case: string }, D extends { readonly type: string }>(
  codecs: Readonly<Record<P['$case'], Codec<unknown, unknown>>>,
): Codec<P | undefined, D> {
  const cases = Object.entries<Codec<unknown, unknown>>(codecs).map(([name, codec]) => ({
    name,
    codec,
    type: `${name[0]?.toUpperCase()}${name.slice(1)}`,
  }))

  return {
    read(message, path) {
      const found = cases.find(({ name }) => name === message?.$case)
      if (!found) return invalid(path, `is missing: ${cases.map(({ name }) => name).join(' or ')}`)

      const { value } = message as unknown as { readonly value: unknown }
      const read = found.codec.read(value, `${path}.${found.name}`)
      return { type: found.type, [found.name]: read } as unknown as D
    },
    write(choice) {
      const { codec, name } = cases.find(({ type }) => type === choice.type)!
      const value = codec.write((choice as Readonly<Record<string, unknown>>)[name])
      return { $case: name, value } as unknown as P
    },
  }
}

/** A list of messages. */
export function list<P, D>(codec: Codec<P, D>): Codec<P[], readonly D[]> {
  return {
    ...fieldsOf(codec),
    read: (values, path) => values.map((value, index) => codec.read(value, `${path}[${index}]`)),
    write: (values) => values.map((value) => codec.write(value)),
  }
}

/** A list or map that is absent in the domain when it is empty. */
export function unlessEmpty<P extends object, D>(codec: Codec<P, D>): Codec<P, D | undefined> {
  return {
    ...fieldsOf(codec),
    read: (value, path) => (Object.keys(value).length === 0 ? undefined : codec.read(value, path)),
    // Written, an empty list is an empty map as well.
    write: (value) => codec.write(value ?? ([] as D)),
  }
}

/** A field whose zero value on the wire, `unset`, means `fallback`. */
export function defaulting<P, D>(codec: Codec<P, D>, unset: P, fallback: D): Codec<P, D> {
  return {
    read: (value, path) => (value === unset ? fallback : codec.read(value, path)),
    write: codec.write,
  }
}

/** A field that is absent in the domain when it has its zero value on the wire, `unset`. */
export function unless<P extends string | number | bigint | boolean, D>(
  unset: P,
  codec: Codec<P, D>,
): Codec<P, D | undefined> {
  return {
    read: (value, path) => (value === unset ? undefined : codec.read(value, path)),
    write: (value) => (value === undefined ? unset : codec.write(value)),
  }
}

/** A text that is one of a few words. */
export function word<D extends string>(...words: readonly D[]): Codec<string, D> {
  return {
    read: (value, path) =>
      words.find((known) => known === value) ??
      invalid(path, `"${value}" is not one of ${words.join(', ')}`),
    write: (value) => value,
  }
}

/**
 * An enum as a union of words. The table names every number of the proto enum but the zero
 * (`…_UNSPECIFIED`), which is refused on reading.
 */
export function oneOf<N extends number, D extends string>(
  table: Readonly<Record<Exclude<N, 0 | -1>, D>>,
): Codec<N, D> {
  const byNumber = new Map<number, D>(
    Object.entries<D>(table).map(([key, word]) => [Number(key), word]),
  )

  const byWord = new Map<D, N>([...byNumber].map(([key, word]) => [word, key as N]))
  return {
    read: (value, path) =>
      byNumber.get(value) ??
      invalid(
        path,
        value === 0 ? 'is missing' : `unknown value ${value}, probably from a newer release`,
      ),
    write: (word) => byWord.get(word) as N,
  }
}

/** One codec per field; a field missing on either side is a compile error. */
export type Fields<P, D> = {
  readonly [K in keyof P | keyof D]-?: K extends keyof P & keyof D
    ? Codec<P[K], D[K] | (undefined extends D[K] ? undefined : never)>
    : never
}

/** A message as a domain object of the same field names. Absent optionals stay absent keys. */
export function record<P extends object, D extends object>(fields: Fields<P, D>): Codec<P, D> {
  const table = Object.entries(fields as Record<string, Codec<unknown, unknown>>).map(
    ([name, { read, write }]) => ({ name, step: `.${name}`, read, write }),
  )

  return {
    fields: fields as Codec<P, D>['fields'] & object,
    read(message, path) {
      const result: Record<string, unknown> = {}
      for (const { name, read, step } of table) {
        const told = (message as Record<string, unknown>)[name]
        const value = read === itself ? told : read(told, path + step)
        if (value !== undefined) result[name] = value
      }

      return result as D
    },
    write(value) {
      const result: Record<string, unknown> = {}
      for (const { name, write } of table) {
        const known = (value as Record<string, unknown>)[name]
        result[name] = write === itself ? known : write(known)
      }

      return result as P
    },
  }
}

/** A message of which one field has another name in the domain, where it comes last. */
export function called<P extends object, D>(
  wire: keyof P & string,
  name: string,
  codec: Codec<unknown, D>,
): Codec<P, D> {
  const moved = (from: string, to: string, message: object) => {
    const { [from]: value, ...others } = message as Record<string, unknown>
    return { ...others, [to]: value }
  }

  return {
    read: (message, path) => codec.read(moved(wire, name, message), path),
    write: (value) => moved(name, wire, codec.write(value) as object) as P,
  }
}
