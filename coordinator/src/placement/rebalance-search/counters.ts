/**
 * Maintains the per-node totals from which a rebalance is scored, and each VM's or volume's
 * contribution to them.
 */
import type { Fleet } from '../fleet/index.ts'
import { MAX_TOUCHED_NODES, type TouchedNodeCounts } from './incremental-score.ts'
import type { Measure, ObjectiveTerm, ReferenceVmSize } from './objective.ts'
import type { MoveUnit } from './units.ts'

/** How the nodes of a change are loaded after it, by slot. */
export interface LoadsAfterChange {
  used(column: number, slot: number): number
  /** What is kept for standbys. */
  kept(column: number, slot: number): number
  /** Provisioned bytes in the node's pools. */
  bytes(slot: number): number
}

/** Counts by term, then node. */
export interface Counters {
  readonly counts: readonly Float64Array[]
  /** Each term's divisor, by node row. */
  readonly totals: readonly Float64Array[]
  addVm(touched: TouchedNodeCounts, slot: number, unit: number, sign: number): void
  addStandby(touched: TouchedNodeCounts, slot: number, sign: number): void
  addBytes(touched: TouchedNodeCounts, slot: number, bytes: number): void
  /** Fills in the values that are not sums: failover reserves and remaining capacity. */
  finish(touched: TouchedNodeCounts, after: LoadsAfterChange): void
}

interface Row {
  readonly of: Measure['of']
  /** Column row of "column" and "reserve"; -1 otherwise. */
  readonly column: number
  /** The contribution of each unit's VM, by unit row. */
  readonly byVm: Float64Array | undefined
  /** What a standby adds. */
  readonly byFailoverNode: number
  /** What a byte adds. */
  readonly byByte: number
  readonly room: ((slot: number, node: number, after: LoadsAfterChange) => number) | undefined
}

/** Counters that begin as the fleet is. */
export function createCounters(
  fleet: Fleet,
  units: readonly MoveUnit[],
  terms: readonly ObjectiveTerm[],
): Counters {
  const rows = terms.map(({ measure }) => rowOf(fleet, units, measure))
  const special = rows.flatMap(({ of }, t) => (of === 'reserve' || of === 'room' ? [t] : []))

  return {
    counts: rows.map((row) => countsOf(fleet, units, row)),
    totals: terms.map((term) => term.totals ?? totalsOf(fleet, term.measure)),
    addVm({ counts }, slot, unit, sign) {
      for (let t = 0; t < rows.length; t++) {
        const { byVm } = rows[t]!
        if (byVm) counts[t * MAX_TOUCHED_NODES + slot]! += sign * byVm[unit]!
      }
    },
    addStandby({ counts }, slot, sign) {
      for (let t = 0; t < rows.length; t++) {
        counts[t * MAX_TOUCHED_NODES + slot]! += sign * rows[t]!.byFailoverNode
      }
    },
    addBytes({ counts }, slot, bytes) {
      for (let t = 0; t < rows.length; t++) {
        counts[t * MAX_TOUCHED_NODES + slot]! += bytes * rows[t]!.byByte
      }
    },
    finish({ count, counts, nodes }, after) {
      for (const t of special) {
        const { column, room } = rows[t]!
        for (let slot = 0; slot < count; slot++) {
          counts[t * MAX_TOUCHED_NODES + slot] = room
            ? room(slot, nodes[slot]!, after)
            : after.kept(column, slot)
        }
      }
    },
  }
}

