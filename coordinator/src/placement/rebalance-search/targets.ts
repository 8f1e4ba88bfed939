/**
 * Generates candidates for the rebalance search: the placements that are one step from a VM's or
 * volume's current one.
 */

import { MEMORY } from '../fleet/index.ts'
import type { SeededRandom } from '../seeded-random.ts'
import type { AllowedPlacements } from './allowed-placements.ts'
import { unitResourceAmount } from './counters.ts'
import type { RebalanceState } from './search-state.ts'
import { copiedBytes, type MoveUnit, type UnitPlacement } from './units.ts'

/** The state and limits of one stage of the rebalance search. */
export interface RebalanceSearch {
  readonly nodeCount: number
  readonly units: readonly MoveUnit[]
  readonly searchState: RebalanceState
  readonly allowedPlacements: AllowedPlacements
  /** The placements at the start of the stage. A unit that returns there needs no copying. */
  readonly start: readonly UnitPlacement[]
  /** The maximum number of volume bytes to copy. */
  readonly budgetBytes: number
  /** The score improvement that each copied byte must yield. */
  readonly price: number
  /** Puts the lifted unit at a placement, and makes the change visible to dynamic rules. */
  put(unit: MoveUnit, placement: UnitPlacement): void
}

/** The volume bytes to copy to move a unit from its starting placement to the given placement. */
export function bytesToCopy(
  { start }: RebalanceSearch,
  unit: MoveUnit,
  placement: UnitPlacement,
): number {
  return copiedBytes(unit, start[unit.row]!, placement)
}

/** The cost of a move: the volume bytes to copy, plus the VM's memory if the VM migrates. */
export function moveCostBytes(
  search: RebalanceSearch,
  unit: MoveUnit,
  placement: UnitPlacement,
): number {
  const vmMigrates = placement.node !== search.start[unit.row]!.node
  return bytesToCopy(search, unit, placement) + (vmMigrates ? unitResourceAmount(unit, MEMORY) : 0)
}

/** Used instead of a volume index to move the replicas of all of a VM's volumes together. */
const ALL_VOLUMES = -1

/**
 * The choices of which volume to move in a step: each volume's index, or only `ALL_VOLUMES` if
 * there is at most one volume, or the VM needs all of them on its node or its failover node.
 */
function movingVolumes({ locality, failoverMode, volumes }: MoveUnit): readonly number[] {
  const moveTogether = volumes.length <= 1 || locality === 'Required' || failoverMode === 'Replica'
  return moveTogether ? [ALL_VOLUMES] : volumes.map((_, volume) => volume)
}

/**
 * Lists every allowed placement that is one step from `placement`. A step moves replicas from one
 * node to another, changes the VM's node or failover node, or does both.
 */
export function oneStepTargets(
  { nodeCount, allowedPlacements }: RebalanceSearch,
  unit: MoveUnit,
  placement: UnitPlacement,
): UnitPlacement[] {
  const targets: UnitPlacement[] = []

  // Adds a target for each node and failover node that the VM may have with replicas in `pools`.
  const addTargetsWithPools = (pools: UnitPlacement['pools']) => {
    for (const { node, failoverNode } of allowedPlacements.vmNodePairs(unit, placement, pools)) {
      const isUnchanged =
        pools === placement.pools &&
        node === placement.node &&
        failoverNode === placement.failoverNode
      if (isUnchanged) continue

      targets.push({ node, failoverNode, pools })
    }
  }

  // First leave the replicas in place, and move only the VM or its failover node.
  addTargetsWithPools(placement.pools)

  // Then try each replica move, for one volume at a time or for all that must move together.
  for (const volume of movingVolumes(unit)) {
    for (const from of allowedPlacements.replicaNodes(placement)) {
      for (let to = 0; to < nodeCount; to++) {
        const pools = allowedPlacements.relocateReplicas(unit, placement.pools, {
          from,
          to,
          volume,
        })
        if (pools) addTargetsWithPools(pools)
      }
    }
  }

  return targets
}

/**
 * Picks a random replica move for a VM or volume, and returns the resulting placements: one for
 * each allowed pair of VM node and failover node. Occasionally leaves the replicas in place, so
 * that only the VM moves. Returns an empty list if the rules forbid the chosen move.
 */
export function randomTargets(
  search: RebalanceSearch,
  unit: MoveUnit,
  random: SeededRandom,
): readonly UnitPlacement[] {
  const { searchState, nodeCount, allowedPlacements } = search
  const placement = searchState.places[unit.row]!
  if (unit.volumes.length === 0 || random.next() < VM_ONLY_PROBABILITY) {
    return placementsWithPools(search, unit, placement, placement.pools)
  }

  const sources = allowedPlacements.replicaNodes(placement)
  const volumes = movingVolumes(unit)
  const pools = allowedPlacements.relocateReplicas(unit, placement.pools, {
    from: sources[random.below(sources.length)]!,
    to: random.below(nodeCount),
    volume: volumes[random.below(volumes.length)]!,
  })

  return pools ? placementsWithPools(search, unit, placement, pools) : []
}

/** The probability that a random step moves no replicas. */
const VM_ONLY_PROBABILITY = 0.1

/** How many random units are sampled to find a swap partner. */
const PARTNER_SAMPLES = 40

/** The source and target node rows of a replica move. */
export interface MoveDirection {
  readonly from: number
  readonly to: number
}

/**
 * The node that has replicas only `before` a step, and the node that has them only `after` it.
 * Undefined unless there are both.
 */
export function findMoveDirection(
  { allowedPlacements }: RebalanceSearch,
  before: UnitPlacement,
  after: UnitPlacement,
): MoveDirection | undefined {
  if (before.pools === after.pools) return undefined

  const nodesBefore = allowedPlacements.replicaNodes(before)
  const nodesAfter = allowedPlacements.replicaNodes(after)
  const from = nodesBefore.find((node) => !nodesAfter.includes(node))
  const to = nodesAfter.find((node) => !nodesBefore.includes(node))
  return from === undefined || to === undefined ? undefined : { from, to }
}

/**
 * Samples random units (VMs or volumes) for the second half of a swap: a unit other than `excluded`
 * whose replicas may move from node `direction.from` to `direction.to`. Returns the first match
 * with its possible placements after that move, or undefined if no sample matches.
 */
export function findSwapPartner(
  search: RebalanceSearch,
  direction: MoveDirection,
  excluded: MoveUnit,
  movable: readonly MoveUnit[],
  random: SeededRandom,
): { readonly unit: MoveUnit; readonly places: readonly UnitPlacement[] } | undefined {
  const { searchState, allowedPlacements } = search
  for (let sample = 0; sample < PARTNER_SAMPLES; sample++) {
    const unit = movable[random.below(movable.length)]!
    const placement = searchState.places[unit.row]!
    if (unit === excluded || !allowedPlacements.hasReplicaOn(placement, direction.from)) continue

    const volumes = movingVolumes(unit)
    const volume = volumes[random.below(volumes.length)]!
    const pools = allowedPlacements.relocateReplicas(unit, placement.pools, {
      ...direction,
      volume,
    })
    if (pools) return { unit, places: placementsWithPools(search, unit, placement, pools) }
  }

  return undefined
}

/** The placements with replicas in `pools`: one per allowed pair of VM node and failover node. */
function placementsWithPools(
  { allowedPlacements }: RebalanceSearch,
  unit: MoveUnit,
  placement: UnitPlacement,
  pools: UnitPlacement['pools'],
): UnitPlacement[] {
  return allowedPlacements
    .vmNodePairs(unit, placement, pools)
    .map(({ node, failoverNode }) => ({ node, failoverNode, pools }))
}
