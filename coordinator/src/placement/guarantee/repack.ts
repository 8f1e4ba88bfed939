/**
 * Packs the VMs of lost nodes onto the remaining ones, by best fit decreasing. If a handful do not
 * fit that way, an exhaustive search makes the answer a proof.
 */
import type { Fleet, PlacedVm } from '../fleet/index.ts'
import { allowedRows } from './rules.ts'

/** What is free on each node, column by column; only the columns that count. */
export interface FreeCapacity {
  /** Indexes into `Fleet.columns`. */
  readonly columns: readonly number[]
  /** By position in `columns`, then node row. */
  readonly free: readonly Float64Array[]
  /** 1 for every node row that accepts no VMs. */
  readonly closed: Uint8Array
}

/** A VM that needs a node. */
export interface DisplacedVm {
  readonly vm: PlacedVm
  /** The VM's demand, by position in `Room.columns`. */
  readonly needs: readonly number[]
  /** The only node rows it may go to; undefined leaves it to the mask. */
  readonly near: readonly number[] | undefined
  readonly mask: Uint8Array | undefined
  readonly priority: number
}

/** Where VMs go. */
export interface RepackResult {
  /** Node row by VM name. */
  readonly nodes: ReadonlyMap<string, number>
  readonly left: readonly DisplacedVm[]
  /** Whether every way was tried, so that not all of them fit anyhow. */
  readonly exhausted: boolean
}

/** Columns that decide about the capacity after a loss: those with standbys, or all without any. */
export function countedColumns({ columns }: Fleet): number[] {
  const all = columns.map((_, index) => index)
  const kept = all.filter((index) => columns[index]!.reserve !== undefined)
  return kept.length > 0 ? kept : all
}

/** The free capacity without the nodes in `lost`. Failover reservations count as free. */
export function capacityAfterLoss(
  { columns, nodeCount }: Fleet,
  lost: Uint8Array,
  counted: number[],
): FreeCapacity {
  const free = counted.map((column) => {
    const { capacity, used } = columns[column]!
    const row = new Float64Array(nodeCount)
    for (let node = 0; node < nodeCount; node++) row[node] = capacity[node]! - used[node]!
    return row
  })

  return { columns: counted, free, closed: lost }
}

/** What a VM needs of the columns that count. */
export function vmResourceNeeds({ amounts }: PlacedVm, columns: readonly number[]): number[] {
  return columns.map((column) => {
    let sum = 0
    for (const amount of amounts) {
      if (amount.column === column) sum += amount.amount
    }

    return sum
  })
}

/** Takes (or with -1 gives back) what a VM needs on a node. */
export function takeCapacity(
  { free }: FreeCapacity,
  node: number,
  needs: readonly number[],
  sign: 1 | -1,
): void {
  for (let i = 0; i < needs.length; i++) free[i]![node]! -= sign * needs[i]!
}

/** Whether a node has what is needed. */
export function hasCapacity(
  { closed, free }: FreeCapacity,
  node: number,
  needs: readonly number[],
): boolean {
  if (closed[node] === 1) return false

  for (let i = 0; i < needs.length; i++) {
    if (needs[i]! > 0 && free[i]![node]! < needs[i]!) return false
  }

  return true
}

/** Maximum VMs for an exhaustive search, and maximum placements that it evaluates. */
const SMALL = 24
const MOST_LOOKS = 400_000

/** Places as many as it can, and takes what they need from `capacity`. */
export function repackVms(room: FreeCapacity, vms: readonly DisplacedVm[]): RepackResult {
  const scale = room.free.map(mostOf)
  const bySize = [...vms].sort((a, b) => sizeOf(b, scale) - sizeOf(a, scale))
  const greedy = placeAll(room, bySize, scale)
  if (greedy.left.length === 0) return { ...greedy, exhausted: false }

  withdraw(room, vms, greedy.nodes)

  if (vms.length <= SMALL) {
    const { exhausted, nodes } = tryAll(room, bySize)
    if (nodes) return { nodes, left: [], exhausted: false }
    return { ...placeAll(room, byPriority(bySize), scale), exhausted }
  }

  return { ...placeAll(room, byPriority(bySize), scale), exhausted: false }
}