function rowOf(fleet: Fleet, units: readonly MoveUnit[], measure: Measure): Row {
  const nothing = { column: -1, byVm: undefined, byFailoverNode: 0, byByte: 0 }
  const row: Row = { of: measure.of, ...nothing, room: undefined }
  const perVm = (count: (unit: MoveUnit) => number) =>
    Float64Array.from(units, (unit) => (unit.vm ? count(unit) : 0))

  switch (measure.of) {
    case 'column': {
      const column = fleet.columnRow(measure.column)
      return { ...row, column, byVm: perVm((unit) => unitResourceAmount(unit, column)) }
    }
    case 'reserve':
      return { ...row, column: fleet.columnRow(measure.column) }
    case 'storage':
      return { ...row, byByte: 1 }
    case 'vms':
      return { ...row, byVm: perVm(() => 1) }
    case 'places':
      return { ...row, byVm: perVm(() => 1), byFailoverNode: 1 }
    case 'load': {
      const { byVm } = measure
      return { ...row, byVm: perVm(({ vm }) => byVm.get(vm!.name) ?? 0) }
    }
    case 'room':
      return { ...row, room: roomOf(fleet, measure.needs) }
  }
}

/** What a unit's VM takes of a column. */
export function unitResourceAmount({ vm }: MoveUnit, column: number): number {
  for (const taken of vm?.amounts ?? []) {
    if (taken.column === column) return taken.amount
  }

  return 0
}

/** How many more VMs fit; rises more steeply toward each whole VM, to defragment free capacity. */
function roomOf(
  fleet: Fleet,
  { amounts, storageBytes }: ReferenceVmSize,
): NonNullable<Row['room']> {
  const needs = Object.entries(amounts).map(
    ([name, amount]) => [fleet.columnRow(name), amount] as const,
  )

  const storage = storageOf(fleet)

  return (slot, node, after) => {
    let most = Number.POSITIVE_INFINITY
    if (storageBytes > 0) most = (storage[node]! - after.bytes(slot)) / storageBytes

    for (const [column, amount] of needs) {
      const capacity = fleet.columns[column]!.capacity[node]!
      const free = capacity - after.used(column, slot) - after.kept(column, slot)
      most = Math.min(most, free / amount)
    }

    if (!(most > 0)) return 0

    const whole = Math.floor(most)
    return whole + (most - whole) ** 2
  }
}

/** Bytes that each node's pools may provision. */
function storageOf({ nodeCount, poolCapacity, poolNode }: Fleet): Float64Array {
  const bytes = new Float64Array(nodeCount)
  for (const [pool, node] of poolNode.entries()) bytes[node]! += poolCapacity[pool]!
  return bytes
}

function totalsOf(fleet: Fleet, measure: Measure): Float64Array {
  if (measure.of === 'storage') return storageOf(fleet)

  if (measure.of === 'column' || measure.of === 'reserve') {
    return fleet.columns[fleet.columnRow(measure.column)]!.capacity
  }

  return new Float64Array(fleet.nodeCount).fill(1)
}

function countsOf(fleet: Fleet, units: readonly MoveUnit[], row: Row): Float64Array {
  const counts = new Float64Array(fleet.nodeCount)
  for (const { vm, row: unit } of units) {
    if (!vm) continue

    counts[vm.node]! += row.byVm?.[unit] ?? 0
    if (vm.failoverNode >= 0) counts[vm.failoverNode]! += row.byFailoverNode
  }

  for (const { pools, sizeBytes } of fleet.volumes.values()) {
    for (const pool of pools) counts[fleet.poolNode[pool]!]! += sizeBytes * row.byByte
  }

  const { columns, poolNode, poolPromised } = fleet
  const bytes = new Float64Array(fleet.nodeCount)
  for (const [pool, node] of poolNode.entries()) bytes[node]! += poolPromised[pool]!
  const after: LoadsAfterChange = {
    used: (column, node) => columns[column]!.used[node]!,
    kept: (column, node) => columns[column]!.reserve?.byNode[node] ?? 0,
    bytes: (node) => bytes[node]!,
  }

  for (let node = 0; node < counts.length; node++) {
    if (row.room) counts[node] = row.room(node, node, after)
    else if (row.of === 'reserve') counts[node] = after.kept(row.column, node)
  }

  return counts
}
