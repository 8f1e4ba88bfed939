/** Assigns failover nodes (standbys) to VMs that lack one, as after enabling a guarantee. */
import { canReserveFailover } from '../choose/index.ts'
import type { Fleet, PlacedVm } from '../fleet/index.ts'
import { evaluateLoss, survivingDataNodes } from './loss.ts'
import { maskAllows, type PlacedRules } from './rules.ts'
import { nodesWithData } from './survival.ts'

/** A VM and the node that is to reserve capacity for it. */
export interface FailoverAssignment {
  readonly vm: string
  /** Node row. */
  readonly failoverNode: number
}

/** What could be assigned and what not. */
export interface FailoverAssignments {
  /** VMs whose failover node changes. */
  readonly assigned: readonly FailoverAssignment[]
  /** VMs that a guarantee covers but that have no possible failover node. */
  readonly impossible: readonly string[]
}

/** Maximum domains whose failover nodes are reassigned: each needs a search. */
const MOST_REARRANGED = 16

/**
 * Finds standbys for the covered VMs of a fleet that have none, or one that is of no use. The fleet
 * reserves capacity in its columns with a book, for its own loss label; it is not changed. A
 * standby in another domain of a label also covers every label whose domains lie within those,
 * single nodes above all. Only one domain is lost at a time, so the standbys of one leave those of
 * others their capacity: where some find none, those of their domain are found again, all together.
 */
export function assignFailoverNodes(fleet: Fleet, rules: PlacedRules): FailoverAssignments {
  const trial = fleet.clone()
  const lost = rules.gone ?? new Uint8Array(fleet.nodeCount)
  const useless = vmsLackingFailoverNode(trial, rules)
  for (const vm of useless) trial.putVm({ ...vm, failoverNode: -1 })

  for (const { name } of bySize(fleet, useless)) {
    const vm = trial.vms.get(name)!
    const failoverNode = bestFailoverNode(trial, rules, vm, lost)
    if (failoverNode >= 0) trial.putVm({ ...vm, failoverNode })
  }

  const left = (all: Fleet) =>
    all.vms.byName((vm) => vm.failoverNode < 0 && guaranteeCovers(rules, vm))

  const domains = new Set(left(trial).map(({ node }) => fleet.lossDomains[node]!))
  for (const domain of [...domains].slice(0, MOST_REARRANGED)) rearrange(trial, rules, domain)
  const assigned = trial.vms
    .byName(
      ({ name, failoverNode }) =>
        failoverNode >= 0 && failoverNode !== fleet.vms.get(name)!.failoverNode,
    )
    .map(({ name, failoverNode }) => ({ vm: name, failoverNode }))

  return { assigned, impossible: left(trial).map(({ name }) => name) }
}

/** Whether a guarantee covers a VM: one that stays where it is starts nowhere else. */
export function guaranteeCovers(
  rules: PlacedRules,
  { name, pinned }: Pick<PlacedVm, 'name' | 'pinned'>,
) {
  return !pinned && rules.vm(name).failoverMode !== 'None'
}

/**
 * The covered VMs whose standby would not do: there is none, it is lost with the VM, it is away,
 * may not be used, lacks the data, or has less capacity than it keeps.
 */
export function vmsLackingFailoverNode(fleet: Fleet, rules: PlacedRules): PlacedVm[] {
  const short = new Map<string, boolean>()
  return fleet.vms.byName((vm) => {
    if (!guaranteeCovers(rules, vm)) return false

    const { node, failoverNode } = vm
    if (failoverNode < 0 || !isAllowedFailoverNode(fleet, rules, vm, failoverNode)) return true

    const domain = fleet.lossDomains[node]!
    const key = `${failoverNode}/${domain}`
    const lacks = short.get(key) ?? isShort(fleet, failoverNode, domain)
    short.set(key, lacks)
    return lacks
  })
}

/** Whether a node lacks capacity for a domain's failover load. */
function isShort({ columns }: Fleet, node: number, domain: number): boolean {
  return columns.some(
    ({ capacity, reserve, used }) =>
      reserve !== undefined &&
      reserve.inbound(node, domain) > 0 &&
      used[node]! + reserve.inbound(node, domain) > capacity[node]!,
  )
}

