import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { fileURLToPath } from 'node:url'
import { createFileRegistry, fromBinary } from '@bufbuild/protobuf'
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { describe, expect, it } from 'vitest'
import { MESSAGES } from '../codec/fixture.ts'
import * as record from '../codec/record.ts'
import * as exceptions from './exceptions.ts'
import { mapMessageFields } from './fields.ts'
import { generateFiles } from './files.ts'

const BUF = fileURLToPath(import.meta.resolve('@bufbuild/buf/bin/buf'))
const NOTE = fileURLToPath(new URL('testdata/note.proto', import.meta.url))

const contract = fromBinary(FileDescriptorSetSchema, execFileSync(BUF, ['build', NOTE, '-o', '-']))
const files = new Map(
  generateFiles(
    [...createFileRegistry(contract).files].filter(({ name }) => name.endsWith('note')),
  ),
)

describe('the code generator, given the protobuf definition of a new resource kind', () => {
  it('generates the TypeScript types of the kind', () => {
    const [, ...types] = (files.get('model/note.ts') ?? '').split('\n\n')
    expect(`${types.join('\n\n')}`).toBe(`\
/** Who may read a note. */
export type NoteAudience = 'Author' | 'OnCall'

/** Identity. */
export interface NoteMeta {
  /** Its name. */
  readonly name: string
  /** When it was made. */
  readonly createdAt: number
  /** When it is to go. */
  readonly deletionRequestedAt?: number
}

/** What is wanted of a note. */
export interface NoteSpec {
  /** What it says. */
  readonly text: string
  /** Most bytes it may grow to. */
  readonly mostBytes: number
  /** Who may read it. */
  readonly audience: NoteAudience
  /**
   * What it is about, the most
   * important first.
   */
  readonly subjects: readonly string[]
}

/** How often it was read. */
export interface NoteStatus {
  /** Times. */
  readonly reads: number
}

/** Something to remember. */
export interface Note {
  /** Identity. */
  readonly meta: NoteMeta
  /** What is wanted. */
  readonly spec: NoteSpec
  /** Absent until somebody has read it. */
  readonly status?: NoteStatus
}
`)
  })

  it('generates the codec of the kind', () => {
    const code = stripTypeScriptTypes(files.get('codec/note.ts') ?? '')
      .replace(/^import .*$/gm, '')
      .replaceAll('export const', 'const')

    const note = new Function('to', `${code}\nreturn noteCodec`)(record)
    const message = {
      meta: { name: 'a', createdAt: new Date(5), deletionRequestedAt: undefined },
      spec: { text: 'b', mostBytes: 4096n, audience: 2, subjects: ['c'] },
      status: undefined,
    }

    const domain = {
      meta: { name: 'a', createdAt: 5 },
      spec: { text: 'b', mostBytes: 4096, audience: 'OnCall', subjects: ['c'] },
    }

    expect(note.read(message, 'note')).toStrictEqual(domain)
    expect(note.write(domain)).toStrictEqual(message)

    const unset = { ...message, spec: { ...message.spec, audience: 0 } }
    expect(() => note.read(unset, 'note')).toThrow('note.spec.audience: is missing')
    expect(() => note.read({ ...message, meta: undefined }, 'note')).toThrow(
      'note.meta: is missing',
    )
  })

  it('exports the kind from the model and codec index files', () => {
    expect(files.get('model/index.ts')).toBe("export * from './note.ts'\n")
    expect(files.get('codec/index.ts')).toBe("export * from './note.ts'\n")
  })
})

it('every special case configured for the code generator names an existing message, field or enum', () => {
  const fields = MESSAGES.flatMap((message) => message.fields)
  const enums = fields.flatMap((field) => field.enum ?? [])
  const known = new Set([
    ...[...MESSAGES, ...enums].map(({ name }) => name),
    ...enums.flatMap(({ values }) => values.map(({ name }) => name)),
    ...fields.flatMap(({ localName, parent }) => [localName, `${parent.name}.${localName}`]),
  ])

  const { ABSENT_WHEN_EMPTY, BY_HAND, IN_CAPITALS, ...others } = exceptions
  const named = [
    ...Object.entries(ABSENT_WHEN_EMPTY).flatMap(([message, names]) =>
      names.map((name) => `${message}.${name}`),
    ),
    ...BY_HAND,
    ...IN_CAPITALS,
    ...Object.values(others).flatMap((table) => Object.keys(table)),
  ]

  expect(named.filter((name) => !known.has(name))).toEqual([])
})

it('fields added to a released message are optional, because older records lack them', () => {
  const file = new URL('../../../proto/released.binpb', import.meta.url)
  const released = createFileRegistry(fromBinary(FileDescriptorSetSchema, readFileSync(file)))
  const types = MESSAGES.filter(
    ({ name }) => !exceptions.BY_HAND.has(name) && !/(Request|Response)$/.test(name),
  )

  const late = types.flatMap((message) => {
    const before = released.getMessage(message.typeName)
    const fields = before
      ? mapMessageFields(message).filter(({ wire }) => wire.kind === 'field')
      : []

    return fields.filter(({ isOptional, wire }) => !isOptional && !before?.field[wire.localName])
  })

  // Make it `optional` in the contract, or a list absent when empty in exceptions.ts.
  expect(late.map(({ name, wire }) => `${wire.parent.name}.${name}`)).toEqual([])
})
