import { describe, expect, it } from 'vitest'
import type { RecordKind } from './records.ts'
import { createRecordSchemas, RECORD_KINDS, RECORD_SCHEMAS } from './schema-versions.ts'

describe('encoded records', () => {
  it('include their schema version', () => {
    const text = RECORD_SCHEMAS.encode({ kind: 'generation', value: { generation: 7 } }, 1)
    expect(text).toBe('{"v":1,"r":{"generation":7}}')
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

it('a token with a role that older versions do not know cannot be stored until all coordinators are upgraded', () => {
  const token = (role: string, form: number) =>
    RECORD_SCHEMAS.encode({ kind: 'userToken', value: { role } }, form)

  expect(() => token('kubernetes', 2)).toThrow(
    'no token of the role kubernetes can be stored until all coordinators are upgraded',
  )
  expect(token('kubernetes', 3)).toBe('{"v":3,"r":{"role":"kubernetes"}}')
  expect(() => token('fencer', 16)).toThrow('no token of the role fencer can be stored')
  expect(() => token('operator', 17)).toThrow('no token of the role operator can be stored')
  expect(token('viewer', 2)).toBe('{"v":2,"r":{"role":"viewer"}}')
})

it('a tenant token cannot be stored until all coordinators are upgraded, because older versions would ignore its scope', () => {
  const token = (form: number, limit: object) =>
    RECORD_SCHEMAS.encode({ kind: 'userToken', value: { role: 'admin', ...limit } }, form)

  expect(() => token(3, { tenant: 'shop' })).toThrow(
    'no token of tenant "shop" can be stored until all coordinators are upgraded',
  )
  expect(token(4, { tenant: 'shop' })).toBe('{"v":4,"r":{"role":"admin","tenant":"shop"}}')
  expect(token(3, {})).toBe('{"v":3,"r":{"role":"admin"}}')
})

it('a VM migration operation cannot be stored until all coordinators know that kind of operation', () => {
  const operation = (kind: string, form: number) =>
    RECORD_SCHEMAS.encode({ kind: 'operation', value: { kind } }, form)

  expect(() => operation('VirtualMachineMove', 4)).toThrow(
    'no operation of the kind VirtualMachineMove can be stored until all coordinators are upgraded',
  )
  expect(operation('VirtualMachineMove', 5)).toBe('{"v":5,"r":{"kind":"VirtualMachineMove"}}')
  expect(operation('VolumeMove', 3)).toBe('{"v":3,"r":{"kind":"VolumeMove"}}')
})

it('a bridge with bonds cannot be stored until all coordinators are upgraded, because older versions would remove the bonds', () => {
  const bridge = (form: number, more: object) =>
    RECORD_SCHEMAS.encode({ kind: 'ovsBridge', value: { spec: { node: 'n1', ...more } } }, form)

  expect(() => bridge(7, { bonds: [{ name: 'bond0' }] })).toThrow('no bridge with bonds')
  expect(bridge(8, { mtuBytes: 9_000 })).toBe('{"v":8,"r":{"spec":{"node":"n1","mtuBytes":9000}}}')
  expect(bridge(7, {})).toBe('{"v":7,"r":{"spec":{"node":"n1"}}}')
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

  it('are each introduced by a specific schema version', () => {
    const writable = (kind: RecordKind) => {
      try {
        return RECORD_SCHEMAS.encode({ kind, value: {} }, 1) !== ''
      } catch {
        return false
      }
    }

    expect(added.filter(writable)).toEqual([])
    expect(FIRST.filter((kind) => !RECORD_KINDS.includes(kind))).toEqual([])
  })

  it('have keys that sort after cluster/info, so that the schema version is read before them', () => {
    expect(added.filter((kind) => kind < 'cluster')).toEqual([])
  })
})
