/** Tracks the load of nodes and pools during the rebalance search, and checks whether more fits. */
import type { Fleet } from '../fleet/index.ts'
import { createFailoverTable, type FailoverTable } from './failover-table.ts'
import type { MoveUnit, UnitPlacement } from './units.ts'

/** The load of nodes and pools, excluding the unit that the search has currently lifted out. */
export interface Loads {
  /** Amount used by VMs, by column, then node. */
  readonly used: readonly Float64Array[]
  /** The failover reservations, by column. */
  readonly reserves: readonly (FailoverTable | undefined)[]
  /** Provisioned bytes in each node's pools. */
  readonly bytes: Float64Array
  /** The provisioned fraction of a pool's capacity. */
  fullness(pool: number): number
  /** Records a unit's placement before it is lifted, so it can return to an overloaded node. */
  remember(placement: UnitPlacement): void
  fits(unit: MoveUnit, placement: UnitPlacement): boolean
  /** Adds (1) or subtracts (-1) the load of a unit at a placement. */
  addLoad(unit: MoveUnit, placement: UnitPlacement, sign: 1 | -1): void
}

/**
 * Tracks node and pool loads for the rebalance search, starting from a copy of the fleet's. The
 * search lifts out one unit (a VM with its volumes, or a single volume) at a time, by subtracting
 * its load, and then asks where it fits. A column is a resource, such as memory.
 */
export function createLoads(fleet: Fleet): Loads {
  const { columns, lossDomains, poolCapacity, poolNode } = fleet
  const used = columns.map((column) => column.used.slice())
  const reserves = columns.map(
    ({ reserve }) => reserve && createFailoverTable(lossDomains, reserve),
  )

  const provisioned = fleet.poolProvisioned.slice()
  const bytes = new Float64Array(fleet.nodeCount)
  for (const [pool, node] of poolNode.entries()) bytes[node]! += provisioned[pool]!

  // Where the lifted unit was, and the loads of its two nodes before it was lifted.
  let liftedFrom: UnitPlacement = { node: -1, failoverNode: -1, pools: [] }
  const loadOnNode = new Float64Array(columns.length)
  const loadOnFailoverNode = new Float64Array(columns.length)

  const loadOf = (column: number, node: number) =>
    node < 0 ? 0 : used[column]![node]! + (reserves[column]?.byNode[node] ?? 0)

  /**
   * The highest load of a resource (column) that a node may have: normally its capacity. If the VM
   * being moved came from an overloaded node or failover node, the limit there is the previous
   * load, so that the VM may stay but the overload cannot grow.
   */
  function loadLimit(column: number, node: number): number {
    const capacity = columns[column]!.capacity[node]!
    if (node === liftedFrom.node) return Math.max(capacity, loadOnNode[column]!)
    if (node === liftedFrom.failoverNode) return Math.max(capacity, loadOnFailoverNode[column]!)
    return capacity
  }

  /** Whether every resource of the VM fits on `node`, and can be reserved on `failoverNode`. */
  function fitsNodes({ vm }: MoveUnit, { node, failoverNode }: UnitPlacement): boolean {
    if (!vm) return true

    for (const { amount, column } of vm.amounts) {
      // A resource that the VM does not need is no obstacle, even on a node that is short of it.
      if (amount === 0) continue
      if (loadOf(column, node) + amount > loadLimit(column, node)) return false

      const failoverTable = reserves[column]
      if (!failoverTable || failoverNode < 0) continue

      const reserveWithVm = failoverTable.reserveWith(failoverNode, lossDomains[node]!, amount)
      const failoverNodeLoad = used[column]![failoverNode]! + reserveWithVm
      if (failoverNodeLoad > loadLimit(column, failoverNode)) return false
    }

    return true
  }

  /** Adds (`sign` 1) or subtracts (-1) each volume's size in the pools that hold its replicas. */
  function addProvisionedBytes(
    { volumes }: MoveUnit,
    pools: UnitPlacement['pools'],
    sign: 1 | -1,
  ): void {
    for (let volume = 0; volume < pools.length; volume++) {
      const replicaPools = pools[volume]!
      for (let i = 0; i < replicaPools.length; i++) {
        provisioned[replicaPools[i]!]! += sign * volumes[volume]!.sizeBytes
      }
    }
  }

  /**
   * Whether every pool that gains a replica has space for it. A replica may stay in its original
   * pool even if that pool is overfull.
   */
  function fitsPools(unit: MoveUnit, { pools }: UnitPlacement): boolean {
    // Add all sizes temporarily, because several of the volumes may go to the same pool.
    addProvisionedBytes(unit, pools, 1)

    let fits = true
    for (let volume = 0; volume < pools.length; volume++) {
      const newPools = pools[volume]!
      const originalPools = liftedFrom.pools[volume]!
      if (newPools === originalPools) continue

      for (let i = 0; i < newPools.length; i++) {
        const pool = newPools[i]!
        const isOverfull = provisioned[pool]! > poolCapacity[pool]!
        if (isOverfull && !originalPools.includes(pool)) fits = false
      }
    }

    addProvisionedBytes(unit, pools, -1)
    return fits
  }

  return {
    used,
    reserves,
    bytes,
    fullness: (pool) =>
      poolCapacity[pool]! > 0 ? provisioned[pool]! / poolCapacity[pool]! : Number.POSITIVE_INFINITY,
    remember(placement) {
      liftedFrom = placement

      for (let column = 0; column < columns.length; column++) {
        loadOnNode[column] = loadOf(column, placement.node)
        loadOnFailoverNode[column] = loadOf(column, placement.failoverNode)
      }
    },
    fits: (unit, placement) => fitsNodes(unit, placement) && fitsPools(unit, placement),
    addLoad(unit, placement, sign) {
      const { node, pools, failoverNode } = placement
      for (const { amount, column } of unit.vm?.amounts ?? []) {
        used[column]![node]! += sign * amount

        if (failoverNode >= 0) {
          reserves[column]?.add(failoverNode, lossDomains[node]!, sign * amount)
        }
      }

      addProvisionedBytes(unit, pools, sign)

      for (let volume = 0; volume < pools.length; volume++) {
        for (const pool of pools[volume]!) {
          bytes[poolNode[pool]!]! += sign * unit.volumes[volume]!.sizeBytes
        }
      }
    },
  }
}
