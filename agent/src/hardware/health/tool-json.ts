/**
 * Lenient access to the JSON output of tools: numbers as strings, lists for single values, keys
 * that vary by release, and truncation. Unexpected values read as unknown.
 */

/** Parsed output; undefined if it is no JSON. */
export function parseJson(output: string): Json {
  try {
    return new Json(JSON.parse(output))
  } catch {
    return new Json(undefined)
  }
}

/** A value that may be anything, with ways to what it should be. */
export class Json {
  readonly value: unknown
  constructor(value: unknown) {
    this.value = value
  }

  /** What stands below these keys; of a list the first element is meant. */
  at(...keys: readonly string[]): Json {
    let value = this.value
    for (const key of keys) {
      if (Array.isArray(value)) value = value[0]

      value = isObject(value) ? fieldOf(value, key) : undefined
    }

    return new Json(value)
  }

  /** The elements of a list; a single value is a list of one. */
  list(): readonly Json[] {
    if (this.value === undefined || this.value === null) return []
    return (Array.isArray(this.value) ? this.value : [this.value]).map((one) => new Json(one))
  }

  /** The fields of an object, in its order. */
  entries(): readonly (readonly [key: string, value: Json])[] {
    const fields = isObject(this.value) ? Object.entries(this.value) : []
    return fields.map(([key, value]) => [key, new Json(value)])
  }

  /** A count or measure that is not negative, also when it is written as a text. */
  count(): number | undefined {
    const { value } = this
    const isNumber =
      typeof value === 'number' || (typeof value === 'string' && /^\d+(\.\d+)?$/.test(value))

    const count = isNumber ? Number(value) : Number.NaN
    return count >= 0 && Number.isFinite(count) ? count : undefined
  }

  /** A text with something in it. */
  text(): string | undefined {
    const text = typeof this.value === 'string' ? this.value.trim() : ''
    return text === '' ? undefined : text
  }

  /** A truth value. */
  flag(): boolean | undefined {
    return typeof this.value === 'boolean' ? this.value : undefined
  }
}

/** Releases of a tool write the same key as "Current value", "current value" or "current_value". */
function fieldOf(fields: Readonly<Record<string, unknown>>, key: string): unknown {
  if (Object.hasOwn(fields, key)) return fields[key]

  const other = Object.keys(fields).find(
    (name) => name.toLowerCase().replace(/[^a-z0-9]+/g, '_') === key,
  )

  return other === undefined ? undefined : fields[other]
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null
}
