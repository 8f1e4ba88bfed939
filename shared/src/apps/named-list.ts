/** Normalizes a manifest field that may be either a list of named entries or a map by name. */

import { isMap } from '../model/index.ts'
import type { Scope } from './expressions.ts'

/** Either form as a list. Throws for the mistakes that a schema without a type lets through. */
export function asNamedList(value: unknown): readonly Scope[] {
  if (isMap(value)) {
    return Object.entries(value).map(([name, item]) => ({ ...(item as Scope), name }))
  }

  if (!Array.isArray(value)) {
    throw new TypeError(`expected a list or a map by name, not ${JSON.stringify(value)}`)
  }

  const names = value.map((item: Scope) => item.name)
  const repeated = names.find((name, index) => names.indexOf(name) !== index)
  if (repeated !== undefined) throw new RangeError(`the name "${repeated}" is used twice`)
  return value
}
