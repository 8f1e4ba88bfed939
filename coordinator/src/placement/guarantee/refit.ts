/**
 * Packs the VMs of lost nodes onto the remaining ones, by best fit decreasing. If a handful do not
 * fit that way, an exhaustive search makes the answer a proof.
 */
import type { Fleet, PlacedMachine } from '../fleet/index.ts'
import { allowedRows } from './rules.ts'

/** What is free on each node, column by column; only the columns that count. */
export interface Room {
  /** Indexes into `Fleet.columns`. */
  readonly columns: readonly number[]
  /** By position in `columns`, then node row. */
  readonly free: readonly Float64Array[]
  /** 1 for every node row that accepts no VMs. */
  readonly closed: Uint8Array
}

/** A VM that needs a node. */
export interface Homeless {
  readonly machine: PlacedMachine
  /** The VM's demand, by position in `Room.columns`. */
  readonly needs: readonly number[]
  /** The only node rows it may go to; undefined leaves it to the mask. */
  readonly near: readonly number[] | undefined
  readonly mask: Uint8Array | undefined
  readonly priority: number
}

/** Where VMs go. */
export interface Refit {
  /** Node row by VM name. */
  readonly hosts: ReadonlyMap<string, number>
  readonly left: readonly Homeless[]
  /** Whether every way was tried, so that not all of them fit anyhow. */
  readonly exhausted: boolean
}

/** Columns that decide about the capacity after a loss: those with standbys, or all without any. */
export function countedColumns({ columns }: Fleet): number[] {
  const all = columns.map((_, index) => index)
  const kept = all.filter((index) => columns[index]!.standby !== undefined)
  return kept.length > 0 ? kept : all
}

/** The free capacity without the nodes in `lost`. Failover reservations count as free. */
export function roomWithout(
  { columns, hostCount }: Fleet,
  lost: Uint8Array,
  counted: number[],
): Room {
  const free = counted.map((column) => {
    const { capacity, used } = columns[column]!
    const row = new Float64Array(hostCount)
    for (let host = 0; host < hostCount; host++) row[host] = capacity[host]! - used[host]!
    return row
  })
  return { columns: counted, free, closed: lost }
}

/** What a VM needs of the columns that count. */
export function needsOf({ amounts }: PlacedMachine, columns: readonly number[]): number[] {
  return columns.map((column) => {
    let sum = 0
    for (const amount of amounts) if (amount.column === column) sum += amount.amount
    return sum
  })
}

/** Takes (or with -1 gives back) what a VM needs on a node. */
export function take({ free }: Room, host: number, needs: readonly number[], sign: 1 | -1): void {
  for (let i = 0; i < needs.length; i++) free[i]![host]! -= sign * needs[i]!
}

/** Whether a node has what is needed. */
export function hasRoom({ closed, free }: Room, host: number, needs: readonly number[]): boolean {
  if (closed[host] === 1) return false
  for (let i = 0; i < needs.length; i++)
    if (needs[i]! > 0 && free[i]![host]! < needs[i]!) return false
  return true
}

/** Maximum VMs for an exhaustive search, and maximum placements that it evaluates. */
const SMALL = 24
const MOST_LOOKS = 400_000

/** Places as many as it can, and takes what they need from `capacity`. */
export function refit(room: Room, machines: readonly Homeless[]): Refit {
  const scale = room.free.map(mostOf)
  const bySize = [...machines].sort((a, b) => sizeOf(b, scale) - sizeOf(a, scale))
  const greedy = placeAll(room, bySize, scale)
  if (greedy.left.length === 0) return { ...greedy, exhausted: false }
  withdraw(room, machines, greedy.hosts)
  if (machines.length <= SMALL) {
    const { exhausted, hosts } = tryAll(room, bySize)
    if (hosts) return { hosts, left: [], exhausted: false }
    return { ...placeAll(room, byPriority(bySize), scale), exhausted }
  }
  return { ...placeAll(room, byPriority(bySize), scale), exhausted: false }
}

