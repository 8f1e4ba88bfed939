/** Encodes and decodes OVSDB values: atoms, ["set", […]] and ["map", [[key, value], …]]. */

/** Columns of a row by name, as the server sent them. */
export type OvsRow = Readonly<Record<string, unknown>>

/** The members of a column; none of an empty one. References are the UUIDs of rows. */
export function decodeSet(value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) return value === undefined ? [] : [value]

  const [kind, content] = value as [unknown, unknown]
  if (kind === 'set' && Array.isArray(content)) return content.flatMap(decodeSet)
  return kind === 'uuid' ? [content] : []
}

/** The UUIDs of the rows that a column refers to; none for a column of another type. */
export function decodeReferences(value: unknown): readonly string[] {
  if (!Array.isArray(value)) return []

  const [kind, content] = value as [unknown, unknown]
  if (kind === 'set' && Array.isArray(content)) return content.flatMap(decodeReferences)
  return kind === 'uuid' ? [String(content)] : []
}

/** A column with texts by key. */
export function decodeStringMap(value: unknown): ReadonlyMap<string, string> {
  const pairs = Array.isArray(value) && value[0] === 'map' ? (value[1] as [string, string][]) : []
  return new Map(pairs)
}

/** Texts by key, to be written. */
export function mapOf(texts: Readonly<Record<string, string | number>>): unknown {
  return ['map', Object.entries(texts)]
}

/** Several values, to be written. */
export function setOf(values: readonly unknown[]): unknown {
  return ['set', values]
}

/** A reference to an existing row. */
export function uuidRef(uuid: string): unknown {
  return ['uuid', uuid]
}

/** A reference to the row that the same transaction inserts as `name`. */
export function namedUuidRef(name: string): unknown {
  return ['named-uuid', name]
}
