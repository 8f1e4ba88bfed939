/** Describes the structure of a response as lines of text, for comparison. */
import type { Answer } from './questions.ts'

/**
 * Fields with the kind of their values: "volumes[].meta.name text". The elements of a list count
 * together, and so do the keys of a map, which have no fixed names.
 */
export function shapeOf(answer: Answer, path = ''): ReadonlySet<string> {
  if (Array.isArray(answer)) {
    return new Set([`${path}[]`, ...answer.flatMap((one) => [...shapeOf(one, `${path}[]`)])])
  }

  if (typeof answer !== 'object') return new Set([`${path} ${kindOf(answer)}`])
  return new Set(
    Object.entries(answer).flatMap(([name, value]) => [...shapeOf(value, `${path}.${name}`)]),
  )
}

function kindOf(value: string | number | boolean): string {
  if (typeof value !== 'string') return typeof value
  if (/^\d{4}-\d\d-\d\dT[\d:.]+Z$/.test(value)) return 'time'

  // Whole numbers of 64 bits are texts in JSON.
  if (/^\d+$/.test(value)) return 'whole'
  return /^[A-Z]+(_[A-Z0-9]+)+$/.test(value) ? 'word' : 'text'
}
