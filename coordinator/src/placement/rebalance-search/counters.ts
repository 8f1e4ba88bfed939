/**
 * Maintains the per-node totals from which a rebalance is scored, and each VM's or volume's
 * contribution to them.
 */
import type { Fleet } from '../fleet/index.ts'
import { MAX_TOUCHED_NODES, type TouchedNodeCounts } from './incremental-score.ts'
import type { Measure, ObjectiveTerm, ReferenceVmSize } from './objective.ts'
import type { MoveUnit } from './units.ts'

/** The load of the affected nodes after a change. A slot is an index into those nodes. */
export interface LoadsAfterChange {
  used(column: number, slot: number): number
  /** The amount reserved for failover. */
  failoverReserve(column: number, slot: number): number
  /** Provisioned bytes in the node's pools. */
  bytes(slot: number): number
}

/** The measure of each objective term, by term and then by node row. */
export interface Counters {
  readonly counts: readonly Float64Array[]
  /** Each term's divisor, by node row. */
  readonly totals: readonly Float64Array[]
  addVm(touched: TouchedNodeCounts, slot: number, unit: number, sign: number): void
  addFailoverReservation(touched: TouchedNodeCounts, slot: number, sign: number): void
  addBytes(touched: TouchedNodeCounts, slot: number, bytes: number): void
  /** Fills in the values that are not sums: failover reserves and remaining capacity. */
  finish(touched: TouchedNodeCounts, after: LoadsAfterChange): void
}

interface TermCounter {
  readonly of: Measure['of']
  /** Column row of "column" and "reserve"; -1 otherwise. */
  readonly column: number
  /** The contribution of each unit's VM, by unit row. */
  readonly byVm: Float64Array | undefined
  /** The contribution of a failover reservation. */
  readonly byFailoverNode: number
  /** The contribution of a provisioned byte. */
  readonly byByte: number
  readonly spareVms: ((slot: number, node: number, after: LoadsAfterChange) => number) | undefined
}

/**
 * Computes each objective term's measure (such as used memory) on every node, and returns these
 * (`counts`) with methods that account for a candidate move. The score divides each count by its
 * entry in `totals`, such as the node's total memory, so that nodes of different sizes compare.
 *
 * The methods update a scratch table, stored as a flat array. It has a row for each term, and a
 * column (`slot`) for each node that the move touches. `sign` is 1 to add a workload, -1 to remove.
 */
export function createCounters(
  fleet: Fleet,
  units: readonly MoveUnit[],
  terms: readonly ObjectiveTerm[],
): Counters {
  const termCounters = terms.map(({ measure }) => termCounterOf(fleet, units, measure))

  // Failover reserves and `spareVms` (how many more VMs fit) are not sums over workloads, so
  // `finish` recomputes them.
  const nonAdditiveTerms = termCounters.flatMap((counter, termIndex) =>
    isAdditive(counter) ? [] : [termIndex],
  )

  return {
    counts: termCounters.map((counter) => initialCounts(fleet, units, counter)),
    totals: terms.map((term) => term.totals ?? defaultDivisors(fleet, term.measure)),
    addVm({ counts }, slot, unit, sign) {
      for (let termIndex = 0; termIndex < termCounters.length; termIndex++) {
        const { byVm: amountPerVm } = termCounters[termIndex]!
        if (amountPerVm) counts[termIndex * MAX_TOUCHED_NODES + slot]! += sign * amountPerVm[unit]!
      }
    },
    addFailoverReservation({ counts }, slot, sign) {
      for (let termIndex = 0; termIndex < termCounters.length; termIndex++) {
        counts[termIndex * MAX_TOUCHED_NODES + slot]! +=
          sign * termCounters[termIndex]!.byFailoverNode
      }
    },
    addBytes({ counts }, slot, bytes) {
      for (let termIndex = 0; termIndex < termCounters.length; termIndex++) {
        counts[termIndex * MAX_TOUCHED_NODES + slot]! += bytes * termCounters[termIndex]!.byByte
      }
    },
    finish({ count: touchedCount, counts, nodes }, loadsAfterMove) {
      for (const termIndex of nonAdditiveTerms) {
        const { column, spareVms } = termCounters[termIndex]!
        for (let slot = 0; slot < touchedCount; slot++) {
          counts[termIndex * MAX_TOUCHED_NODES + slot] = spareVms
            ? spareVms(slot, nodes[slot]!, loadsAfterMove)
            : loadsAfterMove.failoverReserve(column, slot)
        }
      }
    },
  }
}

/**
 * Describes how to compute a per-node quantity that a rebalance optimizes, such as used memory.
 * Most are sums, to which each VM adds its entry in `byVm`, each failover reservation adds
 * `byFailoverNode`, and each provisioned byte adds `byByte`. `column` is the index of the measured
 * resource, or -1 if there is none.
 */
function termCounterOf(fleet: Fleet, units: readonly MoveUnit[], measure: Measure): TermCounter {
  const counter: TermCounter = {
    of: measure.of,
    column: -1,
    byVm: undefined,
    byFailoverNode: 0,
    byByte: 0,
    spareVms: undefined,
  }

  const perVm = (count: (unit: MoveUnit) => number) =>
    Float64Array.from(units, (unit) => (unit.vm ? count(unit) : 0))

  switch (measure.of) {
    case 'column': {
      // The usage of one resource, such as memory.
      const column = fleet.columnRow(measure.column)
      return { ...counter, column, byVm: perVm((unit) => unitResourceAmount(unit, column)) }
    }
    case 'reserve':
      // The amount of one resource that is reserved for failover.
      return { ...counter, column: fleet.columnRow(measure.column) }
    case 'storage':
      return { ...counter, byByte: 1 }
    case 'vms':
      return { ...counter, byVm: perVm(() => 1) }
    case 'places':
      // The number of VMs on the node, plus those that would fail over to it.
      return { ...counter, byVm: perVm(() => 1), byFailoverNode: 1 }
    case 'load': {
      // The measured load of the node's VMs. A VM without a measurement counts as idle.
      const { byVm: loadByVmName } = measure
      return { ...counter, byVm: perVm(({ vm }) => loadByVmName.get(vm!.name) ?? 0) }
    }
    case 'room':
      // The number of additional VMs that would fit on the node.
      return { ...counter, spareVms: spareVmCounter(fleet, measure.needs) }
  }
}

