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

/** A node, described. */
export interface NodeInput {
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
  /** Capacity by column name; columns left out have none. */
  readonly capacity: Readonly<Record<string, number>>
  /** Name of the link behind each column of links, for people. */
  readonly links?: Readonly<Record<string, string>>
}

/** A storage pool, described. */
export interface PoolInput {
  readonly name: string
  /** Its node's row. */
  readonly node: number
  /** Most bytes it may promise; what is promised already is included. */
  readonly capacityBytes: number
}

/** A VM that has a place. */
export interface PlacedVm {
  readonly name: string
  readonly node: number
  /** -1 if it has no failover node. */
  readonly failoverNode: number
  readonly amounts: readonly Amount[]
  /** Names of the volumes it uses. */
  readonly volumes: readonly string[]
  /** It stays where it is. */
  readonly pinned: boolean
}

/** A volume that has a place. */
export interface PlacedVolume {
  readonly name: string
  readonly sizeBytes: number
  /** Pool rows of its diskful replicas; with DRBD numbers in the same order. */
  readonly pools: readonly number[]
  /** It stays where it is. */
  readonly pinned: boolean
}

/** How a fleet is made. */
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

/** The row in another fleet of each row of one; -1 for those that are gone. */
export interface RowMapping {
  readonly nodes: readonly number[]
  readonly pools: readonly number[]
}

/** What the names of columns of links begin with. */
export const LINK_COLUMN = 'link/'
/** Capacity in such a column of a node that has no link of the kind: more than any link carries. */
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
  /** Most bytes each pool may promise. */
  readonly poolCapacity: Float64Array
  /** Bytes it has promised. */
  readonly poolPromised: Float64Array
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
   * Puts all that is placed in a fleet with the same columns into this one, which is empty. What
   * stands on rows that are gone is left out.
   */
  adopt(from: Fleet, rows: RowMapping): void
  /** A fleet of its own that begins as this one is. */
  clone(): Fleet
  /**
   * A fleet that replaces this one, with the same placements, rows and labels but different
   * declared sizes. A caller that changes a description must also set the capacity.
   */
  describedAs(rows: Pick<FleetOptions, 'nodes' | 'pools'>): Fleet
}

/** A fleet with these nodes and pools and nothing placed. */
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
    poolPromised: new Float64Array(options.pools.length),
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
  readonly poolPromised: Float64Array
  readonly vms: NameMap<PlacedVm>
  readonly volumes: NameMap<PlacedVolume>
  readonly nodeVersion: Uint32Array
}

function fleetOf(contents: Contents, layout = buildFleetLayout(contents.options)): Fleet {
  const { options, columns, nodeVersion, poolCapacity, poolPromised } = contents
  let { vms, volumes } = contents
  const { nodes, pools } = options
  const { domains, nodeRows, lossDomains, poolNode, poolRows, poolsByNode, poolStarts } = layout
  const changes = createNodeChanges(nodes.length)

  function touch(node: number): void {
    nodeVersion[node]!++
    changes.add(node)
  }

  function countVm(vm: PlacedVm, sign: 1 | -1): void {
    const { amounts, node, failoverNode } = vm
    for (const { amount, column } of amounts) {
      const counted = columns[column]
      assert(counted !== undefined, `machine ${vm.name} takes from column ${column}`)
      counted.used[node]! += sign * amount
      if (failoverNode >= 0) counted.reserve?.add(failoverNode, lossDomains[node]!, sign * amount)
    }

    touch(node)
    if (failoverNode >= 0) touch(failoverNode)
  }

  function countVolume({ pools: rows, sizeBytes }: PlacedVolume, sign: 1 | -1): void {
    for (const row of rows) {
      poolPromised[row]! += sign * sizeBytes
      touch(poolNode[row]!)
    }
  }

  // No getters: V8 would keep the fleet as a dictionary, and every price reads it.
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
    poolPromised,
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
      const before = vms.put(vm)
      if (before) countVm(before, -1)

      countVm(vm, 1)
    },
    removeVm(name) {
      const before = vms.remove(name)
      if (before) countVm(before, -1)
    },
    putVolume(volume) {
      const before = volumes.put(volume)
      if (before) countVolume(before, -1)

      countVolume(volume, 1)
    },
    removeVolume(name) {
      const before = volumes.remove(name)
      if (before) countVolume(before, -1)
    },
    setCapacity(node, column, capacity) {
      columns[column]!.capacity[node] = capacity
      touch(node)
    },
    setPoolCapacity(pool, capacityBytes) {
      poolCapacity[pool] = capacityBytes
      touch(poolNode[pool]!)
    },
    adopt(from, rows) {
      vms = from.vms.copy((vm) => movedVm(vm, rows))
      volumes = from.volumes.copy((volume) => movedVolume(volume, rows))
      Object.assign(fleet, { vms, volumes })
      moveNumbers(from.poolPromised, poolPromised, rows.pools)

      for (const [column, { used }] of columns.entries()) {
        moveNumbers(from.columns[column]!.used, used, rows.nodes)
      }

      if (options.failoverColumns.length === 0) return

      for (const { amounts, node, failoverNode } of vms.values()) {
        for (const { amount, column } of failoverNode < 0 ? [] : amounts) {
          columns[column]!.reserve?.add(failoverNode, lossDomains[node]!, amount)
        }
      }
    },
    describedAs: (rows) =>
      fleetOf({ ...contents, vms, volumes, options: { ...options, ...rows } }, layout),
    clone: () =>
      fleetOf(
        {
          options,
          columns: columns.map((column) => ({
            ...column,
            capacity: column.capacity.slice(),
            used: column.used.slice(),
            failoverNode: column.reserve?.clone(),
          })),
          poolCapacity: poolCapacity.slice(),
          poolPromised: poolPromised.slice(),
          vms: vms.copy(),
          volumes: volumes.copy(),
          nodeVersion: nodeVersion.slice(),
        },
        layout,
      ),
  }

  return fleet
}

function movedVm(vm: PlacedVm, { nodes }: RowMapping): PlacedVm | undefined {
  const { amounts, name, pinned, volumes } = vm
  const node = nodes[vm.node]!
  const failoverNode = vm.failoverNode < 0 ? -1 : nodes[vm.failoverNode]!
  if (node === vm.node && failoverNode === vm.failoverNode) return vm
  return node < 0 ? undefined : { name, node, failoverNode, amounts, volumes, pinned }
}

function movedVolume(volume: PlacedVolume, rows: RowMapping): PlacedVolume {
  const { name, pinned, sizeBytes } = volume
  if (volume.pools.every((row) => rows.pools[row] === row)) return volume

  const pools = volume.pools.map((row) => rows.pools[row]!)
  return {
    name,
    sizeBytes,
    pools: pools.includes(-1) ? pools.filter((row) => row >= 0) : pools,
    pinned,
  }
}

function moveNumbers(from: Float64Array, to: Float64Array, rows: readonly number[]): void {
  for (let row = 0; row < from.length; row++) {
    if (rows[row]! >= 0) to[rows[row]!] = from[row]!
  }
}
