/**
 * Ranks candidate moves by gain for the greedy rebalance search, recomputing a gain only when it
 * reaches the top. Gains mostly shrink as other workloads move, so few are recomputed per move.
 */
import type { MoveUnit, UnitPlacement } from './units.ts'

/** A unit's best move. */
export interface MoveCandidate {
  readonly unit: MoveUnit
  readonly place: UnitPlacement
  /** Candidates with a higher rank are taken first. */
  readonly rank: number
}

/** A priority queue with at most one candidate move per unit. */
export interface LazyQueue {
  /** Computes a unit's best move, if any, and replaces the unit's previous candidate with it. */
  refresh(unit: MoveUnit): void
  /** Marks all candidates as stale after a move. Each is recomputed when it reaches the top. */
  invalidate(): void
  /** Removes and returns the best candidate; undefined if there is none. */
  take(): MoveCandidate | undefined
}

interface Entry {
  readonly candidate: MoveCandidate
  readonly version: number
}

/** Replaced entries are purged when the queue exceeds this many entries per current candidate. */
const MAX_ENTRIES_PER_CANDIDATE = 3

/**
 * Creates a priority queue that holds the best move of each unit (VM or volume). `invalidate` only
 * marks all moves as stale; `take` recomputes a stale move when it reaches the top.
 */
export function createLazyQueue(
  bestMoveOf: (unit: MoveUnit) => MoveCandidate | undefined,
): LazyQueue {
  /** In ascending order of rank. Includes entries that have since been replaced. */
  let entries: Entry[] = []
  const latest = new Map<MoveUnit, MoveCandidate>()
  let version = 0

  /** Recomputes a unit's best move and queues it, superseding the unit's previous entry. */
  function refresh(unit: MoveUnit): void {
    const candidate = bestMoveOf(unit)
    latest.delete(unit)
    if (!candidate) return

    latest.set(unit, candidate)

    // Purge the superseded entries once they dominate the queue.
    if (entries.length > MAX_ENTRIES_PER_CANDIDATE * latest.size) {
      entries = entries.filter((entry) => latest.get(entry.candidate.unit) === entry.candidate)
    }

    // Binary search for the position that keeps the entries sorted by rank.
    let low = 0
    let high = entries.length
    while (low < high) {
      const middle = (low + high) >> 1
      if (entries[middle]!.candidate.rank < candidate.rank) low = middle + 1
      else high = middle
    }

    entries.splice(low, 0, { candidate, version })
  }

  return {
    refresh,
    invalidate() {
      version++
    },
    /** Removes and returns the best move. Skips superseded entries, and requeues stale entries. */
    take() {
      for (let entry = entries.pop(); entry; entry = entries.pop()) {
        const { candidate } = entry
        if (latest.get(candidate.unit) !== candidate) continue

        if (entry.version < version) {
          refresh(candidate.unit)
        } else {
          latest.delete(candidate.unit)
          return candidate
        }
      }

      return undefined
    },
  }
}
