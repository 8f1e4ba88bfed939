/**
 * Holds the rebalance search's working copy of the cluster, as flat arrays for speed. One unit (a
 * VM with its volumes, or a lone volume) is lifted out at a time; any placement for it can then be
 * probed for fit and score.
 */
import type { Fleet } from '../fleet/index.ts'
import { createCounters, type LoadsAfterChange, unitResourceAmount } from './counters.ts'
import {
  createIncrementalScore,
  MAX_TOUCHED_NODES,
  type TouchedNodeCounts,
} from './incremental-score.ts'
import { createLoads } from './loads.ts'
import type { Objective } from './objective.ts'
import type { MoveUnit, UnitPlacement } from './units.ts'

/** The mutable state of the search. */
export interface RebalanceState {
  /** Where each unit is, or was before it was lifted. */
  readonly places: readonly UnitPlacement[]
  /** The provisioned fraction of a pool's capacity. */
  fullness(pool: number): number
  score(): number
  /** The share of each term of the objective in the score, free of rounding errors. */
  parts(): number[]
  /** The number of placements evaluated so far. */
  probes(): number
  /** Temporarily removes a unit's load. Only one unit may be lifted at a time. */
  lift(unit: MoveUnit): void
  /**
   * The score with the lifted unit at a placement; Infinity if it does not fit. An overloaded node
   * or pool may stay overloaded, but its load must not grow.
   */
  probe(placement: UnitPlacement): number
  /** Adds the lifted unit back, at the given placement. */
  put(placement: UnitPlacement): void
}

/** Bit flags for a node's roles in a placement. */
const RUNS_VM = 1
const IS_FAILOVER_NODE = 2

/** The score is recomputed after this many changes, to discard accumulated rounding errors. */
const REFRESH_AFTER = 4096

/**
 * Creates the working state of the rebalance search. To move a unit (a VM with its volumes, or a
 * single volume), call `lift` to remove its load, `probe` to score any number of candidate
 * placements, and `put` to add the load back at the chosen placement.
 */
