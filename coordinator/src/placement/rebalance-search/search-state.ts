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
  /** Promised part of the capacity of a pool. */
  fullness(pool: number): number
  score(): number
  /** The share of each term of the objective in the score, free of rounding errors. */
  parts(): number[]
  /** Places probed so far. */
  probes(): number
  /** Takes a unit off; only one may be off at a time. */
  lift(unit: MoveUnit): void
  /**
   * The score with the lifted unit at a place; Infinity if it does not fit there. What is too full
   * already may stay so, but not get fuller.
   */
  probe(place: UnitPlacement): number
  /** Puts the lifted unit down. */
  put(place: UnitPlacement): void
}

const VM = 1
const STANDBY = 2

/** Changes after which rounding errors are forgotten. */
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
  const gauge = createIncrementalScore(objective.terms, totals, counts, objective.excluded)
  const touched: TouchedNodeCounts = {
    count: 0,
    nodes: new Int32Array(MAX_TOUCHED_NODES),
    counts: new Float64Array(counts.length * MAX_TOUCHED_NODES),
  }

  const roles = new Uint8Array(MAX_TOUCHED_NODES)
  const bytes = new Float64Array(MAX_TOUCHED_NODES)
  let lifted: MoveUnit

  /** Loss domain of the VM being probed. */
  let domain = -1
  let changes = 0
  let probes = 0

  const after: LoadsAfterChange = {
    used: (column, slot) =>
      loads.used[column]![touched.nodes[slot]!]! +
      (roles[slot]! & VM ? unitResourceAmount(lifted, column) : 0),
    kept(column, slot) {
      const reserve = loads.reserves[column]
      const node = touched.nodes[slot]!
      if (!reserve) return 0
      if (!(roles[slot]! & STANDBY)) return reserve.byNode[node]!
      return reserve.reserveWith(node, domain, unitResourceAmount(lifted, column))
    },
    bytes: (slot) => loads.bytes[touched.nodes[slot]!]! + bytes[slot]!,
  }

  function slotOf(node: number): number {
    for (let slot = 0; slot < touched.count; slot++) {
      if (touched.nodes[slot] === node) return slot
    }

    const slot = touched.count++
    touched.nodes[slot] = node
    roles[slot] = 0
    bytes[slot] = 0

    for (let t = 0; t < counts.length; t++) {
      touched.counts[t * MAX_TOUCHED_NODES + slot] = counts[t]![node]!
    }

    return slot
  }

  /** Accounts for a placement on the nodes it affects. */
  function touch({ node, pools, failoverNode }: UnitPlacement, sign: 1 | -1): void {
    touched.count = 0

    if (node >= 0) {
      const slot = slotOf(node)
      roles[slot]! |= VM
      counters.addVm(touched, slot, lifted.row, sign)
    }

    if (failoverNode >= 0) {
      const slot = slotOf(failoverNode)
      roles[slot]! |= STANDBY
      counters.addStandby(touched, slot, sign)
    }

    for (let v = 0; v < pools.length; v++) {
      const size = sign * lifted.volumes[v]!.sizeBytes
      const rows = pools[v]!
      for (let i = 0; i < rows.length; i++) {
        const slot = slotOf(fleet.poolNode[rows[i]!]!)
        bytes[slot]! += size
        counters.addBytes(touched, slot, size)
      }
    }
  }

  function settle(place: UnitPlacement, sign: 1 | -1): void {
    touch(place, sign)
    loads.settle(lifted, place, sign)
    roles.fill(0, 0, touched.count)
    bytes.fill(0, 0, touched.count)
    counters.finish(touched, after)

    for (let t = 0; t < counts.length; t++) {
      for (let slot = 0; slot < touched.count; slot++) {
        counts[t]![touched.nodes[slot]!] = touched.counts[t * MAX_TOUCHED_NODES + slot]!
      }
    }

    gauge.apply(touched)
    if (++changes % REFRESH_AFTER === 0) gauge.refresh()
  }

  return {
    places,
    fullness: loads.fullness,
    score: gauge.score,
    parts() {
      gauge.refresh()
      return gauge.parts()
    },
    probes: () => probes,
    lift(unit) {
      lifted = unit
      loads.remember(places[unit.row]!)
      settle(places[unit.row]!, -1)
    },
    probe(place) {
      probes++
      if (!loads.fits(lifted, place)) return Number.POSITIVE_INFINITY

      domain = place.node < 0 ? -1 : fleet.lossDomains[place.node]!
      touch(place, 1)
      counters.finish(touched, after)
      return gauge.scoreWith(touched)
    },
    put(place) {
      settle(place, 1)
      places[lifted.row] = place
    },
  }
}