/** Whether a node may stand by for a VM, its capacity aside. Data that is on its way counts. */
export function isAllowedFailoverNode(
  { lossDomains, poolNode, volumes }: Fleet,
  rules: PlacedRules,
  vm: PlacedVm,
  failoverNode: number,
): boolean {
  const { nodes, failoverMode: mode } = rules.vm(vm.name)
  if (lossDomains[failoverNode] === lossDomains[vm.node]) return false
  if (rules.gone?.[failoverNode] === 1 || !maskAllows(nodes, failoverNode)) return false
  if (mode !== 'Replica') return true
  return vm.volumes.every((name) => {
    const pools = volumes.get(name)?.pools
    return pools === undefined || pools.some((pool) => poolNode[pool] === failoverNode)
  })
}

/** Reassigns a domain's failover nodes if that leaves fewer VMs without one. */
function rearrange(trial: Fleet, rules: PlacedRules, domain: number): void {
  const { lossDomains } = trial
  const nodes = [...lossDomains.keys()].filter((node) => lossDomains[node] === domain)
  const vms = trial.vms.byName(
    (vm) => lossDomains[vm.node] === domain && guaranteeCovers(rules, vm),
  )

  const { restarts } = evaluateLoss(trial, rules, { name: '', nodes, vms, volumes: [] })
  const before = vms.filter(
    ({ name, failoverNode }) => failoverNode >= 0 && restarts.has(name),
  ).length
  if (restarts.size <= before) return

  const moved = vms.filter(({ name }) => restarts.has(name))
  for (const vm of moved) trial.putVm({ ...vm, failoverNode: -1 })

  for (const { amounts, ...vm } of moved) {
    const failoverNode = restarts.get(vm.name)!
    if (canReserveFailover(trial, amounts, failoverNode, domain)) {
      trial.putVm({ ...vm, amounts, failoverNode })
    }
  }
}

function bySize({ columns }: Fleet, vms: PlacedVm[]): PlacedVm[] {
  const scale = columns.map(({ capacity }) => capacity.reduce((a, b) => Math.max(a, b), 1))
  const size = ({ amounts }: PlacedVm) =>
    amounts.reduce((most, { amount, column }) => Math.max(most, amount / scale[column]!), 0)

  const sizes = new Map(vms.map((vm) => [vm, size(vm)]))
  return vms.sort((a, b) => sizes.get(b)! - sizes.get(a)! || (a.name < b.name ? -1 : 1))
}

/** Candidate failover nodes to compare; more would barely improve the result. */
const ENOUGH = 64

/**
 * The failover node whose reserve grows least relative to its capacity; -1 if none qualifies. The
 * VM may have no failover node in the fleet yet, and `lost` identifies the nodes whose data is
 * lost.
 */
export function bestFailoverNode(
  fleet: Fleet,
  rules: PlacedRules,
  vm: PlacedVm,
  lost: Uint8Array,
): number {
  const { nodeCount, lossDomains } = fleet
  const { nodes: mask, failoverMode } = rules.vm(vm.name)
  const domain = lossDomains[vm.node]!
  const find = failoverMode === 'Replica' ? withAllData : survivingDataNodes
  const near = find(fleet, rules, vm, lost)
  const count = near ? near.length : nodeCount
  let best = -1
  let least = Infinity
  let found = 0
  for (let turn = 0; turn < count && found < ENOUGH; turn++) {
    // Starting after the VM's own node spreads the failover nodes.
    const node = near ? near[turn]! : (vm.node + 1 + turn) % nodeCount
    if (lossDomains[node] === domain || lost[node] === 1 || !maskAllows(mask, node)) continue
    if (!canReserveFailover(fleet, vm.amounts, node, domain)) continue

    found++

    const growth = growthOf(fleet, vm, node, domain)
    if (growth >= least) continue

    best = node
    least = growth
    if (growth === 0) break
  }

  return best
}

function withAllData(
  fleet: Fleet,
  rules: PlacedRules,
  { volumes }: PlacedVm,
  lost: Uint8Array,
): number[] | undefined {
  const [first, ...others] = volumes
    .flatMap((name) => fleet.volumes.get(name) ?? [])
    .map((volume) => nodesWithData(fleet, volume, rules.votes(volume.name), lost))

  return first?.filter((node) => others.every((rows) => rows.includes(node)))
}

function growthOf({ columns }: Fleet, { amounts }: PlacedVm, node: number, domain: number): number {
  let growth = 0
  for (const { amount, column } of amounts) {
    const { capacity, reserve } = columns[column]!
    if (!reserve) continue

    const more = reserve.inbound(node, domain) + amount - reserve.byNode[node]!
    if (more > 0) growth += more / Math.max(1, capacity[node]!)
  }

  return growth
}
