/** Compares the problems that a target was told with those that are open now. Pure. */
import type { Finding } from '@keelson/shared/model'

/** How a problem that is still open has improved. */
export interface Recovery {
  readonly reason: string
  /** The resources that no longer have it. */
  readonly subjects: readonly string[]
  readonly isNoLongerUrgent: boolean
  /** The summary of what remains. */
  readonly remaining: string
}

/** Whether a finding names all of its resources, and not only the first. */
export function namesAll({ count, subjects }: Finding): boolean {
  return count <= subjects.length
}

/** The open finding with the reason of `former`, if there is one. */
export function successorOf(former: Finding, open: readonly Finding[]): Finding | undefined {
  return open.find(({ reason }) => reason === former.reason)
}

/** Undefined if the problem has ended or has not improved. A consequence follows its cause. */
export function recoveryOf(former: Finding, open: readonly Finding[]): Recovery | undefined {
  const current = successorOf(former, open)
  if (!current || former.causedBy !== undefined) return undefined

  // A resource that a longer list leaves out may still have the problem.
  const subjects = namesAll(current)
    ? former.subjects.filter((subject) => !current.subjects.includes(subject))
    : []

  const isNoLongerUrgent = former.urgency === 'Now' && current.urgency !== 'Now'
  if (subjects.length === 0 && !isNoLongerUrgent) return undefined

  return { reason: former.reason, subjects, isNoLongerUrgent, remaining: current.summary }
}