export function createRebalanceState(
  fleet: Fleet,
  units: readonly MoveUnit[],
  initial: readonly UnitPlacement[],
  objective: Objective,
): RebalanceState {
  const places = [...initial]
  const loads = createLoads(fleet)
  const counters = createCounters(fleet, units, objective.terms)
  const { counts, totals } = counters
  const scorer = createIncrementalScore(objective.terms, totals, counts, objective.excluded)

  // Scratch space for the nodes that one placement touches, reused to avoid allocations. A slot is
  // a node's position in `touched.nodes`, and also indexes `vmRoleFlags` and `addedBytes`.
  const touched: TouchedNodeCounts = {
    count: 0,
    nodes: new Int32Array(MAX_TOUCHED_NODES),
    counts: new Float64Array(counts.length * MAX_TOUCHED_NODES),
  }

  const vmRoleFlags = new Uint8Array(MAX_TOUCHED_NODES)
  const addedBytes = new Float64Array(MAX_TOUCHED_NODES)
  let liftedUnit: MoveUnit

  /** The failure domain of the VM's node in the placement being probed. */
  let probedDomain = -1
  let changeCount = 0
  let probes = 0

  // The loads that the touched nodes would have with the lifted unit added.
  const loadsAfter: LoadsAfterChange = {
    used(column, slot) {
      const runsVm = (vmRoleFlags[slot]! & RUNS_VM) !== 0
      const added = runsVm ? unitResourceAmount(liftedUnit, column) : 0
      return loads.used[column]![touched.nodes[slot]!]! + added
    },
    failoverReserve(column, slot) {
      const reserve = loads.reserves[column]
      const node = touched.nodes[slot]!
      if (!reserve) return 0

      const isFailoverNode = (vmRoleFlags[slot]! & IS_FAILOVER_NODE) !== 0
      if (!isFailoverNode) return reserve.byNode[node]!
      return reserve.reserveWith(node, probedDomain, unitResourceAmount(liftedUnit, column))
    },
    bytes: (slot) => loads.bytes[touched.nodes[slot]!]! + addedBytes[slot]!,
  }

  /**
   * Returns a node's position (slot) in the scratch table of nodes that a placement touches. On
   * first use, adds the node with its current count for each objective term.
   */
  function slotOf(node: number): number {
    for (let slot = 0; slot < touched.count; slot++) {
      if (touched.nodes[slot] === node) return slot
    }

    const slot = touched.count++
    touched.nodes[slot] = node
    vmRoleFlags[slot] = 0
    addedBytes[slot] = 0

    for (let term = 0; term < counts.length; term++) {
      touched.counts[term * MAX_TOUCHED_NODES + slot] = counts[term]![node]!
    }

    return slot
  }

  /**
   * Previews adding (`sign` 1) or removing (-1) the VM or volume being moved. Fills the scratch
   * table `touched` with one slot for each node of the placement: the VM's node and failover node
   * (each -1 if absent), and the replica nodes. A slot has the quantities that the rebalance
   * optimizes, such as used memory, as they would be afterward.
   */
  function countOnAffectedNodes({ node, pools, failoverNode }: UnitPlacement, sign: 1 | -1): void {
    touched.count = 0

    if (node >= 0) {
      const slot = slotOf(node)
      vmRoleFlags[slot]! |= RUNS_VM
      counters.addVm(touched, slot, liftedUnit.row, sign)
    }

    if (failoverNode >= 0) {
      const slot = slotOf(failoverNode)
      vmRoleFlags[slot]! |= IS_FAILOVER_NODE
      counters.addFailoverReservation(touched, slot, sign)
    }

    for (let volume = 0; volume < pools.length; volume++) {
      const size = sign * liftedUnit.volumes[volume]!.sizeBytes
      const replicaPools = pools[volume]!
      for (let i = 0; i < replicaPools.length; i++) {
        const slot = slotOf(fleet.poolNode[replicaPools[i]!]!)
        addedBytes[slot]! += size
        counters.addBytes(touched, slot, size)
      }
    }
  }

  /**
   * Adds (`sign` 1) or removes (-1) the unit being moved at a placement, and updates the loads, the
   * per-node counts of the objective and the score.
   */
  function applyPlacement(placement: UnitPlacement, sign: 1 | -1): void {
    countOnAffectedNodes(placement, sign)
    loads.addLoad(liftedUnit, placement, sign)

    // `loadsAfter` adds the VM to the nodes flagged in `vmRoleFlags`, and `addedBytes` to their
    // storage. `loads` now includes the change, so clear both, or it would count twice.
    vmRoleFlags.fill(0, 0, touched.count)
    addedBytes.fill(0, 0, touched.count)

    // Recompute the counts that are not sums: failover reserves, and how many more VMs fit.
    counters.finish(touched, loadsAfter)

    // Copy the new counts from the scratch table back to the per-node arrays.
    for (let term = 0; term < counts.length; term++) {
      for (let slot = 0; slot < touched.count; slot++) {
        counts[term]![touched.nodes[slot]!] = touched.counts[term * MAX_TOUCHED_NODES + slot]!
      }
    }

    scorer.apply(touched)

    // Recompute the score from scratch regularly, so that rounding errors do not accumulate.
    if (++changeCount % REFRESH_AFTER === 0) scorer.refresh()
  }

  return {
    places,
    fullness: loads.fullness,
    score: scorer.score,
    parts() {
      scorer.refresh()
      return scorer.parts()
    },
    probes: () => probes,
    lift(unit) {
      liftedUnit = unit
      loads.remember(places[unit.row]!)
      applyPlacement(places[unit.row]!, -1)
    },
    probe(placement) {
      probes++
      if (!loads.fits(liftedUnit, placement)) return Number.POSITIVE_INFINITY

      probedDomain = placement.node < 0 ? -1 : fleet.lossDomains[placement.node]!
      countOnAffectedNodes(placement, 1)
      counters.finish(touched, loadsAfter)
      return scorer.scoreWith(touched)
    },
    put(placement) {
      applyPlacement(placement, 1)
      places[liftedUnit.row] = placement
    },
  }
}
