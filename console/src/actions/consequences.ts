/** Adds to an action's outcome what the coordinator says about its side effects. */
import type { Deletions, Effects } from '@keelson/shared/model'
import { countWithNoun } from '../format.ts'

/** The outcome of an action, followed by those snapshots if there are any. */
export function withDeletedSnapshots(outcome: string, deletions: Deletions | undefined): string {
  const names = deletions?.snapshots ?? []
  if (names.length === 0) return outcome

  return `${outcome}; also deletes ${countWithNoun(names.length, 'scheduled snapshot')}: ${names.join(', ')}`
}

/** The outcome of an action, followed by the effects in its response, if there are any. */
export function withEffects(outcome: string, response: unknown): string {
  const { items = [] } = (response as { readonly effects?: Effects }).effects ?? {}
  return [outcome, ...items.map(({ message }) => message)].join('. ')
}
