/** Tracks the load of nodes and pools during the rebalance search, and checks whether more fits. */
import type { Fleet } from '../fleet/index.ts'
import { createFailoverTable, type FailoverTable } from './failover-table.ts'
import type { MoveUnit, UnitPlacement } from './units.ts'

/** Loads of nodes and pools while one unit is lifted off them. */
export interface Loads {
  /** Amount used by VMs, by column, then node. */
  readonly used: readonly Float64Array[]
  /** What is kept for standbys, by column. */
  readonly reserves: readonly (FailoverTable | undefined)[]
  /** Provisioned bytes in each node's pools. */
  readonly bytes: Float64Array
  /** Promised part of the capacity of a pool. */
  fullness(pool: number): number
  /** Notes the loads where a unit is about to be lifted: they are no worse if it returns. */
  remember(place: UnitPlacement): void
  fits(unit: MoveUnit, place: UnitPlacement): boolean
  /** Adds (1) or takes away (-1) a unit at a place. */
  settle(unit: MoveUnit, place: UnitPlacement, sign: 1 | -1): void
}

/** Loads as they are in a fleet. */
export function createLoads(fleet: Fleet): Loads {
  const { columns, lossDomains, poolCapacity, poolNode } = fleet
  const used = columns.map((column) => column.used.slice())
  const reserves = columns.map(
    ({ reserve }) => reserve && createFailoverTable(lossDomains, reserve),
  )

  const promised = fleet.poolPromised.slice()
  const bytes = new Float64Array(fleet.nodeCount)
  for (const [pool, node] of poolNode.entries()) bytes[node]! += promised[pool]!
  let old: UnitPlacement = { node: -1, failoverNode: -1, pools: [] }
  const loadOnNode = new Float64Array(columns.length)
  const loadOnStandby = new Float64Array(columns.length)

  const loadOf = (column: number, node: number) =>
    node < 0 ? 0 : used[column]![node]! + (reserves[column]?.byNode[node] ?? 0)

  function ceiling(column: number, node: number): number {
    const capacity = columns[column]!.capacity[node]!
    if (node === old.node) return Math.max(capacity, loadOnNode[column]!)
    if (node === old.failoverNode) return Math.max(capacity, loadOnStandby[column]!)
    return capacity
  }

  function fitsNodes({ vm }: MoveUnit, { node, failoverNode }: UnitPlacement): boolean {
    if (!vm) return true

    for (const { amount, column } of vm.amounts) {
      if (amount === 0) continue
      if (loadOf(column, node) + amount > ceiling(column, node)) return false

      const reserve = reserves[column]
      if (!reserve || failoverNode < 0) continue

      const kept = reserve.reserveWith(failoverNode, lossDomains[node]!, amount)
      if (used[column]![failoverNode]! + kept > ceiling(column, failoverNode)) return false
    }

    return true
  }

  function promise({ volumes }: MoveUnit, pools: UnitPlacement['pools'], sign: 1 | -1): void {
    for (let v = 0; v < pools.length; v++) {
      const rows = pools[v]!
      for (let i = 0; i < rows.length; i++) promised[rows[i]!]! += sign * volumes[v]!.sizeBytes
    }
  }

  function fitsPools(unit: MoveUnit, { pools }: UnitPlacement): boolean {
    promise(unit, pools, 1)
    let fits = true
    for (let v = 0; v < pools.length; v++) {
      const rows = pools[v]!
      const before = old.pools[v]!
      if (rows === before) continue

      for (let i = 0; i < rows.length; i++) {
        const pool = rows[i]!
        if (promised[pool]! > poolCapacity[pool]! && !before.includes(pool)) fits = false
      }
    }

    promise(unit, pools, -1)
    return fits
  }

  return {
    used,
    reserves,
    bytes,
    fullness: (pool) =>
      poolCapacity[pool]! > 0 ? promised[pool]! / poolCapacity[pool]! : Number.POSITIVE_INFINITY,
    remember(place) {
      old = place

      for (let column = 0; column < columns.length; column++) {
        loadOnNode[column] = loadOf(column, place.node)
        loadOnStandby[column] = loadOf(column, place.failoverNode)
      }
    },
    fits: (unit, place) => fitsNodes(unit, place) && fitsPools(unit, place),
    settle(unit, place, sign) {
      const { node, pools, failoverNode } = place
      for (const { amount, column } of unit.vm?.amounts ?? []) {
        used[column]![node]! += sign * amount

        if (failoverNode >= 0) {
          reserves[column]?.add(failoverNode, lossDomains[node]!, sign * amount)
        }
      }

      promise(unit, pools, sign)

      for (let v = 0; v < pools.length; v++) {
        for (const pool of pools[v]!) bytes[poolNode[pool]!]! += sign * unit.volumes[v]!.sizeBytes
      }
    },
  }
}
