import { assert } from '@keelson/shared/errors'
import { createChanges, type HostChanges } from './changes.ts'
import { layoutOf } from './layout.ts'
import type { Amount } from './request.ts'
import { createRoster, type Roll, type Roster } from './roster.ts'
import { createStandbyBook, type StandbyBook } from './standby.ts'

/** One countable resource of all hosts. */
export interface Column {
  /**
   * "memory" (bytes), "cpu" (millis), "hugepages-2Mi" (bytes), "device/<resource>" (count),
   * "link/<ways>" (bits per second), …
   */
  readonly name: string
  /** What each host has for machines, by host row. */
  readonly capacity: Float64Array
  /** What its machines take, by host row. */
  readonly used: Float64Array
  /** Room kept for machines whose failure domain may be lost; undefined if none is kept. */
  readonly standby: StandbyBook | undefined
}

/** A host, described. */
export interface HostInput {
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
  /** Row of its host. */
  readonly host: number
  /** Most bytes it may promise; what is promised already is included. */
  readonly capacityBytes: number
}

/** A machine that has a place. */
export interface PlacedMachine {
  readonly name: string
  readonly host: number
  /** -1 if no room is kept for it. */
  readonly standby: number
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
  readonly hosts: readonly HostInput[]
  readonly pools: readonly PoolInput[]
  /** Names of the columns; "memory" and "cpu" always come first. */
  readonly columns?: readonly string[]
  /** Columns in which room is kept for standbys. */
  readonly standbyColumns: readonly string[]
  /** Node label of the failure domain that may be lost; empty means single hosts. */
  readonly lossLabel: string
}

/** The row in another fleet of each row of one; -1 for those that are gone. */
export interface NewRows {
  readonly hosts: readonly number[]
  readonly pools: readonly number[]
}

/** What the names of columns of links begin with. */
export const LINK_COLUMN = 'link/'
/** Capacity in such a column of a host that has no link of the kind: more than any link carries. */
export const UNLIMITED = 1e15

/** Index of the column "memory", which every fleet has. */
export const MEMORY = 0
/** Index of the column "cpu", which every fleet has. */
export const CPU = 1

/**
 * The cluster as rows. Rows keep their number for the life of a fleet. Counting is all it does: it
 * lets anything be put anywhere; whether that is allowed is for whoever chooses.
 */
export interface Fleet {
  readonly hostCount: number
  readonly hosts: readonly HostInput[]
  /** Row of a host; -1 if there is none. */
  hostRow(name: string): number
  readonly columns: readonly Column[]
  /** Index of a column; -1 if there is none. */
  columnRow(name: string): number
  readonly poolCount: number
  readonly pools: readonly PoolInput[]
  /** Host of each pool row. */
  readonly poolHost: Int32Array
  /** Most bytes each pool may promise. */
  readonly poolCapacity: Float64Array
  /** Bytes it has promised. */
  readonly poolPromised: Float64Array
  /** Rows of the pools of a host. */
  poolsOf(host: number): readonly number[]
  /** The same of all hosts in a row, for loops that must be quick: a host's begin at its start. */
  readonly poolRows: Int32Array
  readonly poolStarts: Int32Array
  /** Domain of each host by a node label, -1 for hosts without it; "" makes every host its own. */
  domainsOf(label: string): Int32Array
  /** Node label of the failure domains that room is kept for; empty for single hosts. */
  readonly lossLabel: string
  /** Domain that each host is lost with; hosts without the label are lost together. */
  readonly lossDomains: Int32Array
  readonly machines: Roll<PlacedMachine>
  readonly volumes: Roll<PlacedVolume>
  /** Counts host rows whose numbers changed: equal numbers mean an unchanged row. */
  readonly hostVersion: Uint32Array
  /** The rows that changed, one after another, for whoever keeps something by host. */
  readonly changes: HostChanges
  /** Adds a machine, or replaces the one of that name. */
  putMachine(machine: PlacedMachine): void
  removeMachine(name: string): void
  /** Adds a volume, or replaces the one of that name. */
  putVolume(volume: PlacedVolume): void
  removeVolume(name: string): void
  /** Sets what a host has; used for growth, failures (0) and cordons. */
  setCapacity(host: number, column: number, capacity: number): void
  setPoolCapacity(pool: number, capacityBytes: number): void
  /**
   * Puts all that is placed in a fleet with the same columns into this one, which is empty. What
   * stands on rows that are gone is left out.
   */
  adopt(from: Fleet, rows: NewRows): void
  /** A fleet of its own that begins as this one is. */
  clone(): Fleet
  /**
   * Takes the place of this one, with all that is placed: the same rows and labels, described with
   * other sizes. Whoever changes a description also sets the capacity.
   */
  describedAs(rows: Pick<FleetOptions, 'hosts' | 'pools'>): Fleet
}

