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

const RUNS_VM = 1
const IS_FAILOVER_NODE = 2

/** The score is recomputed after this many changes, to discard accumulated rounding errors. */
const REFRESH_AFTER = 4096

/** Starts from the fleet's current placements. */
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
  const touched: TouchedNodeCounts = {
    count: 0,
    nodes: new Int32Array(MAX_TOUCHED_NODES),
    counts: new Float64Array(counts.length * MAX_TOUCHED_NODES),
  }

  const roles = new Uint8Array(MAX_TOUCHED_NODES)
  const addedBytes = new Float64Array(MAX_TOUCHED_NODES)
  let lifted: MoveUnit

  /** The failure domain of the VM's node in the placement being probed. */
  let domain = -1
  let changes = 0
  let probes = 0

  const loadsAfter: LoadsAfterChange = {
    used: (column, slot) =>
      loads.used[column]![touched.nodes[slot]!]! +
      (roles[slot]! & RUNS_VM ? unitResourceAmount(lifted, column) : 0),
    failoverReserve(column, slot) {
      const reserve = loads.reserves[column]
      const node = touched.nodes[slot]!
      if (!reserve) return 0
      if (!(roles[slot]! & IS_FAILOVER_NODE)) return reserve.byNode[node]!
      return reserve.reserveWith(node, domain, unitResourceAmount(lifted, column))
    },
    bytes: (slot) => loads.bytes[touched.nodes[slot]!]! + addedBytes[slot]!,
  }

  function slotOf(node: number): number {
    for (let slot = 0; slot < touched.count; slot++) {
      if (touched.nodes[slot] === node) return slot
    }

    const slot = touched.count++
    touched.nodes[slot] = node
    roles[slot] = 0
    addedBytes[slot] = 0

    for (let term = 0; term < counts.length; term++) {
      touched.counts[term * MAX_TOUCHED_NODES + slot] = counts[term]![node]!
    }

    return slot
  }

  /** Accounts for a placement on the nodes it affects. */
  function countOnAffectedNodes({ node, pools, failoverNode }: UnitPlacement, sign: 1 | -1): void {
    touched.count = 0

    if (node >= 0) {
      const slot = slotOf(node)
      roles[slot]! |= RUNS_VM
      counters.addVm(touched, slot, lifted.row, sign)
    }

    if (failoverNode >= 0) {
      const slot = slotOf(failoverNode)
      roles[slot]! |= IS_FAILOVER_NODE
      counters.addFailoverReservation(touched, slot, sign)
    }

    for (let volume = 0; volume < pools.length; volume++) {
      const size = sign * lifted.volumes[volume]!.sizeBytes
      const rows = pools[volume]!
      for (let i = 0; i < rows.length; i++) {
        const slot = slotOf(fleet.poolNode[rows[i]!]!)
        addedBytes[slot]! += size
        counters.addBytes(touched, slot, size)
      }
    }
  }

  function applyPlacement(placement: UnitPlacement, sign: 1 | -1): void {
    countOnAffectedNodes(placement, sign)
    loads.addLoad(lifted, placement, sign)

    // The loads now include the change, so `loadsAfter` must not add it again.
    roles.fill(0, 0, touched.count)
    addedBytes.fill(0, 0, touched.count)
    counters.finish(touched, loadsAfter)

    for (let term = 0; term < counts.length; term++) {
      for (let slot = 0; slot < touched.count; slot++) {
        counts[term]![touched.nodes[slot]!] = touched.counts[term * MAX_TOUCHED_NODES + slot]!
      }
    }

    scorer.apply(touched)
    if (++changes % REFRESH_AFTER === 0) scorer.refresh()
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
      lifted = unit
      loads.remember(places[unit.row]!)
      applyPlacement(places[unit.row]!, -1)
    },
    probe(placement) {
      probes++
      if (!loads.fits(lifted, placement)) return Number.POSITIVE_INFINITY

      domain = placement.node < 0 ? -1 : fleet.lossDomains[placement.node]!
      countOnAffectedNodes(placement, 1)
      counters.finish(touched, loadsAfter)
      return scorer.scoreWith(touched)
    },
    put(placement) {
      applyPlacement(placement, 1)
      places[lifted.row] = placement
    },
  }
}
