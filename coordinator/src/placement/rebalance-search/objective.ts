/**
 * The objectives that a rebalance minimizes: weighted sums of terms, each the spread or the total
 * of a per-node measure.
 */

/** A quantity that is measured on each node. */
export type Measure =
  /** The amount of a column that the node's VMs use. */
  | { readonly of: 'column'; readonly column: string }
  /** The amount of a column that is reserved for failover from another failure domain. */
  | { readonly of: 'reserve'; readonly column: string }
  /** The bytes provisioned in the node's pools. */
  | { readonly of: 'storage' }
  /** The number of VMs on the node. */
  | { readonly of: 'vms' }
  /** The number of VMs on the node, plus those that would fail over to it. */
  | { readonly of: 'places' }
  /** Measured load of its VMs, by VM name; unlisted VMs have none. */
  | { readonly of: 'load'; readonly byVm: ReadonlyMap<string, number> }
  /** How many more VMs of this size fit, after its failover reserve. */
  | { readonly of: 'room'; readonly needs: ReferenceVmSize }

/** The size of the VM that the capacity objective tries to fit as many times as possible. */
export interface ReferenceVmSize {
  /** Amounts by column name. */
  readonly amounts: Readonly<Record<string, number>>
  readonly storageBytes: number
}

/** One part of an objective. */
export interface ObjectiveTerm {
  readonly measure: Measure
  readonly weight: number
  /** Population standard deviation, mean or sum over the nodes. */
  readonly kind: 'sd' | 'mean' | 'sum'
  /**
   * The divisor of each node's measure, by node row; defaults to the node's capacity, or 1 for
   * counts and loads. A node with 0 is excluded from the term.
   */
  readonly totals?: Float64Array
  /** Added to the measure before the division, by node row; 0 by default. */
  readonly besides?: Float64Array
}

/** The function that a rebalance minimizes. */
export interface Objective {
  readonly name: string
  readonly terms: readonly ObjectiveTerm[]
  /** 1 for excluded nodes, such as cordoned ones; by node row. */
  readonly excluded?: Uint8Array
}

/** Equalizes the utilization of nodes, and keeps failover reservations small. */
export const SPREAD_OBJECTIVE: Objective = {
  name: 'spread',
  terms: [
    { measure: { of: 'column', column: 'memory' }, weight: 1, kind: 'sd' },
    { measure: { of: 'column', column: 'cpu' }, weight: 1, kind: 'sd' },
    { measure: { of: 'storage' }, weight: 1, kind: 'sd' },
    { measure: { of: 'reserve', column: 'memory' }, weight: 1, kind: 'sd' },
    { measure: { of: 'reserve', column: 'memory' }, weight: 1, kind: 'mean' },
  ],
}

/**
 * Maximizes the number of additional VMs of a given size that fit. This empties nearly empty nodes,
 * and consolidates fragments of free capacity that are too small for a VM.
 */
export function capacityObjective(needs: ReferenceVmSize): Objective {
  return {
    name: 'capacity',
    terms: [
      // "room" counts the VMs that still fit. Its weight is negative because scores are minimized.
      { measure: { of: 'room', needs }, weight: -1, kind: 'mean' },
      // Also minimize the memory that is reserved for failover, which new VMs cannot use.
      { measure: { of: 'reserve', column: 'memory' }, weight: 1, kind: 'mean' },
    ],
  }
}

/**
 * An objective that evens out measured CPU load relative to capacity and, with less weight, memory
 * use, by minimizing their standard deviations (`sd`) over the nodes. `byVm` is each VM's load and
 * `cpuMillis` each node's capacity, both in millicores.
 */
export function loadObjective(
  byVm: ReadonlyMap<string, number>,
  cpuMillis: Float64Array,
): Objective {
  return {
    name: 'load',
    terms: [
      { measure: { of: 'load', byVm }, weight: 1, kind: 'sd', totals: cpuMillis },
      { measure: { of: 'column', column: 'memory' }, weight: 0.2, kind: 'sd' },
    ],
  }
}
