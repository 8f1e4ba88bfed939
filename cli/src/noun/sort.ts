/** Sorts list output by a displayed column or by a field of the API's JSON. */

import { contractOf } from '@keelson/shared/contract'
import { KeelsonError, suggestion } from '@keelson/shared/errors'
import { byName, parseDuration } from '@keelson/shared/model'
import { usageError } from '../errors/index.ts'
import type { AnyResource } from '../resource/index.ts'

/**
 * The items in ascending order of `by`, such as "SIZE", "status.phase" or "{.meta.name}"; what has
 * no value comes last. INVALID_ARGUMENT for what is neither a column nor a field.
 */
export async function sortItems<T>(
  items: readonly T[],
  by: string,
  definition: Pick<AnyResource, 'kind' | 'resource'>,
  nowMs: number,
): Promise<T[]> {
  const read = await valueBy<T>(by, definition, nowMs)
  const keyed = items.map((item) => ({ item, key: keyOf(read(item)) }))
  return keyed.sort((a, b) => compare(a.key, b.key)).map(({ item }) => item)
}

async function valueBy<T>(
  by: string,
  { kind, resource }: Pick<AnyResource, 'kind' | 'resource'>,
  nowMs: number,
): Promise<(item: T) => unknown> {
  const columns = kind.columns(nowMs)
  const column = columns.find(({ title }) => title.toLowerCase() === by.toLowerCase())
  if (column) return column.cell

  const path = [...by.replace(/^\{|\}$/g, '').matchAll(/\[["']([^"']*)["']\]|[^.[\]]+/g)].map(
    ([whole, quoted]) => quoted ?? whole,
  )
  if (!/[.[]/.test(by) || path.length === 0) {
    throw usageError(
      `there is no column "${by}"${suggestion(
        by,
        columns.map(({ title }) => title),
      )}`,
      'write fields as in -o json, such as status.phase',
    )
  }

  const { fieldAt } = await import('@keelson/shared/fields')
  try {
    fieldAt(`keelson.v1.${resource}`, path.join('.'))
  } catch (error) {
    throw usageError(`--sort-by: ${KeelsonError.from(error).message}`)
  }

  const { message } = contractOf(resource)
  return (item) =>
    path.reduce<unknown>(
      (value, key) => (value as Readonly<Record<string, unknown>> | undefined)?.[key],
      message.toJSON(item as object),
    )
}

type Key = number | string | undefined

/** Amounts as numbers: "1.5GiB" is more than "900MiB", "2d" longer than "3h". */
function keyOf(value: unknown): Key {
  const text = String(value ?? '')
  if (text === '') return undefined
  if (/^-?\d+(\.\d+)?%?$/.test(text)) return Number.parseFloat(text)

  const [, amount, unit = ''] = /^(\d+(?:\.\d+)?)(?:([KMGTPE])i)?B$/.exec(text) ?? []
  if (amount !== undefined) return Number(amount) * 1024 ** ' KMGTPE'.indexOf(unit || ' ')
  return /^(\d+(ms|[smhd]))+$/.test(text) ? parseDuration(text) : text
}

function compare(a: Key, b: Key): number {
  if (a === undefined || b === undefined) return Number(a === undefined) - Number(b === undefined)
  if (typeof a === 'number' && typeof b === 'number') return a - b
  return byName(String(a), String(b))
}
