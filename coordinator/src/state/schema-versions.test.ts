import { describe, expect, it } from 'vitest'
import type { RecordKind } from './records.ts'
import { createRecordSchemas, RECORD_KINDS, RECORD_SCHEMAS } from './schema-versions.ts'

const { newest, oldestWritable } = RECORD_SCHEMAS

describe('encoded records', () => {
  it('include their schema version', () => {
    const text = RECORD_SCHEMAS.encode({ kind: 'generation', value: { generation: 7 } }, newest)
    expect(text).toBe(`{"v":${newest},"r":{"generation":7}}`)
    expect(RECORD_SCHEMAS.decode('generation', 'n1', text)).toEqual({ generation: 7 })
  })

  const unreadable: [name: string, text: string, code: string, message: string][] = [
    ['half a text', '{"v":1,"r":{"gen', 'DATA_LOSS', 'record generation/n1 is not readable'],
    ['no text', '', 'DATA_LOSS', 'record generation/n1 is not readable'],
    ['no record', '{"v":1}', 'DATA_LOSS', 'record generation/n1 lacks a schema'],
    ['no form', '{"r":{}}', 'DATA_LOSS', 'record generation/n1 lacks a schema'],
    ['a list', '[]', 'DATA_LOSS', 'record generation/n1 lacks a schema'],
    [
      'a newer form',
      `{"v":${RECORD_SCHEMAS.newest + 1},"r":{}}`,
      'FAILED_PRECONDITION',
      `has schema version ${RECORD_SCHEMAS.newest + 1}, but this release reads up to`,
    ],
  ]

  it.each(unreadable)('with %s are refused, naming the record', (_name, text, code, message) => {
    const read = () => RECORD_SCHEMAS.decode('generation', 'n1', text)
    expect(read).toThrow(expect.objectContaining({ code }))
    expect(read).toThrow(message)
  })
})

it('reads every schema version, and writes only those of the upgrade window', () => {
  for (let form = 1; form <= newest; form++) {
    const text = `{"v":${form},"r":{"generation":7}}`
    const encode = () =>
      RECORD_SCHEMAS.encode({ kind: 'generation', value: { generation: 7 } }, form)

    expect(RECORD_SCHEMAS.decode('generation', 'n1', text)).toEqual({ generation: 7 })

    if (form < oldestWritable) expect(encode).toThrow('no longer written')
    else expect(encode()).toBe(text)
  }
})

describe('with several schema versions', () => {
  // First a number, then its text, then an object with it.
  const forms = createRecordSchemas([
    {
      kinds: ['generation'],
      upgrade: (value) => ({ generation: String((value as { generation: number }).generation) }),
      downgrade: (value) => ({ generation: Number((value as { generation: string }).generation) }),
    },
    {
      kinds: ['generation', 'machine'],
      upgrade: (value) => ({ in: value }),
      downgrade: (value) => (value as { in: unknown }).in,
    },
  ])

  const value = { in: { generation: '7' } }

  it.each([
    [1, '{"v":1,"r":{"generation":7}}'],
    [2, '{"v":2,"r":{"generation":"7"}}'],
    [3, '{"v":3,"r":{"in":{"generation":"7"}}}'],
  ])('a record can be encoded in version %i and decoded again unchanged', (form, text) => {
    expect(forms.encode({ kind: 'generation', value }, form)).toBe(text)
    expect(forms.decode('generation', 'n1', text)).toEqual(value)
  })

  it('changedKinds lists the record kinds whose encoding differs between two versions', () => {
    expect(forms.newest).toBe(3)
    expect(forms.changedKinds(1, 2)).toEqual(['generation'])
    expect(forms.changedKinds(1, 3)).toEqual(['generation', 'machine'])
    expect(forms.changedKinds(3, 3)).toEqual([])
    expect(forms.decode('machine', 'n1', '{"v":2,"r":{}}')).toEqual({ in: {} })
  })
})

describe('record kinds that older versions do not know', () => {
  const forms = createRecordSchemas([
    { adds: ['settings'] },
    {
      kinds: ['settings'],
      upgrade: (value) => ({ in: value }),
      downgrade: (value) => (value as { in: unknown }).in,
    },
  ])

  const value = { in: {} }

  it('are not written until all coordinators know them', () => {
    expect(() => forms.encode({ kind: 'settings', value }, 1)).toThrow(
      'no settings can be stored until all coordinators are upgraded',
    )
    expect(forms.encode({ kind: 'settings', value }, 2)).toBe('{"v":2,"r":{}}')
    expect(forms.encode({ kind: 'settings', value }, 3)).toBe('{"v":3,"r":{"in":{}}}')
  })

  it('do not change the encoding of other kinds', () => {
    expect(forms.encode({ kind: 'machine', value: {} }, 1)).toBe('{"v":1,"r":{}}')
    expect(forms.changedKinds(1, 2)).toEqual([])
  })

  // What the first release knows. A kind that is not here has to be added in RECORD_FORMS.
  const FIRST: readonly RecordKind[] = [
    'cluster',
    'authority',
    'node',
    'generation',
    'machine',
    'inventory',
    'hardwareHistory',
    'hardwareProfile',
    'diskTask',
    'class',
    'pool',
    'volume',
    'snapshot',
    'virtualMachine',
    'policy',
    'rebalance',
    'settings',
    'operation',
    'event',
    'joinToken',
    'userToken',
  ]

  const added = RECORD_KINDS.filter((kind) => !FIRST.includes(kind))

  it('follow the kinds of the first release', () => {
    expect(RECORD_KINDS.slice(0, FIRST.length)).toEqual(FIRST)
  })

  it('have keys that sort after cluster/info, so that the schema version is read before them', () => {
    expect(added.filter((kind) => kind < 'cluster')).toEqual([])
  })
})
