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
 * Finds nodes on which to restart the VMs of lost nodes (1 in `lost`). If not all VMs fit, returns
 * the best attempt, with a proof that no assignment fits them all if one is found.
 */
export function findFailoverCapacity(
  fleet: Fleet,
  displacedVms: readonly DisplacedVm[],
  lost: Uint8Array,
): FailoverPlacement {
  // Usually, every VM fits on its assigned failover node.
  const columns = countedColumns(fleet)
  const direct = tryFailoverNodesOnly(fleet, displacedVms, lost, columns)
  if (direct) return direct

  // Otherwise, keep the assignments that work, and pack the other VMs around them.
  const incrementalCapacity = capacityAfterLoss(fleet, lost, columns)
  const { nodes: keptNodes, others } = placeOnFailoverNodes(incrementalCapacity, displacedVms)
  const othersPacked = repackVms(incrementalCapacity, others)
  const incremental = { ...othersPacked, nodes: new Map([...keptNodes, ...othersPacked.nodes]) }
  if (incremental.unplaced.length === 0) {
    return toFailoverPlacement(incrementalCapacity, incremental, null)
  }

  // As a last resort, ignore the assignments and pack all VMs from scratch. The proof of a
  // shortage comes first, because packing uses up `freshCapacity`.
  const freshCapacity = capacityAfterLoss(fleet, lost, columns)
  const shortageProof = whyImpossible(fleet, freshCapacity, displacedVms)
  const fresh = repackVms(freshCapacity, displacedVms)
  if (fresh.unplaced.length === 0) return toFailoverPlacement(freshCapacity, fresh, null)

  const proof = shortageProof ?? (fresh.exhausted ? 'the search was exhaustive' : null)
  return fresh.unplaced.length < incremental.unplaced.length
    ? toFailoverPlacement(freshCapacity, fresh, proof)
    : toFailoverPlacement(incrementalCapacity, incremental, proof)
}

/**
 * Bundles the result of packing displaced VMs with the capacity that is left afterward. `proof`
 * says why the VMs cannot all fit; null if they fit or that is not proven.
 */
function toFailoverPlacement(
  freeCapacity: FreeCapacity,
  packing: RepackResult,
  proof: string | null,
): FailoverPlacement {
  return {
    packing,
    freeCapacity,
    proof,
    free: (node, index) => freeCapacity.free[index]![node]!,
  }
}

/**
 * The fast path after a loss of nodes: restarts every VM on its assigned failover node. Returns
 * null if any of those nodes is missing, forbidden, lost or short of capacity. `columns` lists the
 * resources to check, in the same order as each VM's `needs`.
 */
function tryFailoverNodesOnly(
  { columns: allColumns }: Fleet,
  displacedVms: readonly DisplacedVm[],
  lost: Uint8Array,
  columns: readonly number[],
): FailoverPlacement | null {
  const nodes = new Map<string, number>()

  // The total demand that each failover node takes over, per resource.
  const inbound = new Map<number, number[]>()
  for (const displaced of displacedVms) {
    const { name, failoverNode } = displaced.vm
    if (!mayStart(displaced, failoverNode) || lost[failoverNode] === 1) return null

    const demandByResource = inbound.get(failoverNode) ?? columns.map(() => 0)
    for (let index = 0; index < demandByResource.length; index++) {
      demandByResource[index]! += displaced.needs[index]!
    }

    inbound.set(failoverNode, demandByResource)
    nodes.set(name, failoverNode)
  }

  const freeAfterFailover = (node: number, index: number) => {
    const { capacity, used } = allColumns[columns[index]!]!
    return capacity[node]! - used[node]! - (inbound.get(node)?.[index] ?? 0)
  }

  for (const [node, demandByResource] of inbound) {
    for (const [index, demand] of demandByResource.entries()) {
      // An overcommitted resource is no obstacle to VMs that need none of it.
      if (demand > 0 && freeAfterFailover(node, index) < 0) return null
    }
  }

  return {
    packing: { nodes, unplaced: [], exhausted: false },
    free: freeAfterFailover,
    freeCapacity: undefined,
    proof: null,
  }
}

/** Whether the VM's rules let it start on a node, ignoring capacity. */
function mayStart({ mask, dataNodes }: DisplacedVm, node: number): boolean {
  return node >= 0 && maskAllows(mask, node) && (dataNodes?.includes(node) ?? true)
}

/**
 * Puts VMs on their assigned failover nodes, highest priority first, and deducts their demand from
 * `freeCapacity`. Returns the node of each placed VM, and the `others` that could not go there.
 */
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