/** The greatest, at least 1. */
function mostOf(values: Float64Array): number {
  let most = 1
  for (let at = 0; at < values.length; at++) if (values[at]! > most) most = values[at]!
  return most
}

function withdraw(
  room: Room,
  machines: readonly Homeless[],
  hosts: ReadonlyMap<string, number>,
): void {
  for (const { machine, needs } of machines) {
    const host = hosts.get(machine.name)
    if (host !== undefined) take(room, host, needs, -1)
  }
}

/** Sorting keeps the order of equals, so within one priority the biggest stay first. */
function byPriority(machines: readonly Homeless[]): Homeless[] {
  return [...machines].sort((a, b) => b.priority - a.priority)
}

function sizeOf({ needs }: Homeless, scale: readonly number[]): number {
  let size = 0
  for (let i = 0; i < needs.length; i++) size = Math.max(size, needs[i]! / scale[i]!)
  return size
}

function placeAll(
  room: Room,
  machines: readonly Homeless[],
  scale: readonly number[],
): Pick<Refit, 'hosts' | 'left'> {
  const hosts = new Map<string, number>()
  const left: Homeless[] = []
  let before: { homeless: Homeless; host: number } | undefined
  for (const homeless of machines) {
    // The best-fit node only gets tighter, so it is also the best for the next identical VM.
    const again = before && alike(before.homeless, homeless) ? before.host : -1
    const fits = again >= 0 && hasRoom(room, again, homeless.needs)
    const host = fits ? again : tightest(room, homeless, scale)
    if (host < 0) left.push(homeless)
    else {
      hosts.set(homeless.machine.name, host)
      take(room, host, homeless.needs, 1)
      before = { homeless, host }
    }
  }
  return { hosts, left }
}

function alike(a: Homeless, b: Homeless): boolean {
  if (a.mask !== b.mask || a.near || b.near) return false
  return a.needs.every((need, index) => need === b.needs[index])
}

/** The node with the least free capacity afterward; -1 if the VM fits on none. */
function tightest(room: Room, homeless: Homeless, scale: readonly number[]): number {
  let best = -1
  let least = Infinity
  const look = (host: number) => {
    if (homeless.mask && homeless.mask[host] !== 1) return
    if (!hasRoom(room, host, homeless.needs)) return
    let spare = 0
    for (let i = 0; i < scale.length; i++) spare += room.free[i]![host]! / scale[i]!
    if (spare >= least) return
    best = host
    least = spare
  }
  const rows = homeless.near ?? (homeless.mask && allowedRows(homeless.mask))
  if (rows) for (const host of rows) look(host)
  else for (let host = 0; host < room.closed.length; host++) look(host)
  return best
}

/** Tries every way to place all of them, as long as the patience lasts. */
function tryAll(
  room: Room,
  machines: readonly Homeless[],
): { hosts: Map<string, number> | undefined; exhausted: boolean } {
  const hosts = new Map<string, number>()
  const bound = machines.filter(({ mask, near }) => mask !== undefined || near !== undefined)
  const free = bound.length === 0
  const everywhere =
    bound.length < machines.length ? Array.from(room.closed, (_, host) => host) : []
  let looks = MOST_LOOKS
  function next(index: number): boolean {
    if (index === machines.length) return true
    const { machine, mask, near, needs } = machines[index]!
    const tried = new Set<string>()
    for (const host of near ?? (mask && allowedRows(mask)) ?? everywhere) {
      if (--looks < 0) return false
      if ((mask && mask[host] !== 1) || !hasRoom(room, host, needs)) continue
      // If every VM may go anywhere, nodes with equal free capacity are interchangeable.
      const sort = free ? room.free.map((row) => row[host]).join(' ') : String(host)
      if (tried.has(sort)) continue
      tried.add(sort)
      take(room, host, needs, 1)
      hosts.set(machine.name, host)
      if (next(index + 1)) return true
      take(room, host, needs, -1)
    }
    return false
  }
  const found = next(0)
  return { hosts: found ? hosts : undefined, exhausted: !found && looks >= 0 }
}
