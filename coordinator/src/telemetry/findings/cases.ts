/**
 * Caches the problems found in each resource until it changes. Few resources have any, and the
 * console queries after every change.
 */

import type { Condition } from '@keelson/shared/model'
import type { ReadonlyTable } from '../../state/index.ts'

/** One resource that a finding affects. */
export interface FindingCase {
  readonly subject: string
  /** Its name in a sentence; without one, that of the subject. */
  readonly name?: string
  readonly since?: number | undefined
  readonly message?: string
  /** The resources whose own problems would explain it, such as "node/n1". */
  readonly causes?: readonly string[] | undefined
}

/** Cases by the reason of their finding, in ID order. */
export type CasesByReason = ReadonlyMap<string, readonly FindingCase[]>

/** The cases of one record, each with its reason. */
export type RecordCases = readonly (readonly [reason: string, one: FindingCase])[]

interface Kept {
  readonly changed: Set<string>
  readonly found: Map<string, RecordCases>
  cases: CasesByReason
}

/** Finds a table's cases with a check that depends only on the record. */
export function createCaseFinder<T>(
  look: (record: T, id: string) => RecordCases,
): (table: ReadonlyTable<T>) => CasesByReason {
  const known = new WeakMap<ReadonlyTable<T>, Kept>()

  const lookAtAll = (table: ReadonlyTable<T>) => {
    const found = new Map<string, RecordCases>()
    for (const [id, record] of table.entries()) {
      const own = look(record, id)
      if (own.length > 0) found.set(id, own)
    }

    return found
  }

  return (table) => {
    const kept = known.get(table)
    if (!kept) {
      const changed = table.follow?.()
      const found = lookAtAll(table)
      const cases = byReason(found)
      if (changed) known.set(table, { changed, found, cases })
      return cases
    }

    let isSame = true
    for (const id of kept.changed) {
      const record = table.get(id)
      const own = record === undefined ? [] : look(record, id)
      if (own.length > 0) kept.found.set(id, own)
      if (own.length > 0 || kept.found.delete(id)) isSame = false
    }

    kept.changed.clear()
    if (!isSame) kept.cases = byReason(kept.found)
    return kept.cases
  }
}

function byReason(found: ReadonlyMap<string, RecordCases>): CasesByReason {
  const cases = new Map<string, FindingCase[]>()
  for (const id of [...found.keys()].sort()) {
    for (const [reason, one] of found.get(id)!) {
      const same = cases.get(reason)
      if (same) same.push(one)
      else cases.set(reason, [one])
    }
  }

  return cases
}

/** The case of a record with a condition that does not hold. */
export function failedConditionCase(
  reason: string,
  type: string,
  subject: string,
  conditions: readonly Condition[],
): RecordCases {
  const condition = conditions.find((one) => one.type === type && one.status === 'False')
  if (!condition) return []

  const { lastTransitionAt: since, message } = condition
  return [[reason, { subject, since, message }]]
}
