/** The fleet: the scheduler's model of node and pool capacity and usage, in typed arrays. */
import { assert } from '@keelson/shared/errors'
import { createNodeChanges, type NodeChanges } from './changes.ts'
import { createFailoverReserve, type FailoverReserve } from './failover-reserve.ts'
import { buildFleetLayout } from './layout.ts'
import { createNameMap, type NameMap, type ReadonlyNameMap } from './name-map.ts'
import type { Amount } from './request.ts'

/** One countable resource of all nodes. */
export interface Column {
  /**
   * "memory" (bytes), "cpu" (millis), "hugepages-2Mi" (bytes), "device/<resource>" (count),
   * "link/<ways>" (bits per second), …
   */
  readonly name: string
  /** Capacity for VMs, by node row. */
  readonly capacity: Float64Array
  /** Amount used by VMs, by node row. */
  readonly used: Float64Array
  /** Failover capacity reserved for the loss of a failure domain; undefined if none is reserved. */
  readonly reserve: FailoverReserve | undefined
}

/** The description of a node from which a fleet is built. */
export interface NodeInput {
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
  /** Capacity by column name; columns left out have none. */
  readonly capacity: Readonly<Record<string, number>>
  /** The name of the network link behind each link column, for messages. */
  readonly links?: Readonly<Record<string, string>>
}

/** The description of a storage pool from which a fleet is built. */
export interface PoolInput {
  readonly name: string
  /** Its node's row. */
  readonly node: number
  /** Maximum provisioned bytes, including those already provisioned. */
  readonly capacityBytes: number
}

export interface PlacedVm {
  readonly name: string
  readonly node: number
  /** -1 if it has no failover node. */
  readonly failoverNode: number
  readonly amounts: readonly Amount[]
  /** Names of the volumes it uses. */
  readonly volumes: readonly string[]
  /** Whether the VM must not be moved. */
  readonly pinned: boolean
}

export interface PlacedVolume {
  readonly name: string
  readonly sizeBytes: number
  /** Pool rows of its diskful replicas; with DRBD numbers in the same order. */
  readonly pools: readonly number[]
  /** Whether the replicas must not be moved. */
  readonly pinned: boolean
}

export interface FleetOptions {
  readonly nodes: readonly NodeInput[]
  readonly pools: readonly PoolInput[]
  /** Names of the columns; "memory" and "cpu" always come first. */
  readonly columns?: readonly string[]
  /** Columns in which failover capacity is reserved. */
  readonly failoverColumns: readonly string[]
  /** Node label of the failure domain that may be lost; empty means single nodes. */
  readonly lossLabel: string
}

/** Maps the rows of an old fleet to those of a new one; -1 for removed nodes and pools. */
export interface RowMapping {
  readonly nodes: readonly number[]
  readonly pools: readonly number[]
}

/** The name prefix of link bandwidth columns. */
export const LINK_COLUMN = 'link/'
/** A node's capacity in a link column if it has no such link: more than any link carries. */
export const UNLIMITED = 1e15

/** Index of the column "memory", which every fleet has. */
export const MEMORY = 0
/** Index of the column "cpu", which every fleet has. */
export const CPU = 1

/**
 * The cluster as rows, whose numbers are stable for the fleet's lifetime. It only does the
 * accounting and accepts any placement; the caller enforces the rules.
 */
export interface Fleet {
  readonly nodeCount: number
  readonly nodes: readonly NodeInput[]
  /** A node's row; -1 if there is none. */
  nodeRow(name: string): number
  readonly columns: readonly Column[]
  /** Index of a column; -1 if there is none. */
  columnRow(name: string): number
  readonly poolCount: number
  readonly pools: readonly PoolInput[]
  /** The node of each pool row. */
  readonly poolNode: Int32Array
  /** Maximum provisioned bytes, by pool row. */
  readonly poolCapacity: Float64Array
  /** Currently provisioned bytes, by pool row. */
  readonly poolProvisioned: Float64Array
  /** The rows of a node's pools. */
  poolsOf(node: number): readonly number[]
  /**
   * The pool rows of all nodes in one array, for hot loops; `poolStarts` has each node's offset.
   */
  readonly poolRows: Int32Array
  readonly poolStarts: Int32Array
  /**
   * Each node's domain for a label, -1 for nodes without it; "" gives every node its own domain.
   */
  domainsOf(label: string): Int32Array
  /** Node label of the failure domains that failover capacity covers; empty for single nodes. */
  readonly lossLabel: string
  /** Each node's failure domain; nodes without the label fail together. */
  readonly lossDomains: Int32Array
  readonly vms: ReadonlyNameMap<PlacedVm>
  readonly volumes: ReadonlyNameMap<PlacedVolume>
  /** A change counter per node row: an equal version means an unchanged row. */
  readonly nodeVersion: Uint32Array
  /** The log of changed rows, for per-node caches. */
  readonly changes: NodeChanges
  /** Adds a VM, or replaces the one with that name. */
  putVm(vm: PlacedVm): void
  removeVm(name: string): void
  /** Adds a volume, or replaces the one of that name. */
  putVolume(volume: PlacedVolume): void
  removeVolume(name: string): void
  /** Sets a node's capacity; used for growth, failures (0) and cordons. */
  setCapacity(node: number, column: number, capacity: number): void
  setPoolCapacity(pool: number, capacityBytes: number): void
  /**
   * Copies all placements into this empty fleet from a fleet with the same columns. VMs and
   * replicas on removed rows are dropped.
   */
  adopt(from: Fleet, rows: RowMapping): void
  /** Returns an independent copy. */
  clone(): Fleet
  /**
   * A fleet that replaces this one, with the same placements, rows and labels but different
   * declared sizes. A caller that changes a description must also set the capacity.
   */
  describedAs(rows: Pick<FleetOptions, 'nodes' | 'pools'>): Fleet
}

