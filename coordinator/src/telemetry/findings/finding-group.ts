/** Groups the resources that have the same problem into one finding. */
import type { Problem } from '../../kinds/index.ts'
import type { CasesByReason, FindingCase } from './cases.ts'

/** A problem that several resources may have. */
export interface FindingGroup extends Problem {
  readonly command: string
  readonly cases: readonly FindingCase[]
  /** What follows; without it, the message of the first case. */
  readonly effect?: () => string
}

/** Adds its cases to each group. */
export function withCases(
  cases: CasesByReason,
  groups: readonly Omit<FindingGroup, 'cases'>[],
): readonly FindingGroup[] {
  return groups.map((group) => ({ ...group, cases: cases.get(group.reason) ?? [] }))
}

const MAX_LISTED = 10

/** The first subjects, for a summary that names them. */
export function listSubjects(cases: readonly FindingCase[]): string {
  const listed = cases.slice(0, MAX_LISTED).map(({ subject }) => subject)
  return `${listed.join(', ')}${cases.length > MAX_LISTED ? ', …' : ''}`
}