/** The greatest, at least 1. */
function mostOf(values: Float64Array): number {
  let most = 1
  for (let at = 0; at < values.length; at++) {
    if (values[at]! > most) most = values[at]!
  }

  return most
}

function withdraw(
  room: FreeCapacity,
  vms: readonly DisplacedVm[],
  nodes: ReadonlyMap<string, number>,
): void {
  for (const { vm, needs } of vms) {
    const node = nodes.get(vm.name)
    if (node !== undefined) takeCapacity(room, node, needs, -1)
  }
}

/** Sorting keeps the order of equals, so within one priority the biggest stay first. */
function byPriority(vms: readonly DisplacedVm[]): DisplacedVm[] {
  return [...vms].sort((a, b) => b.priority - a.priority)
}

function sizeOf({ needs }: DisplacedVm, scale: readonly number[]): number {
  let size = 0
  for (let i = 0; i < needs.length; i++) size = Math.max(size, needs[i]! / scale[i]!)
  return size
}

function placeAll(
  room: FreeCapacity,
  vms: readonly DisplacedVm[],
  scale: readonly number[],
): Pick<RepackResult, 'nodes' | 'left'> {
  const nodes = new Map<string, number>()
  const left: DisplacedVm[] = []
  let before: { homeless: DisplacedVm; node: number } | undefined
  for (const homeless of vms) {
    // The best-fit node only gets tighter, so it is also the best for the next identical VM.
    const again = before && alike(before.homeless, homeless) ? before.node : -1
    const fits = again >= 0 && hasCapacity(room, again, homeless.needs)
    const node = fits ? again : tightest(room, homeless, scale)
    if (node < 0) {
      left.push(homeless)
    } else {
      nodes.set(homeless.vm.name, node)
      takeCapacity(room, node, homeless.needs, 1)
      before = { homeless, node }
    }
  }

  return { nodes, left }
}

function alike(a: DisplacedVm, b: DisplacedVm): boolean {
  if (a.mask !== b.mask || a.near || b.near) return false
  return a.needs.every((need, index) => need === b.needs[index])
}

/** The node with the least free capacity afterward; -1 if the VM fits on none. */
function tightest(room: FreeCapacity, homeless: DisplacedVm, scale: readonly number[]): number {
  let best = -1
  let least = Infinity

  const look = (node: number) => {
    if (homeless.mask && homeless.mask[node] !== 1) return
    if (!hasCapacity(room, node, homeless.needs)) return

    let spare = 0
    for (let i = 0; i < scale.length; i++) spare += room.free[i]![node]! / scale[i]!
    if (spare >= least) return

    best = node
    least = spare
  }

  const rows = homeless.near ?? (homeless.mask && allowedRows(homeless.mask))
  if (rows) {
    for (const node of rows) look(node)
  } else {
    for (let node = 0; node < room.closed.length; node++) look(node)
  }

  return best
}

/** Tries every way to place all of them, as long as the patience lasts. */
function tryAll(
  room: FreeCapacity,
  vms: readonly DisplacedVm[],
): { nodes: Map<string, number> | undefined; exhausted: boolean } {
  const nodes = new Map<string, number>()
  const bound = vms.filter(({ mask, near }) => mask !== undefined || near !== undefined)
  const free = bound.length === 0
  const everywhere = bound.length < vms.length ? Array.from(room.closed, (_, node) => node) : []
  let looks = MOST_LOOKS

  function next(index: number): boolean {
    if (index === vms.length) return true

    const { vm, mask, near, needs } = vms[index]!
    const tried = new Set<string>()
    for (const node of near ?? (mask && allowedRows(mask)) ?? everywhere) {
      if (--looks < 0) return false
      if ((mask && mask[node] !== 1) || !hasCapacity(room, node, needs)) continue

      // If every VM may go anywhere, nodes with equal free capacity are interchangeable.
      const sort = free ? room.free.map((row) => row[node]).join(' ') : String(node)
      if (tried.has(sort)) continue

      tried.add(sort)
      takeCapacity(room, node, needs, 1)
      nodes.set(vm.name, node)
      if (next(index + 1)) return true

      takeCapacity(room, node, needs, -1)
    }

    return false
  }

  const found = next(0)
  return { nodes: found ? nodes : undefined, exhausted: !found && looks >= 0 }
}
