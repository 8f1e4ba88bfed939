/** Builders for common OVSDB operations and conditions. */
import type { Operation } from './database.ts'
import { uuidRef } from './values.ts'

/** Ends the transaction if there is a row of that name. */
export function assertNoRow(table: string, name: string): Operation {
  return assertRows(table, [['name', '==', name]], [])
}

/** Ends the transaction unless exactly these rows are there. */
export function assertRows(
  table: string,
  where: readonly unknown[],
  rows: readonly object[],
): Operation {
  const columns = Object.keys(rows[0] ?? { name: '' })
  return { op: 'wait', table, timeout: 0, columns, where, until: '==', rows }
}

/** Writes columns of the rows that are meant; nothing if there are none to write. */
export function updateOperation(table: string, where: unknown, row: object): readonly Operation[] {
  return Object.keys(row).length === 0 ? [] : [{ op: 'update', table, where: [where], row }]
}

/** One change of a column that has several values. */
export type Mutation = readonly [column: string, how: 'insert' | 'delete', value: unknown]

/** Changes columns that have several values. */
export function mutateOperation(
  table: string,
  where: readonly unknown[],
  ...mutations: readonly Mutation[]
): Operation {
  return { op: 'mutate', table, where, mutations }
}

/** The condition that it is the row with this UUID. */
export function uuidCondition(uuid: string): unknown {
  return ['_uuid', '==', uuidRef(uuid)]
}
