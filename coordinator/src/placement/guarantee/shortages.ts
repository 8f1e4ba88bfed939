/**
 * Computes the missing capacity when displaced VMs do not fit, and whether the shortage is proven.
 */
import type { Shortage } from '@keelson/shared/model'
import type { Fleet } from '../fleet/index.ts'
import { columnResourceName } from './format.ts'
import type { DisplacedVm, FreeCapacity } from './repack.ts'
import { allowedRows, maskAllows } from './rules.ts'

/**
 * Tries to prove that the VMs cannot all fit: one fits on no remaining node, their total demand
 * exceeds the free capacity, or there are more large VMs than slots of that size. Returns the
 * reason, or null if no proof applies. `freeCapacity` is the state before any of them is placed.
 */
export function whyImpossible(
  fleet: Fleet,
  freeCapacity: FreeCapacity,
  vms: readonly DisplacedVm[],
): string | null {
  const unplaceable = vms.find(
    (displaced) =>
      !someCandidate(freeCapacity, displaced, (node) => fits(freeCapacity, displaced, node)),
  )
  if (unplaceable) {
    // "can": the allowed nodes lack capacity. "may": no remaining node is allowed at all.
    const hasAllowedNode = someCandidate(freeCapacity, unplaceable, () => true)
    const verb = hasAllowedNode ? 'can' : 'may'
    return `no remaining node ${verb} take ${unplaceable.vm.name}`
  }

  return proveResourceShortage(fleet, freeCapacity, vms)
}

/**
 * Looks for a single resource that cannot suffice for all the VMs, in total or because its free
 * capacity is too fragmented. Returns the reason, or null.
 */
function proveResourceShortage(
  fleet: Fleet,
  freeCapacity: FreeCapacity,
  vms: readonly DisplacedVm[],
): string | null {
  for (const [index, column] of freeCapacity.columns.entries()) {
    const { name } = fleet.columns[column]!
    const needs = vms.map((displaced) => displaced.needs[index]!).filter((need) => need > 0)
    const totalNeed = needs.reduce((sum, need) => sum + need, 0)
    if (totalNeed > totalFree(freeCapacity, index)) {
      return `the remaining nodes have too little ${name}`
    }

    // For example, two nodes with 12 GiB free each have only two slots for three VMs of 8 GiB.
    for (const size of new Set(needs)) {
      const vmCount = needs.filter((need) => need >= size).length
      const slots = countSlots(freeCapacity, index, size)
      if (vmCount > slots) {
        return `${vmCount} VMs each need an amount of ${name} that fits only ${times(slots)}`
      }
    }
  }

  return null
}

function times(count: number): string {
  return count === 1 ? 'once' : `${count} times`
}

/** Sums the free capacity of the resource at `index` over the nodes that accept VMs. */
function totalFree({ closed: unavailableNodes, free }: FreeCapacity, index: number): number {
  let sum = 0
  for (let node = 0; node < unavailableNodes.length; node++) {
    if (unavailableNodes[node] !== 1) sum += Math.max(0, free[index]![node]!)
  }

  return sum
}

/** How many VMs that each need `size` of the resource at `index` fit on the available nodes. */
function countSlots(
  { closed: unavailableNodes, free }: FreeCapacity,
  index: number,
  size: number,
): number {
  let slots = 0
  for (let node = 0; node < unavailableNodes.length; node++) {
    if (unavailableNodes[node] !== 1) slots += Math.floor(Math.max(0, free[index]![node]!) / size)
  }

  return slots
}

/**
 * Whether `matches` is true for any node on which a displaced VM may restart: one that accepts VMs,
 * is allowed by the VM's rules (`mask`), and has its data if required. Builds no list of the nodes,
 * since there may be very many.
 */
function someCandidate(
  { closed: unavailableNodes }: FreeCapacity,
  { mask, dataNodes }: DisplacedVm,
  matches: (node: number) => boolean,
): boolean {
  // Undefined if the VM is unrestricted, in which case all nodes are scanned.
  const candidates = dataNodes ?? (mask && allowedRows(mask))
  const count = candidates ? candidates.length : unavailableNodes.length
  for (let index = 0; index < count; index++) {
    const node = candidates ? candidates[index]! : index
    if (unavailableNodes[node] !== 1 && maskAllows(mask, node) && matches(node)) return true
  }

  return false
}

function fits({ free }: FreeCapacity, { needs }: DisplacedVm, node: number): boolean {
  return needs.every((need, index) => need === 0 || free[index]![node]! >= need)
}

/**
 * Computes how much more of each resource the cluster needs to restart the unplaced VMs, assuming
 * that each goes to the node where it comes closest to fitting. `freeCapacity` is the state after
 * placing all other VMs, and is modified. `where` is the location to report in each shortage.
 */
export function computeShortages(
  fleet: Fleet,
  freeCapacity: FreeCapacity,
  unplaced: readonly DisplacedVm[],
  where: string,
): Shortage[] {
  const missing = new Map<string, number>()
  for (const displaced of unplaced) {
    // If no node is allowed, more capacity would not help this VM.
    const node = nodeWithLeastShortfall(fleet, freeCapacity, displaced)
    if (node < 0) continue

    for (const [index, need] of displaced.needs.entries()) {
      // The VM takes what the node has left, so that the next VM cannot count on it too.
      const freeByNode = freeCapacity.free[index]!
      const free = Math.max(0, freeByNode[node]!)
      freeByNode[node] = Math.max(0, free - need)
      if (need <= free) continue

      const column = freeCapacity.columns[index]!
      const resource = columnResourceName(fleet.columns[column]!.name)
      missing.set(resource, (missing.get(resource) ?? 0) + need - free)
    }
  }

  return [...missing].map(([resource, amount]) => ({ resource, where, missing: amount }))
}

/**
 * Of the nodes on which a VM may restart, the one that lacks the least capacity for it, relative to
 * the node's size; -1 if no node is allowed.
 */
function nodeWithLeastShortfall(
  fleet: Fleet,
  freeCapacity: FreeCapacity,
  displaced: DisplacedVm,
): number {
  let best = -1
  let leastShortfall = Infinity
  someCandidate(freeCapacity, displaced, (node) => {
    let shortfall = 0
    for (const [index, need] of displaced.needs.entries()) {
      const { capacity } = fleet.columns[freeCapacity.columns[index]!]!
      const missing = need - Math.max(0, freeCapacity.free[index]![node]!)
      if (missing > 0) shortfall += missing / Math.max(1, capacity[node]!)
    }

    if (shortfall < leastShortfall) {
      best = node
      leastShortfall = shortfall
    }

    // Never report a match, so that `someCandidate` visits every node.
    return false
  })

  return best
}
