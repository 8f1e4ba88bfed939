/** Specs that take one field of an app at a time to a limit of its schema. */
import type { AppSchema } from '@keelson/shared/apps'

/** A value in which the field at `path` is at a limit. */
export interface Variant {
  readonly path: string
  readonly value: unknown
}

type Fields = Readonly<Record<string, unknown>>

/** Variants of `value`. Rules across fields may refuse some of them. */
export function atLimits(schema: AppSchema, given: unknown, path = 'spec'): Variant[] {
  const value = given ?? schema.default
  const { additionalProperties, items, properties } = schema
  const own = (...values: unknown[]) =>
    values.filter((one) => one !== undefined).map((one) => ({ path, value: one }))

  const inner = (field: AppSchema, key: string, sample: unknown) =>
    atLimits(field, sample, `${path}.${key}`).map((variant) => ({
      path: variant.path,
      value: { ...(value as Fields), [key]: variant.value },
    }))
  if (properties) {
    return Object.entries(properties).flatMap(([key, field]) =>
      inner(field, key, (value as Fields | undefined)?.[key]),
    )
  }

  if (additionalProperties) {
    const [[key, sample] = []] = Object.entries(value ?? {})
    if (key === undefined) return []

    const most = times(schema.maxProperties, (index) => [index ? `${key}${index}` : key, sample])
    const odd = { ...(value as Fields), 'A_b.-c': sample }
    return [...own({}, Object.fromEntries(most), odd), ...inner(additionalProperties, key, sample)]
  }

  if (items) {
    const [sample = 'a', ...rest] = Array.isArray(value) ? value : []
    const variants = atLimits(items, sample, `${path}[0]`)
    return [
      ...own(
        [],
        times(schema.maxItems, (index) => numbered(sample, index)),
      ),
      ...variants.map((variant) => ({ ...variant, value: [variant.value, ...rest] })),
    ]
  }

  if (Array.isArray(schema.enum)) return own(schema.enum[0], schema.enum.at(-1))
  if (schema.type === 'boolean') return own(!value)
  if (schema.type === 'integer') return own(schema.minimum, schema.maximum)
  if (schema.type !== 'string' || !schema.maxLength) return []
  return own(lengthened(String(value ?? ''), Number(schema.maxLength)))
}

function times<T>(count: unknown, create: (index: number) => T): T[] {
  return Array.from({ length: Number(count ?? 1) }, (_, index) => create(index))
}

function numbered(sample: unknown, index: number): unknown {
  if (typeof sample === 'string') return index ? `${sample}${index}` : sample

  const { name } = sample as Fields
  return name === undefined ? sample : { ...(sample as Fields), name: numbered(name, index) }
}

/** Keeps the form of the text: a schedule gets spaces, and a name gets more DNS labels. */
function lengthened(text: string, length: number): string {
  if (text.includes(' ')) return text.replace(' ', ' '.repeat(length - text.length + 1))

  const filler = length > 63 ? `${'a'.repeat(40)}.` : 'a'
  return `${text.padEnd(length - 1, filler)}a`
}
