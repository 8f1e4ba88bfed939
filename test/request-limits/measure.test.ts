import type { JsonValue } from '@bufbuild/protobuf'
import { CheckSpecRequest } from '@keelson/shared/api'
import { descriptors, typeOf } from '@keelson/shared/fields'
import { missingLimits } from '@keelson/shared/proto-options'
import { measureRequest } from '@keelson/shared/request-limits'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { limitsIn, METHODS, pathOf, requestOfSize, toProtobuf } from './requests.ts'

const CREATE = typeOf('keelson.v1.CreateVolumeRequest')

function excesses(encoded: Buffer | string, type = CREATE): string[] {
  const found = measureRequest(type, encoded)?.excesses ?? []
  return [...found].map(([{ max, unit }, { path }]) => `${path}: ${max} ${unit}`)
}

it('every string, bytes, list and map field of a request declares its size limits', () => {
  expect(missingLimits(METHODS.map(({ parent }) => parent.file))).toEqual([])
})

it('a field without limits is reported, also in a nested message', () => {
  expect(missingLimits([descriptors().getFile('csi/csi.proto')!])).toEqual(
    expect.arrayContaining([
      'CreateVolumeRequest.name: max_length',
      'CreateVolumeRequest.volume_capabilities: max_items',
      'Topology.segments: max_items, max_key_length, max_length',
    ]),
  )
})

it('every limit allows its maximum and no more, in both protobuf and JSON', () => {
  for (const { input } of METHODS) {
    for (const limit of limitsIn(input)) {
      for (const size of [limit.max, limit.max + 1]) {
        const json = requestOfSize(limit, size)
        const expected = size > limit.max ? [{ path: pathOf(limit), size }] : []

        for (const encoded of [JSON.stringify(json), toProtobuf(input, json)]) {
          const found = measureRequest(input, encoded)?.excesses.values() ?? []
          expect([...found], `${input.name} ${pathOf(limit)}`).toEqual(expected)
        }
      }
    }
  }
})

it.each(['é', '語', '"', '\\', '\u0001'])('%j counts as one character', (character) => {
  for (const count of [512, 513]) {
    const json = { name: character.repeat(count) }
    expect(excesses(JSON.stringify(json))).toHaveLength(count - 512)
    expect(excesses(toProtobuf(CREATE, json))).toHaveLength(count - 512)
  }
})

it('no JSON value makes the size check miss a field that follows it', async () => {
  const long = `"sp\\u0065c" : { "storage_class":"${'a'.repeat(513)}"}`
  const key = fc.constantFrom('name', 'labels', 'spec', 'unknown')
  await fc.assert(
    fc.property(key, fc.jsonValue({ maxDepth: 4 }), fc.nat(2), (name, value, indent) => {
      const text = ` {"${name}":${JSON.stringify(value, undefined, indent)},\r\n${long}}`
      expect(excesses(text)).toContain('spec.storage_class: 512 characters')
    }),
    { numRuns: 500 },
  )
})

it('the size check leaves truncated JSON for the parser to reject', () => {
  const text = JSON.stringify({ name: 'a\n"', labels: { a: 'b' }, spec: { nodes: ['n'] }, x: [{}] })
  for (let end = 0; end < text.length; end++) expect(excesses(text.slice(0, end))).toEqual([])
})

it.each([
  ['an unknown JSON field', `{"x":[${'{},'.repeat(20_000)}1]}`, /unknown/],
  ['a mistyped JSON field', `{"name":[${'1,'.repeat(20_000)}1]}`, /mistyped/],
  ['duplicate JSON fields', `{${'"spec":{},'.repeat(20_000)}"name":""}`, /duplicate/],
  ['duplicate protobuf fields', Buffer.alloc(40_000, '0a00', 'hex'), /duplicate/],
  ['unknown protobuf fields', Buffer.alloc(40_000, '7800', 'hex'), /unknown/],
  ['nested arrays', '['.repeat(20_000), /nesting/],
  ['a field name', `{"${'x'.repeat(600)}":1}`, /field name/],
  ['a number', `{"spec":{"sizeBytes":${'9'.repeat(600)}}}`, /size_bytes/],
])('limits the size of %s', (_, encoded, problem) => {
  expect(excesses(encoded).join()).toMatch(problem)
})

it('limits the nesting of a Struct', () => {
  const type = typeOf('keelson.v1.CheckSpecRequest')
  const text = `{"spec":${'{"a":'.repeat(70)}1${'}'.repeat(71)}`
  const bytes = Buffer.from(
    CheckSpecRequest.encode(CheckSpecRequest.fromJSON(JSON.parse(text))).finish(),
  )

  expect(excesses(text, type)).toEqual(['spec: 64 levels of nesting'])
  expect(excesses(bytes, type)).toEqual(['spec: 64 levels of nesting'])
})

it('limits the total size of several lists, even if each is within its own limit', () => {
  const nodes: JsonValue = Array(1_000).fill('n')
  const requests = Array(256).fill({ spec: { nodes, rules: { nodes } } })
  const type = typeOf('keelson.v1.BatchCreateVolumesRequest')

  expect(excesses(JSON.stringify({ requests }), type).join()).toMatch('values per request')
})

it.each(['0a05', '12020a056161616161', '120100', '12010c'])('refuses the protobuf %s', (hex) => {
  expect(() => excesses(Buffer.from(hex, 'hex'))).toThrow(RangeError)
})
