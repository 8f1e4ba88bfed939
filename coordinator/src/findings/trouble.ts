/** Groups the resources that have the same problem into one finding. */
import type { Urgency } from '@keelson/shared/model'
import type { Case, Cases } from './cases.ts'

/** A problem that several resources may have. */
export interface Trouble {
  readonly reason: string
  readonly urgency: Urgency
  /** "{} is offline" for one, "{} nodes are offline" for several. */
  readonly one: string
  readonly many: string
  /** What helps: of one, "{}" is its name. */
  readonly command: string
  readonly commandOfMany?: string
  readonly cases: readonly Case[]
  /** What follows; without it, the message of the first case. */
  readonly effect?: () => string
}

/** Adds its cases to each group. */
export function withCases(
  cases: Cases,
  troubles: readonly Omit<Trouble, 'cases'>[],
): readonly Trouble[] {
  return troubles.map((trouble) => ({ ...trouble, cases: cases.get(trouble.reason) ?? [] }))
}

const MAX_LISTED = 10

/** The first subjects, for a summary that names them. */
export function listSubjects(cases: readonly Case[]): string {
  const listed = cases.slice(0, MAX_LISTED).map(({ subject }) => subject)
  return `${listed.join(', ')}${cases.length > MAX_LISTED ? ', …' : ''}`
}
