import { expect, it } from 'vitest'
import { type DescMessage, typeOf } from '../fields/index.ts'
import { COPY_RULES, type CopyRow } from './table.ts'

const TABLE: Readonly<Record<string, Readonly<Record<string, CopyRow>>>> = COPY_RULES

/** List entries that make sense only as a whole. */
const KEPT_WHOLE = ['AffinityRule', 'DeviceDemand', 'GroupRule', 'ReplicaRule', 'Toleration']

function fieldsWithoutRow({ fields, name }: DescMessage): string[] {
  if (KEPT_WHOLE.includes(name)) return []
  return fields.flatMap(({ localName, message, oneof }) => {
    const row = TABLE[name]?.[oneof?.localName ?? localName]
    if (!row) return `${name}.${localName}`
    return message && row.includes('keep') ? fieldsWithoutRow(message) : []
  })
}

it.each(['VirtualMachine', 'Volume'])(
  'the table of copy rules has an entry for every field of %s',
  (name) => {
    expect(fieldsWithoutRow(typeOf(`keelson.v1.${name}`))).toEqual([])
  },
)