/**
 * Creates the scheduler's capacity model of these nodes and pools, with nothing placed. Each
 * resource is a column: arrays of capacity and usage, indexed by node.
 */
export function createFleet(options: FleetOptions): Fleet {
  const names = ['memory', 'cpu', ...(options.columns ?? [])]
  const nodeCount = options.nodes.length
  const columns = names.map(
    (name): Column => ({
      name,
      capacity: new Float64Array(options.nodes.map(({ capacity }) => capacity[name] ?? 0)),
      used: new Float64Array(nodeCount),
      reserve: options.failoverColumns.includes(name)
        ? createFailoverReserve(nodeCount)
        : undefined,
    }),
  )

  return fleetOf({
    options,
    columns,
    poolCapacity: new Float64Array(options.pools.map(({ capacityBytes }) => capacityBytes)),
    poolProvisioned: new Float64Array(options.pools.length),
    vms: createNameMap(),
    volumes: createNameMap(),
    nodeVersion: new Uint32Array(nodeCount),
  })
}

/** Everything that a clone copies. */
interface Contents {
  readonly options: FleetOptions
  readonly columns: readonly Column[]
  readonly poolCapacity: Float64Array
  readonly poolProvisioned: Float64Array
  readonly vms: NameMap<PlacedVm>
  readonly volumes: NameMap<PlacedVolume>
  readonly nodeVersion: Uint32Array
}

/**
 * Wraps capacity and usage arrays in the `Fleet` interface, whose methods keep the usage in step
 * with the placed VMs and volumes. A row is the index of a node or pool, and a column is a
 * resource. `contents` is used without copying; `layout` has the lookup tables that clones share.
 */
