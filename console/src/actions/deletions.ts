/** Describes the snapshots that an action deletes as a side effect. */
import type { Deletions } from '@keelson/shared/model'
import { countWithNoun } from '../format.ts'

/** The outcome of an action, followed by those snapshots if there are any. */
export function withDeletedSnapshots(outcome: string, deletions: Deletions | undefined): string {
  const names = deletions?.snapshots ?? []
  if (names.length === 0) return outcome

  return `${outcome}; also deletes ${countWithNoun(names.length, 'scheduled snapshot')}: ${names.join(', ')}`
}
