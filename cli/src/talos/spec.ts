/**
 * Reads typed values from the parsed YAML of Talos resources, whose scalars are all strings. A
 * missing value is unknown, never an error.
 */

/** Content of a resource. */
export type Spec = Readonly<Record<string, unknown>>

/** A mapping; an empty one for anything else. */
export function asRecord(value: unknown): Spec {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Spec) : {}
}

/** The texts of a list; none for anything else. */
export function asTexts(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.filter((each) => typeof each === 'string') : []
}

/** A text with at least one character, below these keys, in whichever spelling they are written. */
export function textOf(spec: Spec, ...keys: readonly string[]): string | undefined {
  const value = keys.reduce<unknown>((within, key) => fieldOf(asRecord(within), key), spec)
  return typeof value === 'string' && value !== '' ? value : undefined
}

/** Talos 1.7 wrote "partitionIndex" where later releases write "partition_index". */
function fieldOf(spec: Spec, key: string): unknown {
  if (Object.hasOwn(spec, key)) return spec[key]

  const other = Object.keys(spec).find((name) => spelling(name) === spelling(key))
  return other === undefined ? undefined : spec[other]
}

function spelling(key: string): string {
  return key.replaceAll('_', '').toLowerCase()
}

/** A whole number that is not negative. */
export function asWholeNumber(spec: Spec, ...keys: readonly string[]): number | undefined {
  const text = textOf(spec, ...keys)
  if (text === undefined || !/^\d+$/.test(text)) return undefined

  const value = Number(text)
  return Number.isSafeInteger(value) ? value : undefined
}

/** "true" or "false". */
export function asBoolean(spec: Spec, ...keys: readonly string[]): boolean | undefined {
  const text = textOf(spec, ...keys)
  return text === 'true' ? true : text === 'false' ? false : undefined
}
