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
  readonly refit: RepackResult
  /** A node's free capacity in a counted column once all the VMs are placed. */
  free(node: number, index: number): number
  /** All of it; absent where nothing had to be searched for. */
  readonly room: FreeCapacity | undefined
  /** Why no assignment can fit all the VMs; null if they fit or it is unknown. */
  readonly proof: string | null
}

/** First by the recorded standbys; if that does not do, as if there were none. */
export function findFailoverCapacity(
  fleet: Fleet,
  homeless: readonly DisplacedVm[],
  lost: Uint8Array,
): FailoverPlacement {
  const columns = countedColumns(fleet)
  const quick = allByStandbys(fleet, homeless, lost, columns)
  if (quick) return quick

  const room = capacityAfterLoss(fleet, lost, columns)
  const { nodes, others } = byStandbys(room, homeless)
  const rest = repackVms(room, others)
  const first = { ...rest, nodes: new Map([...nodes, ...rest.nodes]) }
  if (rest.left.length === 0) return foundIn(room, first, null)

  const fresh = capacityAfterLoss(fleet, lost, columns)
  const proof = whyImpossible(fleet, fresh, homeless)
  const second = repackVms(fresh, homeless)
  if (second.left.length === 0) return foundIn(fresh, second, null)

  const proven = proof ?? (second.exhausted ? 'the search was exhaustive' : null)
  const better = second.left.length < rest.left.length
  return better ? foundIn(fresh, second, proven) : foundIn(room, first, proven)
}

function foundIn(room: FreeCapacity, found: RepackResult, proof: string | null): FailoverPlacement {
  return { refit: found, room, proof, free: (node, index) => room.free[index]![node]! }
}

/** The common case, which checks only failover nodes: every VM has one, and all have capacity. */
function allByStandbys(
  { columns: all }: Fleet,
  homeless: readonly DisplacedVm[],
  lost: Uint8Array,
  columns: readonly number[],
): FailoverPlacement | null {
  const nodes = new Map<string, number>()
  const inbound = new Map<number, number[]>()
  for (const one of homeless) {
    const { name, failoverNode } = one.vm
    if (!mayStart(one, failoverNode) || lost[failoverNode] === 1) return null

    const sums = inbound.get(failoverNode) ?? columns.map(() => 0)
    for (let index = 0; index < sums.length; index++) sums[index]! += one.needs[index]!
    inbound.set(failoverNode, sums)
    nodes.set(name, failoverNode)
  }

  const free = (node: number, index: number) => {
    const { capacity, used } = all[columns[index]!]!
    return capacity[node]! - used[node]! - (inbound.get(node)?.[index] ?? 0)
  }

  for (const [node, sums] of inbound) {
    for (const [index, sum] of sums.entries()) {
      if (sum > 0 && free(node, index) < 0) return null
    }
  }

  return { refit: { nodes, left: [], exhausted: false }, free, room: undefined, proof: null }
}

/** Whether the VM's rules let it start on a node, ignoring capacity. */
function mayStart({ mask, near }: DisplacedVm, node: number): boolean {
  return node >= 0 && maskAllows(mask, node) && (near?.includes(node) ?? true)
}

/** Places VMs on their failover nodes, highest priority first; the rest remain unplaced. */
function byStandbys(
  room: FreeCapacity,
  homeless: readonly DisplacedVm[],
): { nodes: Map<string, number>; others: DisplacedVm[] } {
  const nodes = new Map<string, number>()
  const others: DisplacedVm[] = []
  const order = [...homeless].sort((a, b) => b.priority - a.priority)
  for (const one of order) {
    const { failoverNode } = one.vm
    if (mayStart(one, failoverNode) && hasCapacity(room, failoverNode, one.needs)) {
      takeCapacity(room, failoverNode, one.needs, 1)
      nodes.set(one.vm.name, failoverNode)
    } else {
      others.push(one)
    }
  }

  return { nodes, others }
}
