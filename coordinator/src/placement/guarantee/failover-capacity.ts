/** Finds capacity for the VMs of lost nodes: on their failover nodes, or else anywhere. */
import type { Fleet } from '../fleet/index.ts'
import {
  capacityAfterLoss,
  countedColumns,
  type DisplacedVm,
  type FreeCapacity,
  hasCapacity,
  type RepackResult,
  repackVms,
  takeCapacity,
} from './repack.ts'
import { maskAllows } from './rules.ts'
import { whyImpossible } from './shortages.ts'

/** The new nodes of the VMs, and the capacity that remains. */
export interface FailoverPlacement {
  readonly packing: RepackResult
  /** A node's free capacity in a counted column once all the VMs are placed. */
  free(node: number, index: number): number
  /** The remaining capacity of all nodes; undefined if every VM fits on its failover node. */
  readonly freeCapacity: FreeCapacity | undefined
  /** Why no assignment can fit all the VMs; null if they fit or it is unknown. */
  readonly proof: string | null
}

/**
 * Tries the assigned failover nodes first, and packs the other VMs around them. If some VMs still
 * do not fit, repacks all of them from scratch and returns the better result.
 */
export function findFailoverCapacity(
  fleet: Fleet,
  displacedVms: readonly DisplacedVm[],
  lost: Uint8Array,
): FailoverPlacement {
  const columns = countedColumns(fleet)
  const direct = tryFailoverNodesOnly(fleet, displacedVms, lost, columns)
  if (direct) return direct

  const freeCapacity = capacityAfterLoss(fleet, lost, columns)
  const { nodes, others } = placeOnFailoverNodes(freeCapacity, displacedVms)
  const rest = repackVms(freeCapacity, others)
  const incremental = { ...rest, nodes: new Map([...nodes, ...rest.nodes]) }
  if (rest.unplaced.length === 0) return toFailoverPlacement(freeCapacity, incremental, null)

  const freshCapacity = capacityAfterLoss(fleet, lost, columns)
  const proof = whyImpossible(fleet, freshCapacity, displacedVms)
  const repacked = repackVms(freshCapacity, displacedVms)
  if (repacked.unplaced.length === 0) return toFailoverPlacement(freshCapacity, repacked, null)

  const finalProof = proof ?? (repacked.exhausted ? 'the search was exhaustive' : null)
  const repackIsBetter = repacked.unplaced.length < rest.unplaced.length
  return repackIsBetter
    ? toFailoverPlacement(freshCapacity, repacked, finalProof)
    : toFailoverPlacement(freeCapacity, incremental, finalProof)
}

function toFailoverPlacement(
  freeCapacity: FreeCapacity,
  result: RepackResult,
  proof: string | null,
): FailoverPlacement {
  return {
    packing: result,
    freeCapacity,
    proof,
    free: (node, index) => freeCapacity.free[index]![node]!,
  }
}

/** The common case, which checks only failover nodes: every VM has one, and all have capacity. */
function tryFailoverNodesOnly(
  { columns: allColumns }: Fleet,
  displacedVms: readonly DisplacedVm[],
  lost: Uint8Array,
  columns: readonly number[],
): FailoverPlacement | null {
  const nodes = new Map<string, number>()
  const inbound = new Map<number, number[]>()
  for (const displaced of displacedVms) {
    const { name, failoverNode } = displaced.vm
    if (!mayStart(displaced, failoverNode) || lost[failoverNode] === 1) return null

    const sums = inbound.get(failoverNode) ?? columns.map(() => 0)
    for (let index = 0; index < sums.length; index++) sums[index]! += displaced.needs[index]!
    inbound.set(failoverNode, sums)
    nodes.set(name, failoverNode)
  }

  const free = (node: number, index: number) => {
    const { capacity, used } = allColumns[columns[index]!]!
    return capacity[node]! - used[node]! - (inbound.get(node)?.[index] ?? 0)
  }

  for (const [node, sums] of inbound) {
    for (const [index, sum] of sums.entries()) {
      if (sum > 0 && free(node, index) < 0) return null
    }
  }

  return {
    packing: { nodes, unplaced: [], exhausted: false },
    free,
    freeCapacity: undefined,
    proof: null,
  }
}

/** Whether the VM's rules let it start on a node, ignoring capacity. */
function mayStart({ mask, dataNodes }: DisplacedVm, node: number): boolean {
  return node >= 0 && maskAllows(mask, node) && (dataNodes?.includes(node) ?? true)
}

/** Places VMs on their failover nodes, highest priority first; the rest remain unplaced. */
function placeOnFailoverNodes(
  freeCapacity: FreeCapacity,
  displacedVms: readonly DisplacedVm[],
): { nodes: Map<string, number>; others: DisplacedVm[] } {
  const nodes = new Map<string, number>()
  const others: DisplacedVm[] = []
  const byPriority = [...displacedVms].sort((a, b) => b.priority - a.priority)
  for (const displaced of byPriority) {
    const { failoverNode } = displaced.vm
    if (
      mayStart(displaced, failoverNode) &&
      hasCapacity(freeCapacity, failoverNode, displaced.needs)
    ) {
      takeCapacity(freeCapacity, failoverNode, displaced.needs, 1)
      nodes.set(displaced.vm.name, failoverNode)
    } else {
      others.push(displaced)
    }
  }

  return { nodes, others }
}