/** The amount of a resource column that a unit's VM reserves; 0 without a VM. */
export function unitResourceAmount({ vm }: MoveUnit, column: number): number {
  for (const reserved of vm?.amounts ?? []) {
    if (reserved.column === column) return reserved.amount
  }

  return 0
}

/**
 * Returns a function that computes how many more VMs of the reference size fit on a node, limited
 * by its scarcest resource. The function reads the node's load from `after`, at index `slot`.
 */
function spareVmCounter(
  fleet: Fleet,
  { amounts, storageBytes }: ReferenceVmSize,
): NonNullable<TermCounter['spareVms']> {
  const needs = Object.entries(amounts).map(
    ([name, amount]) => [fleet.columnRow(name), amount] as const,
  )

  const capacityBytes = storageCapacityByNode(fleet)

  return (slot, node, after) => {
    let fittingVms = Number.POSITIVE_INFINITY
    if (storageBytes > 0) fittingVms = (capacityBytes[node]! - after.bytes(slot)) / storageBytes

    for (const [column, amount] of needs) {
      const capacity = fleet.columns[column]!.capacity[node]!
      const free = capacity - after.used(column, slot) - after.failoverReserve(column, slot)
      fittingVms = Math.min(fittingVms, free / amount)
    }

    // The negation also catches NaN, from 0 / 0 if a resource is neither free nor needed.
    if (!(fittingVms > 0)) return 0

    // Squaring the fraction makes one nearly VM-sized gap worth more than several small gaps, which
    // leads the search to consolidate free capacity.
    const wholeVms = Math.floor(fittingVms)
    return wholeVms + (fittingVms - wholeVms) ** 2
  }
}

/** Bytes that each node's pools may provision. */
function storageCapacityByNode({ nodeCount, poolCapacity, poolNode }: Fleet): Float64Array {
  const bytes = new Float64Array(nodeCount)
  for (const [pool, node] of poolNode.entries()) bytes[node]! += poolCapacity[pool]!
  return bytes
}

/** The per-node divisor that normalizes a measure: the capacity for a resource, and otherwise 1. */
function defaultDivisors(fleet: Fleet, measure: Measure): Float64Array {
  if (measure.of === 'storage') return storageCapacityByNode(fleet)

  if (measure.of === 'column' || measure.of === 'reserve') {
    return fleet.columns[fleet.columnRow(measure.column)]!.capacity
  }

  return new Float64Array(fleet.nodeCount).fill(1)
}

/** Computes one measure of the objective for every node, from the fleet's current placements. */
function initialCounts(
  fleet: Fleet,
  units: readonly MoveUnit[],
  counter: TermCounter,
): Float64Array {
  return isAdditive(counter)
    ? sumContributions(fleet, units, counter)
    : deriveFromLoads(fleet, counter)
}

/** Whether a measure is a sum over workloads. Failover reserves and spare VMs ("room") are not. */
function isAdditive({ of: measured }: TermCounter): boolean {
  return measured !== 'reserve' && measured !== 'room'
}

/** Adds up, by node, what each VM, failover reservation and replica contributes to a measure. */
function sumContributions(
  fleet: Fleet,
  units: readonly MoveUnit[],
  { byByte, byFailoverNode, byVm }: TermCounter,
): Float64Array {
  const counts = new Float64Array(fleet.nodeCount)
  for (const { vm, row: unitRow } of units) {
    if (!vm) continue

    if (byVm) counts[vm.node]! += byVm[unitRow]!
    if (vm.failoverNode >= 0) counts[vm.failoverNode]! += byFailoverNode
  }

  for (const { pools, sizeBytes } of fleet.volumes.values()) {
    for (const pool of pools) counts[fleet.poolNode[pool]!]! += sizeBytes * byByte
  }

  return counts
}

/**
 * Computes a non-additive measure from each node's current load: the number of additional VMs that
 * fit if the counter has `spareVms`, and otherwise the failover reserve of the resource `column`.
 */
function deriveFromLoads(fleet: Fleet, { column, spareVms }: TermCounter): Float64Array {
  const loads = currentLoads(fleet)

  // Loads are looked up by slot, a position in a list of nodes. Here that list has every node.
  const allNodes = Array.from({ length: fleet.nodeCount }, (_, node) => node)
  return Float64Array.from(allNodes, (node, slot) =>
    spareVms ? spareVms(slot, node, loads) : loads.failoverReserve(column, slot),
  )
}

/** The load of every node before any move. A node's slot is its index in the fleet. */
function currentLoads({ columns, nodeCount, poolNode, poolProvisioned }: Fleet): LoadsAfterChange {
  const provisionedBytes = new Float64Array(nodeCount)
  for (const [pool, node] of poolNode.entries()) provisionedBytes[node]! += poolProvisioned[pool]!

  return {
    used: (column, node) => columns[column]!.used[node]!,
    // Only the resources that are reserved for failover have a `reserve`.
    failoverReserve: (column, node) => columns[column]!.reserve?.byNode[node] ?? 0,
    bytes: (node) => provisionedBytes[node]!,
  }
}
