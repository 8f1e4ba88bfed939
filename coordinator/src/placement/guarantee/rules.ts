/**
 * Defines the constraints on where existing VMs and replicas may move, and reads their masks of
 * allowed nodes and pools. Masks and domains fit one capacity model (`Fleet`); one with more nodes
 * needs its own rules.
 */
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

/** A writer whose writes may be on too few disks. */
export interface PlacedSoleCopy {
  /** Its node's row; -1 if the node is unknown. */
  readonly node: number
  /** Whether its writes are on other nodes' disks. */
  readonly remote: boolean
  /** The VM that writes, if the volume's class makes a sole copy of any node that runs it. */
  readonly vm?: string | undefined
}

/** Which of a volume's replicas have its writes. */
export interface VolumeCopies {
  /** Pool rows of replicas that lack the newest data. */
  readonly stale: readonly number[]
  /** Pool rows of replicas that only take up space, such as those that healing has replaced. */
  readonly leaving: readonly number[]
  /** The disks that have each write. Default: what the number of replicas calls for. */
  readonly copies?: number
  /** The replicas that have left, but may still have been among those disks. */
  readonly retiredCount: number
  readonly soleCopies: readonly PlacedSoleCopy[]
}

/** The copies of a volume whose replicas are all in sync. */
export const IN_SYNC: VolumeCopies = { stale: [], leaving: [], retiredCount: 0, soleCopies: [] }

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
  copies(name: string): VolumeCopies
  /** Where a volume's replicas may be placed. More expensive to call than `copies`. */
  replicaConstraints(name: string): ReplicaConstraints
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
