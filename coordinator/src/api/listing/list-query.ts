/** Parses the field filters and sort order of a list request. */

import { createFieldReader, type Value, type Writer } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import { fieldAt } from '@keelson/shared/fields'
import { MAX_ITEMS } from '@keelson/shared/model'
import type { RecordField } from './column-cache.ts'
import { buildFieldCondition } from './where.ts'

/** Most conditions in one request. */
const MOST_CONDITIONS = MAX_ITEMS.ListVolumesRequest.where

/** Which items a list has, and in which order. */
export interface ListQuery<T> {
  readonly conditions?: readonly FieldCondition<T>[]
  /** What no field says; absent for nothing more. */
  readonly fits?: ((item: T) => boolean) | undefined
  /** Leaves internal records out. It depends only on the record, so pages can be cached. */
  readonly hides?: ((item: T) => boolean) | undefined
  /** Absent for the order of the table. */
  readonly order?: SortOrder<T> | undefined
  /** Says the same as conditions and order, where the records alone decide about them. */
  readonly key?: string | undefined
}

/** A filter on one field. */
export interface FieldCondition<T> {
  readonly field: RecordField<T>
  readonly holds: (value: Value) => boolean
}

/** An order by a field. */
export interface SortOrder<T> {
  readonly field: RecordField<T>
  readonly isDescending: boolean
}

/** What is listed. */
export interface ListTarget<T> {
  /** Its message in the contract, such as "Volume". */
  readonly message: string
  readonly codec: Writer
  /** An item with what is derived, as callers see it. */
  readonly seen: (item: T) => unknown
  /** Whether something in this field is derived. */
  readonly isDerived: (path: string) => boolean
}

/** Raises INVALID_ARGUMENT for an unknown field or value. */
export function parseListQuery<T>(
  listed: ListTarget<T>,
  { orderBy, where }: { readonly orderBy: string; readonly where: readonly string[] },
): Omit<ListQuery<T>, 'fits'> {
  if (where.length > MOST_CONDITIONS) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `where: ${where.length} conditions, at most ${MOST_CONDITIONS} are possible`,
    )
  }

  const conditions = where.map((text) => {
    const { field, holds, path } = buildFieldCondition(listed.message, text)
    return { holds, field: fieldOf(listed, path, createFieldReader(listed.codec, field)) }
  })

  const order = orderBy === '' ? undefined : orderOf(listed, orderBy)
  const fields = [...conditions, ...(order ? [order] : [])].map(({ field }) => field)
  const isStored = fields.every((field) => field.isStored)
  return { conditions, order, key: isStored ? JSON.stringify([orderBy, where]) : undefined }
}

function fieldOf<T>(
  { isDerived, seen }: ListTarget<T>,
  path: string,
  read: (record: unknown) => Value,
): RecordField<T> {
  const isStored = !isDerived(path)
  return { path, isStored, read: isStored ? read : (item) => read(seen(item)) }
}

function orderOf<T>(listed: ListTarget<T>, by: string): SortOrder<T> {
  const isDescending = by.startsWith('-')
  const path = isDescending ? by.slice(1) : by
  try {
    const field = fieldAt(`keelson.v1.${listed.message}`, path)
    if (field.type === 'group') {
      throw new KeelsonError(
        'INVALID_ARGUMENT',
        'the field is an object: specify one of its fields',
      )
    }

    return { isDescending, field: fieldOf(listed, path, createFieldReader(listed.codec, field)) }
  } catch (error) {
    const { message: problem } = KeelsonError.from(error)
    throw new KeelsonError('INVALID_ARGUMENT', `order_by "${by}": ${problem}`)
  }
}
