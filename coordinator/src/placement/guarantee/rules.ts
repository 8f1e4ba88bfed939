/**
 * Defines the constraints on where existing VMs and replicas may move, and reads their masks of
 * allowed nodes and pools. Masks and domains fit one capacity model (`Fleet`); one with more nodes
 * needs its own rules.
 */
import type { QuorumMode } from '@keelson/shared/model'
import type { DomainRule, FailoverMode, Locality } from '../fleet/index.ts'

/** Where a VM may go when it has to leave its node. */
export interface VmRules {
  /** 1 for every node row it may run on; undefined allows all. */
  readonly nodes: Uint8Array | undefined
  readonly locality: Locality
  /** Where to reserve its failover capacity; 'None' if no guarantee covers it. */
  readonly failoverMode: FailoverMode
  /** When capacity is short, VMs with a higher priority get it first. */
  readonly priority: number
  /** Describes the first rule that excludes a node; null if none does. Expensive to call. */
  whyNot?(node: number): string | null
}

/** The quorum voters of a volume. */
export interface VolumeVotes {
  /** Node rows of its tiebreakers. */
  readonly tiebreakers: readonly number[]
  /** Pool rows of replicas that lack the newest data. */
  readonly stale: readonly number[]
  /** Default: `Auto`. */
  readonly quorumMode?: QuorumMode
}

/** Where replicas of a volume may be. */
export interface ReplicaConstraints {
  /** 1 for every pool row it may use; undefined allows all. */
  readonly pools: Uint8Array | undefined
  readonly spread: readonly DomainRule[]
}

/** The rules of all placed VMs and volumes, by name. */
export interface PlacedRules {
  /** 1 for every node row that is offline; undefined if none is. */
  readonly offline: Uint8Array | undefined
  vm(name: string): VmRules
  votes(name: string): VolumeVotes
  /** Where a volume's replicas may be placed. More expensive to call than `votes`. */
  replicaConstraints(name: string): ReplicaConstraints
  /** Volume names that include every volume with a tiebreaker on the node. */
  votesOn(node: number): Iterable<string>
}

const ROWS_BY_MASK = new WeakMap<Uint8Array, readonly number[]>()

/**
 * The rows that a mask allows, in order; often a handful among thousands. The result is cached, so
 * the mask must not change afterward.
 */
export function allowedRows(mask: Uint8Array): readonly number[] {
  const cached = ROWS_BY_MASK.get(mask)
  if (cached) return cached

  const rows = rowsIn(mask)
  ROWS_BY_MASK.set(mask, rows)
  return rows
}

/** Like `allowedRows` but uncached, for masks that may still change. */
export function rowsIn(mask: Uint8Array): number[] {
  const rows: number[] = []
  for (let row = mask.indexOf(1); row >= 0; row = mask.indexOf(1, row + 1)) rows.push(row)
  return rows
}

/** An undefined mask allows every row. */
export function maskAllows(mask: Uint8Array | undefined, row: number): boolean {
  return mask === undefined || mask[row] === 1
}
