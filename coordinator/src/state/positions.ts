/**
 * Numbers the transactions of a cluster, so that a state can tell whether it follows from a given
 * one. Store revisions cannot: they restart after a restore, and a store that was rolled back
 * reaches the same revisions again with other transactions.
 */
import type { Position } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import type { Write } from './records.ts'

/** A leader's term that has committed something. */
export interface TermStart {
  /** Random, so that two copies of a state never continue with the same term. */
  readonly term: string
  /** Of its first transaction. */
  readonly sequence: number
}

declare module './records.ts' {
  interface RecordTypes {
    /** Of the newest transaction, which writes it. */
    readonly position: Position
    /** Oldest first. */
    readonly terms: { readonly starts: readonly TermStart[] }
  }
}

/** The ID of both records. */
export const CURRENT = 'current'

/** Coordinators without this schema version commit transactions without numbering them. */
export const FIRST_SCHEMA_WITH_POSITIONS = 28

const KEPT_TERMS = 500

/** The position of the newest transaction; undefined while older coordinators may lead. */
export function positionOf(state: StateView): Position | undefined {
  return state.table('position').get(CURRENT)
}

/** The writes that number the next transaction. The first of a term also records the term. */
export function positionWrites(state: StateView, term: string): readonly Write[] {
  const previous = positionOf(state)
  const value = { term, sequence: (previous?.sequence ?? 0) + 1 }
  const position: Write = { kind: 'position', id: CURRENT, value }
  if (previous?.term === term) return [position]

  const starts = [...termStarts(state), value].slice(-KEPT_TERMS)
  return [position, { kind: 'terms', id: CURRENT, value: { starts } }]
}

/**
 * Whether the transaction at a position led to this state. Forgotten: it is older than every term
 * that the state still lists.
 */
export function findInHistory(
  state: StateView,
  { sequence, term }: Position,
): 'Contained' | 'Missing' | 'Forgotten' {
  const starts = termStarts(state)
  if (starts[0] && sequence < starts[0].sequence) return 'Forgotten'
  if (sequence > (positionOf(state)?.sequence ?? 0)) return 'Missing'

  const ownTerm = starts.findLast((start) => start.sequence <= sequence)?.term
  return ownTerm === term ? 'Contained' : 'Missing'
}

function termStarts(state: StateView): readonly TermStart[] {
  return state.table('terms').get(CURRENT)?.starts ?? []
}
