/**
 * Plans changes to the failover nodes (standbys) of placed VMs: missing, unusable or no longer
 * needed.
 */
import type { VirtualMachine } from '@keelson/shared/model'
import { createSelection, type StateView } from '../state/index.ts'
import { canReserveFailover } from './choose/index.ts'
import { crossingLabels } from './enforce-guarantees.ts'
import type { Fleet, PlacedVm } from './fleet/index.ts'
import {
  assignFailoverNodes,
  bestFailoverNode,
  combinedDomainLoss,
  createDomains,
  describeVmNeeds,
  domainName,
  evaluateLoss,
  isAllowedFailoverNode,
  type PlacedRules,
} from './guarantee/index.ts'
import { enforcedForVms, guaranteedLabels } from './policy/index.ts'
import { failoverModeOf } from './rules/index.ts'
import { demandOfVm, type FleetView, fleetView } from './view/index.ts'
import { placedRules } from './whatif/index.ts'

/** A VM and the node that is to reserve capacity for it; empty for none. */
export interface FailoverNodeChange {
  readonly vm: string
  readonly standbyNode: string
}

const withStandby = createSelection(({ status }: VirtualMachine) => status.standbyNode !== '')

/** Whether an enforced guarantee covers a VM where it is. */
export function isCovered(state: StateView, vm: VirtualMachine): boolean {
  if (vm.status.node === '') return false
  return failoverModeOf(fleetView(state), demandOfVm(vm), []) !== 'None'
}

/** Whether there are standbys to look after: some guarantee asks for them, or some are left. */
export function hasFailoverNodes(state: StateView): boolean {
  return enforcedForVms(state).length > 0 || withStandby(state.virtualMachines).length > 0
}

/**
 * What brings the standbys in order: those no guarantee asks for go, VMs without one get one, and
 * useless ones are exchanged or, if there is no better, taken away. Empty if nothing is left to be
 * done; then a VM that is covered and has none is one for which there is no capacity.
 */
export function planFailoverNodes(state: StateView): readonly FailoverNodeChange[] {
  if (!hasFailoverNodes(state)) return []

  const view = fleetView(state)
  const rules = enforcedRules(view)
  const fleet = view.fleet.clone()
  const changes: FailoverNodeChange[] = []
  const isNeedless = ({ name, failoverNode }: PlacedVm) =>
    failoverNode >= 0 && rules.vm(name).failoverMode === 'None'

  for (const vm of fleet.vms.byName(isNeedless)) {
    changes.push({ vm: vm.name, standbyNode: '' })
    fleet.putVm({ ...vm, failoverNode: -1 })
  }

  const { assigned, impossible } = assignFailoverNodes(fleet, rules)
  for (const { vm, failoverNode } of assigned) {
    changes.push({ vm, standbyNode: fleet.nodes[failoverNode]!.name })
  }

  for (const vm of impossible) changes.push({ vm, standbyNode: '' })
  return changes
}

/** Standbys as they can be now. */
export interface RevalidatedFailoverNodes {
  readonly failoverNodes: readonly FailoverNodeChange[]
  /** The shortages of covered VMs without a failover node, one sentence per failure domain. */
  readonly shortages: readonly string[]
}

/**
 * Changes as they still keep every rule, all at once: a node that has become useless is replaced by
 * the best there is. VMs that are not placed any more are left out.
 */
export function revalidateFailoverNodes(
  state: StateView,
  changes: readonly FailoverNodeChange[],
): RevalidatedFailoverNodes {
  const view = fleetView(state)
  const rules = enforcedRules(view)
  const fleet = view.fleet.clone()
  const placed = changes.filter(({ vm }) => fleet.vms.has(vm))
  for (const { vm } of placed) fleet.putVm({ ...fleet.vms.get(vm)!, failoverNode: -1 })
  const without: PlacedVm[] = []
  const failoverNodes = placed.map(({ vm: name, standbyNode }): FailoverNodeChange => {
    const vm = fleet.vms.get(name)!
    if (rules.vm(name).failoverMode === 'None') return { vm: name, standbyNode: '' }

    const failoverNode = settled(fleet, rules, vm, fleet.nodeRow(standbyNode))
    if (failoverNode < 0) without.push(vm)
    else fleet.putVm({ ...vm, failoverNode })
    return { vm: name, standbyNode: failoverNode < 0 ? '' : fleet.nodes[failoverNode]!.name }
  })

  return { failoverNodes, shortages: shortagesOf(fleet, rules, without) }
}

/**
 * Rules under which only what an enforced guarantee covers is promised anything, and a standby is
 * in another domain of every label that is enforced for its VM. With a label only the VMs that the
 * guarantee about that label covers.
 */
export function enforcedRules(view: FleetView, only?: string): PlacedRules {
  const { fleet, state } = view
  const rules = placedRules(view)
  const crossing = crossingLabels(view, fleet)
  return {
    ...rules,
    vm(name) {
      const own = rules.vm(name)
      const record = state.virtualMachines.get(name)
      if (!record || !isCovered(state, record)) return { ...own, failoverMode: 'None' }

      const { tenant = '' } = record.meta
      const labels = guaranteedLabels(view.policy({ tenant }), 'Enforce')
      if (only !== undefined && !labels.includes(only)) return { ...own, failoverMode: 'None' }

      const apart = crossing.filter((label) => labels.includes(label))
      if (apart.length === 0) return own

      const from = fleet.nodeRow(record.status.node)
      return { ...own, nodes: outside(fleet, own.nodes, apart, from) }
    },
  }
}

/** The nodes of a mask that are in a different domain from the given node under every label. */
function outside(
  fleet: Fleet,
  mask: Uint8Array | undefined,
  labels: readonly string[],
  from: number,
): Uint8Array {
  const domains = labels.map((label) => fleet.domainsOf(label))
  const nodes = mask?.slice() ?? new Uint8Array(fleet.nodeCount).fill(1)
  for (let row = 0; row < fleet.nodeCount; row++) {
    if (domains.some((of) => of[row] === of[from])) nodes[row] = 0
  }

  return nodes
}

function settled(fleet: Fleet, rules: PlacedRules, vm: PlacedVm, wanted: number): number {
  const { amounts, node } = vm
  const domain = fleet.lossDomains[node]!
  const fits =
    wanted >= 0 &&
    isAllowedFailoverNode(fleet, rules, vm, wanted) &&
    canReserveFailover(fleet, amounts, wanted, domain)

  return fits ? wanted : bestFailoverNode(fleet, rules, vm, rules.gone!)
}

/** Maximum domains reported. */
const MOST_TOLD = 3

function shortagesOf(fleet: Fleet, rules: PlacedRules, without: readonly PlacedVm[]): string[] {
  if (without.length === 0) return []

  const { lossLabel } = fleet
  const domains = createDomains(fleet, rules, lossLabel)
  const lost = [...new Set(without.map(({ node }) => domains.of[node]!))]
  return lost.slice(0, MOST_TOLD).map((index) => {
    const domain = domains.list[index]!
    const { holds, summary } = evaluateLoss(fleet, rules, combinedDomainLoss(domains, [domain]))
    if (!holds) return summary

    const one = without.find(({ node }) => domains.of[node] === index)!
    const outside = `outside ${domainName(lossLabel, domain.value)}`
    return `no node ${outside} can reserve ${describeVmNeeds(fleet, one)} for vm/${one.name}`
  })
}
