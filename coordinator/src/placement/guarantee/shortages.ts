/**
 * Computes the missing capacity when displaced VMs do not fit, and whether the shortage is proven.
 */
import type { Shortage } from '@keelson/shared/model'
import type { Fleet } from '../fleet/index.ts'
import { columnResourceName } from './format.ts'
import type { DisplacedVm, FreeCapacity } from './repack.ts'
import { allowedRows, maskAllows } from './rules.ts'

/**
 * Why not all of the VMs can have capacity, whatever is tried: one of them is bigger than every
 * node left, all together are bigger than what is left, or there are more big ones than slots for
 * them. Null if that is not certain. `capacity` is what is left before any of them is placed.
 */
export function whyImpossible(
  fleet: Fleet,
  room: FreeCapacity,
  vms: readonly DisplacedVm[],
): string | null {
  const bigger = vms.find((one) => !someCandidate(room, one, (node) => fits(room, one, node)))
  if (bigger) {
    const can = someCandidate(room, bigger, () => true) ? 'can' : 'may'
    return `no remaining node ${can} take ${bigger.vm.name}`
  }

  for (const [index, column] of room.columns.entries()) {
    const { name } = fleet.columns[column]!
    const needs = vms.map((one) => one.needs[index]!).filter((need) => need > 0)
    const wanted = needs.reduce((sum, need) => sum + need, 0)
    if (wanted > sumOf(room, index, 0)) return `the remaining nodes have too little ${name}`

    for (const size of new Set(needs)) {
      const big = needs.filter((need) => need >= size).length
      if (big > sumOf(room, index, size)) {
        return `${big} VMs each need an amount of ${name} that fits only ${times(sumOf(room, index, size))}`
      }
    }
  }

  return null
}

function times(count: number): string {
  return count === 1 ? 'once' : `${count} times`
}

/** A column's free capacity across all nodes; with a size, how many times that size fits. */
function sumOf({ closed, free }: FreeCapacity, index: number, size: number): number {
  let sum = 0
  for (let node = 0; node < closed.length; node++) {
    const left = closed[node] === 1 ? 0 : Math.max(0, free[index]![node]!)
    sum += size > 0 ? Math.floor(left / size) : left
  }

  return sum
}

/** Whether any of a VM's candidate nodes matches. Builds no list, since there may be very many. */
function someCandidate(
  { closed }: FreeCapacity,
  { mask, near }: DisplacedVm,
  isRight: (node: number) => boolean,
): boolean {
  const rows = near ?? (mask && allowedRows(mask))
  const count = rows?.length ?? closed.length
  for (let at = 0; at < count; at++) {
    const node = rows?.[at] ?? at
    if (closed[node] !== 1 && maskAllows(mask, node) && isRight(node)) return true
  }

  return false
}

function fits({ free }: FreeCapacity, { needs }: DisplacedVm, node: number): boolean {
  return needs.every((need, index) => need === 0 || free[index]![node]! >= need)
}

/**
 * How much more there would have to be for those left over: each on the node that lacks least.
 * `capacity` is what is left after all others are placed; it is used up.
 */
export function computeShortages(
  fleet: Fleet,
  room: FreeCapacity,
  left: readonly DisplacedVm[],
  where: string,
): Shortage[] {
  const missing = new Map<string, number>()
  for (const homeless of left) {
    const node = nearest(fleet, room, homeless)
    if (node < 0) continue

    for (const [index, need] of homeless.needs.entries()) {
      const free = Math.max(0, room.free[index]![node]!)
      room.free[index]![node] = Math.max(0, free - need)
      if (need <= free) continue

      const resource = columnResourceName(fleet.columns[room.columns[index]!]!.name)
      missing.set(resource, (missing.get(resource) ?? 0) + need - free)
    }
  }

  return [...missing].map(([resource, amount]) => ({ resource, where, missing: amount }))
}

/** The node with the smallest shortfall relative to its capacity. */
function nearest(fleet: Fleet, room: FreeCapacity, homeless: DisplacedVm): number {
  let best = -1
  let least = Infinity
  someCandidate(room, homeless, (node) => {
    let lacks = 0
    for (const [index, need] of homeless.needs.entries()) {
      const { capacity } = fleet.columns[room.columns[index]!]!
      const short = need - Math.max(0, room.free[index]![node]!)
      if (short > 0) lacks += short / Math.max(1, capacity[node]!)
    }

    if (lacks < least) {
      best = node
      least = lacks
    }

    return false
  })

  return best
}
