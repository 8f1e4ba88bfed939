/**
 * The objectives that a rebalance minimizes: weighted sums of terms, each the spread or the total
 * of a per-node measure.
 */

/** What is measured on a node. */
export type Measure =
  /** The amount of a column that its VMs use. */
  | { readonly of: 'column'; readonly column: string }
  /** What it keeps of a column for the loss of another failure domain. */
  | { readonly of: 'reserve'; readonly column: string }
  /** Bytes its pools have promised. */
  | { readonly of: 'storage' }
  /** The VMs it runs. */
  | { readonly of: 'vms' }
  /** The VMs it runs plus those it is the failover node for. */
  | { readonly of: 'places' }
  /** Measured load of its VMs, by VM name; unlisted VMs have none. */
  | { readonly of: 'load'; readonly byVm: ReadonlyMap<string, number> }
  /** How many more VMs of this size fit, after its failover reserve. */
  | { readonly of: 'room'; readonly needs: ReferenceVmSize }

/** A VM that is to fit as often as possible. */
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

/** What a rebalance makes small. */
export interface Objective {
  readonly name: string
  readonly terms: readonly ObjectiveTerm[]
  /** 1 for excluded nodes, such as cordoned ones; by node row. */
  readonly excluded?: Uint8Array
}

/** Every node is used to the same part of what it has, and little is kept for standbys. */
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
 * Capacity for as many more VMs of one size as possible. Nodes that are nearly empty become empty
 * and leftovers too small for a VM come together.
 */
export function capacityObjective(needs: ReferenceVmSize): Objective {
  return {
    name: 'capacity',
    terms: [
      { measure: { of: 'room', needs }, weight: -1, kind: 'mean' },
      { measure: { of: 'reserve', column: 'memory' }, weight: 1, kind: 'mean' },
    ],
  }
}

/** Even measured load, by VM name, in parts of the cpu of a node (1000 = one core). */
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