/** A fleet with these hosts and pools and nothing placed. */
export function createFleet(options: FleetOptions): Fleet {
  const names = ['memory', 'cpu', ...(options.columns ?? [])]
  const hostCount = options.hosts.length
  const columns = names.map(
    (name): Column => ({
      name,
      capacity: new Float64Array(options.hosts.map(({ capacity }) => capacity[name] ?? 0)),
      used: new Float64Array(hostCount),
      standby: options.standbyColumns.includes(name) ? createStandbyBook(hostCount) : undefined,
    }),
  )
  return fleetOf({
    options,
    columns,
    poolCapacity: new Float64Array(options.pools.map(({ capacityBytes }) => capacityBytes)),
    poolPromised: new Float64Array(options.pools.length),
    machines: createRoster(),
    volumes: createRoster(),
    hostVersion: new Uint32Array(hostCount),
  })
}

/** Everything that a clone copies. */
interface Contents {
  readonly options: FleetOptions
  readonly columns: readonly Column[]
  readonly poolCapacity: Float64Array
  readonly poolPromised: Float64Array
  readonly machines: Roster<PlacedMachine>
  readonly volumes: Roster<PlacedVolume>
  readonly hostVersion: Uint32Array
}

function fleetOf(contents: Contents, layout = layoutOf(contents.options)): Fleet {
  const { options, columns, hostVersion, poolCapacity, poolPromised } = contents
  let { machines, volumes } = contents
  const { hosts, pools } = options
  const { domains, hostRows, lossDomains, poolHost, poolRows, poolsByHost, poolStarts } = layout
  const changes = createChanges(hosts.length)

  function touch(host: number): void {
    hostVersion[host]!++
    changes.add(host)
  }
  function countMachine(machine: PlacedMachine, sign: 1 | -1): void {
    const { amounts, host, standby } = machine
    for (const { amount, column } of amounts) {
      const counted = columns[column]
      assert(counted !== undefined, `machine ${machine.name} takes from column ${column}`)
      counted.used[host]! += sign * amount
      if (standby >= 0) counted.standby?.add(standby, lossDomains[host]!, sign * amount)
    }
    touch(host)
    if (standby >= 0) touch(standby)
  }
  function countVolume({ pools: rows, sizeBytes }: PlacedVolume, sign: 1 | -1): void {
    for (const row of rows) {
      poolPromised[row]! += sign * sizeBytes
      touch(poolHost[row]!)
    }
  }

  // No getters: V8 would keep the fleet as a dictionary, and every price reads it.
  const fleet: Fleet = {
    hostCount: hosts.length,
    hosts,
    hostRow: (name) => hostRows.get(name) ?? -1,
    columns,
    columnRow: (name) => columns.findIndex((column) => column.name === name),
    poolCount: pools.length,
    pools,
    poolHost,
    poolCapacity,
    poolPromised,
    poolsOf: (host) => poolsByHost[host]!,
    poolRows,
    poolStarts,
    domainsOf: domains,
    lossLabel: options.lossLabel,
    lossDomains,
    machines,
    volumes,
    hostVersion,
    changes,
    putMachine(machine) {
      const before = machines.put(machine)
      if (before) countMachine(before, -1)
      countMachine(machine, 1)
    },
    removeMachine(name) {
      const before = machines.remove(name)
      if (before) countMachine(before, -1)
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
    setCapacity(host, column, capacity) {
      columns[column]!.capacity[host] = capacity
      touch(host)
    },
    setPoolCapacity(pool, capacityBytes) {
      poolCapacity[pool] = capacityBytes
      touch(poolHost[pool]!)
    },
    adopt(from, rows) {
      machines = from.machines.copy((machine) => movedMachine(machine, rows))
      volumes = from.volumes.copy((volume) => movedVolume(volume, rows))
      Object.assign(fleet, { machines, volumes })
      moveNumbers(from.poolPromised, poolPromised, rows.pools)
      for (const [column, { used }] of columns.entries())
        moveNumbers(from.columns[column]!.used, used, rows.hosts)
      if (options.standbyColumns.length === 0) return
      for (const { amounts, host, standby } of machines.values())
        for (const { amount, column } of standby < 0 ? [] : amounts)
          columns[column]!.standby?.add(standby, lossDomains[host]!, amount)
    },
    describedAs: (rows) =>
      fleetOf({ ...contents, machines, volumes, options: { ...options, ...rows } }, layout),
    clone: () =>
      fleetOf(
        {
          options,
          columns: columns.map((column) => ({
            ...column,
            capacity: column.capacity.slice(),
            used: column.used.slice(),
            standby: column.standby?.clone(),
          })),
          poolCapacity: poolCapacity.slice(),
          poolPromised: poolPromised.slice(),
          machines: machines.copy(),
          volumes: volumes.copy(),
          hostVersion: hostVersion.slice(),
        },
        layout,
      ),
  }
  return fleet
}

function movedMachine(machine: PlacedMachine, { hosts }: NewRows): PlacedMachine | undefined {
  const { amounts, name, pinned, volumes } = machine
  const host = hosts[machine.host]!
  const standby = machine.standby < 0 ? -1 : hosts[machine.standby]!
  if (host === machine.host && standby === machine.standby) return machine
  return host < 0 ? undefined : { name, host, standby, amounts, volumes, pinned }
}

function movedVolume(volume: PlacedVolume, rows: NewRows): PlacedVolume {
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
  for (let row = 0; row < from.length; row++) if (rows[row]! >= 0) to[rows[row]!] = from[row]!
}
