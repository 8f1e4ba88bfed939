/** Defines how much each factor counts in the cost by which the scheduler ranks placements. */

/** How much each part of a cost counts, by the name of the part. */
export interface ChooseWeights {
  readonly [part: string]: number
}

/** The names of the cost terms. */
export type CostTerm =
  | 'headroom'
  | 'scarcity'
  | 'holes'
  | 'rare'
  | 'pools'
  | 'reserve'
  | 'standby'
  | 'space'
  | 'bind'
  | 'preference'
  | 'locality'
  | 'spread'

/**
 * The default weight of each cost term. The first five apply to the VM's node:
 *
 * - `headroom`: the node's utilization after placement, which spreads load
 * - `scarcity`: the resources used, at a price that rises with the node's utilization
 * - `holes`: fragmentation of capacity for large VMs
 * - `rare`: rare resources blocked by a VM that does not need them
 * - `pools`: free space in rare pool types, which needs spare capacity on the same node
 * - `reserve`: the additional capacity that the failover node must reserve
 * - `standby`: scarcity and holes of the failover reserve, relative to those of used resources
 * - `space`: a replica's pool space, at a price that rises with the pool's utilization
 * - `bind`: memory stranded when a replica takes scarce space on a node with much free memory
 * - `preference`: the node's score under the request's soft rules
 * - `locality`: a volume without data on the VM's node, if locality is only preferred
 * - `spread`: an excess replica in a failure domain, if spreading is only preferred
 */
export const DEFAULT_WEIGHTS: Readonly<Record<CostTerm, number>> = {
  headroom: 0.02,
  scarcity: 0.4,
  holes: 0.07,
  rare: 1,
  pools: 2,
  reserve: 0.12,
  standby: 0.35,
  space: 5,
  bind: 0.5,
  preference: 1,
  locality: 4,
  spread: 8,
}

/**
 * The weights for a volume that is placed without a VM. Stranded memory (`bind`) is ignored: it
 * would send all small volumes to the nodes with the least memory relative to their space.
 */
export function standaloneVolumeWeights(weights: ChooseWeights | undefined): ChooseWeights {
  return { ...weights, bind: 0 }
}

/** The defaults with some of them replaced. */
export function completeWeights(weights: ChooseWeights | undefined): Record<CostTerm, number> {
  return { ...DEFAULT_WEIGHTS, ...weights }
}
