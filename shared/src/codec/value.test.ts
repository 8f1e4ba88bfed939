import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import * as api from '../api/index.ts'
import { type FieldPath, fieldAt, pathsOf } from '../fields/index.ts'
import { codecName } from '../generator/fields.ts'
import { anyMessage, MESSAGES } from './fixture.ts'
import * as codecs from './index.ts'
import { createFieldReader } from './index.ts'

const API: Readonly<Record<string, unknown>> = { ...api }
const CODECS: Readonly<Record<string, unknown>> = { ...codecs }

/** What JSON has there; a list for what is below one. */
function inJson(json: unknown, path: readonly string[]): unknown {
  if (Array.isArray(json)) return json.flatMap((one) => inJson(one, path))

  const [name, ...rest] = path
  if (name === undefined || json === undefined) return json
  return inJson((json as Readonly<Record<string, unknown>>)[name], rest)
}

/** As readers have it. What JSON leaves out, also of a list, is absent. */
function plain(field: FieldPath, value: unknown): unknown {
  const { hidesZero, numberOf, type } = field
  if (Array.isArray(value)) {
    const present = value.map((one) => plain(field, one)).filter((one) => one !== undefined)
    return present.length > 0 ? present : undefined
  }

  if (value === undefined || value === '' || type === 'text' || type === 'group') {
    return value === '' ? undefined : value
  }

  if (type === 'word') return typeof value === 'string' ? numberOf(value) : value
  if (type === 'time' && typeof value === 'string') return Date.parse(value)
  return hidesZero && Number(value) === 0 ? undefined : Number(value)
}

const RESOURCES = MESSAGES.filter(
  ({ name, typeName }) => typeName === `keelson.v1.${name}` && `${name}ServiceService` in api,
).filter((message) => codecName(message) in CODECS)

it.each(RESOURCES)('reads every field of a $name as it appears in JSON', async (message) => {
  const codec = CODECS[codecName(message)] as codecs.Codec<object, unknown>
  const { toJSON } = API[message.name] as api.MessageFns<object>
  const paths = pathsOf(message.typeName)
  expect(paths.length).toBeGreaterThan(5)

  const readers = paths.flatMap((path) => {
    const field = fieldAt(message.typeName, path)
    return field.type === 'group' ? [] : [{ path, field, read: createFieldReader(codec, field) }]
  })

  await fc.assert(
    fc.property(anyMessage(message), (value) => {
      const record = codec.read(value, 'message')
      const json = toJSON(codec.write(record))
      const found = readers.map(({ field, path, read }) => [path, plain(field, read(record))])
      const expected = readers.map(({ field, path }) => [
        path,
        plain(field, inJson(json, path.split('.'))),
      ])

      expect(found).toEqual(expected)
    }),
    { numRuns: 30 },
  )
})

it('reads labels by key, without finding inherited properties such as "constructor"', () => {
  const read = (path: string, record: object) =>
    createFieldReader(
      codecs.objectMetaCodec as codecs.Writer,
      fieldAt('keelson.v1.ObjectMeta', path),
    )(record)

  const labels = { 'example.com/rack': 'r1' }
  expect(read('labels.example.com/rack', { labels })).toBe('r1')
  expect(read('labels.constructor', { labels })).toBeUndefined()
})