function fleetOf(contents: Contents, layout = buildFleetLayout(contents.options)): Fleet {
  const { options, columns, nodeVersion, poolCapacity, poolProvisioned } = contents
  let { vms, volumes } = contents
  const { nodes, pools } = options
  const { domains, nodeRows, lossDomains, poolNode, poolRows, poolsByNode, poolStarts } = layout
  const changes = createNodeChanges(nodes.length)

  function markChanged(node: number): void {
    nodeVersion[node]!++
    changes.add(node)
  }

  /** Adds a VM's usage and failover reservation, or subtracts them if `sign` is -1. */
  function accountVm(vm: PlacedVm, sign: 1 | -1): void {
    const { amounts, node, failoverNode } = vm
    for (const { amount, column } of amounts) {
      const resource = columns[column]
      assert(resource !== undefined, `VM ${vm.name} uses unknown column ${column}`)
      resource.used[node]! += sign * amount
      if (failoverNode >= 0) resource.reserve?.add(failoverNode, lossDomains[node]!, sign * amount)
    }

    markChanged(node)
    if (failoverNode >= 0) markChanged(failoverNode)
  }

  /** Adds a volume's size to the pool of each replica, or subtracts it if `sign` is -1. */
  function accountVolume({ pools: replicaPools, sizeBytes }: PlacedVolume, sign: 1 | -1): void {
    for (const pool of replicaPools) {
      poolProvisioned[pool]! += sign * sizeBytes
      markChanged(poolNode[pool]!)
    }
  }

  // No getters: V8 would put the object in slow dictionary mode, and every cost function reads it.
  const fleet: Fleet = {
    nodeCount: nodes.length,
    nodes,
    nodeRow: (name) => nodeRows.get(name) ?? -1,
    columns,
    columnRow: (name) => columns.findIndex((column) => column.name === name),
    poolCount: pools.length,
    pools,
    poolNode,
    poolCapacity,
    poolProvisioned,
    poolsOf: (node) => poolsByNode[node]!,
    poolRows,
    poolStarts,
    domainsOf: domains,
    lossLabel: options.lossLabel,
    lossDomains,
    vms,
    volumes,
    nodeVersion,
    changes,
    putVm(vm) {
      const previous = vms.put(vm)
      if (previous) accountVm(previous, -1)

      accountVm(vm, 1)
    },
    removeVm(name) {
      const previous = vms.remove(name)
      if (previous) accountVm(previous, -1)
    },
    putVolume(volume) {
      const previous = volumes.put(volume)
      if (previous) accountVolume(previous, -1)

      accountVolume(volume, 1)
    },
    removeVolume(name) {
      const previous = volumes.remove(name)
      if (previous) accountVolume(previous, -1)
    },
    setCapacity(node, column, capacity) {
      columns[column]!.capacity[node] = capacity
      markChanged(node)
    },
    setPoolCapacity(pool, capacityBytes) {
      poolCapacity[pool] = capacityBytes
      markChanged(poolNode[pool]!)
    },
    adopt(from, newRows) {
      // Replace the maps both for these methods and for callers, who read the fleet's fields.
      vms = from.vms.copy((vm) => remapVm(vm, newRows))
      volumes = from.volumes.copy((volume) => remapVolume(volume, newRows))
      Object.assign(fleet, { vms, volumes })

      copyRemapped(from.poolProvisioned, poolProvisioned, newRows.pools)

      for (const [column, { used }] of columns.entries()) {
        copyRemapped(from.columns[column]!.used, used, newRows.nodes)
      }

      if (options.failoverColumns.length === 0) return

      // Rebuild the failover reserves from the VMs, because the failure domains may have changed.
      reserveFailoverCapacity(columns, vms.values(), lossDomains)
    },
    describedAs: (descriptions) =>
      fleetOf({ ...contents, vms, volumes, options: { ...options, ...descriptions } }, layout),
    clone: () =>
      fleetOf(
        {
          options,
          columns: columns.map((column) => ({
            ...column,
            capacity: column.capacity.slice(),
            used: column.used.slice(),
            reserve: column.reserve?.clone(),
          })),
          poolCapacity: poolCapacity.slice(),
          poolProvisioned: poolProvisioned.slice(),
          vms: vms.copy(),
          volumes: volumes.copy(),
          nodeVersion: nodeVersion.slice(),
        },
        layout,
      ),
  }

  return fleet
}

/** Adds the demand of each VM to the reserve of its failover node, if it has one. */
function reserveFailoverCapacity(
  columns: readonly Column[],
  vms: Iterable<PlacedVm>,
  lossDomains: Fleet['lossDomains'],
): void {
  for (const { amounts, node, failoverNode } of vms) {
    if (failoverNode < 0) continue

    for (const { amount, column } of amounts) {
      columns[column]!.reserve?.add(failoverNode, lossDomains[node]!, amount)
    }
  }
}

/**
 * Translates a VM's node indexes to those of a rebuilt fleet, where -1 means none or removed.
 * Returns undefined if the VM's own node was removed.
 */
function remapVm(vm: PlacedVm, { nodes: newRows }: RowMapping): PlacedVm | undefined {
  const { amounts, name, pinned, volumes } = vm
  const node = newRows[vm.node]!
  const failoverNode = vm.failoverNode < 0 ? -1 : newRows[vm.failoverNode]!
  if (node === vm.node && failoverNode === vm.failoverNode) return vm
  return node < 0 ? undefined : { name, node, failoverNode, amounts, volumes, pinned }
}

/**
 * Translates a volume's pool indexes to those of a rebuilt fleet, and drops the replicas whose pool
 * was removed (mapped to -1).
 */
function remapVolume(volume: PlacedVolume, { pools: newRows }: RowMapping): PlacedVolume {
  const { name, pinned, sizeBytes } = volume
  if (volume.pools.every((row) => newRows[row] === row)) return volume

  const pools = volume.pools.map((row) => newRows[row]!)

  // Filter only if a pool was removed, to avoid a second copy.
  const remainingPools = pools.includes(-1) ? pools.filter((row) => row >= 0) : pools
  return { name, sizeBytes, pools: remainingPools, pinned }
}

/** Copies each value to the index that `newRows` gives for it, unless that is -1 (removed). */
function copyRemapped(from: Float64Array, to: Float64Array, newRows: readonly number[]): void {
  for (let row = 0; row < from.length; row++) {
    const newRow = newRows[row]!
    if (newRow >= 0) to[newRow] = from[row]!
  }
}
