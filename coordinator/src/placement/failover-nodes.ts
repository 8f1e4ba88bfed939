/** Plans changes to the failover nodes of placed VMs: missing, unusable or no longer needed. */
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

const vmsWithFailoverNode = createSelection(
  ({ status }: VirtualMachine) => status.standbyNode !== '',
)

/** Whether a VM is placed and an enforced guarantee covers it. */
export function isCovered(state: StateView, vm: VirtualMachine): boolean {
  if (vm.status.node === '') return false
  return failoverModeOf(fleetView(state), demandOfVm(vm), []) !== 'None'
}

/** Whether failover nodes need managing: a guarantee requires them, or some VM still has one. */
export function hasFailoverNodes(state: StateView): boolean {
  return enforcedForVms(state).length > 0 || vmsWithFailoverNode(state.virtualMachines).length > 0
}

/**
 * Plans to remove the failover nodes that no guarantee requires, assign missing ones, and replace
 * unusable ones. A covered VM for which no node qualifies is listed with an empty `standbyNode`.
 */
export function planFailoverNodes(state: StateView): readonly FailoverNodeChange[] {
  if (!hasFailoverNodes(state)) return []

  const view = fleetView(state)
  const rules = enforcedRules(view)
  const fleet = view.fleet.clone()
  const changes: FailoverNodeChange[] = []

  const hasUnneededFailoverNode = ({ name, failoverNode }: PlacedVm) =>
    failoverNode >= 0 && rules.vm(name).failoverMode === 'None'

  for (const vm of fleet.vms.byName(hasUnneededFailoverNode)) {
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

/** Planned failover nodes, corrected for the current cluster state. */
export interface RevalidatedFailoverNodes {
  readonly failoverNodes: readonly FailoverNodeChange[]
  /** The shortages of covered VMs without a failover node, one sentence per failure domain. */
  readonly shortages: readonly string[]
}

/**
 * Checks planned changes together against the current state, and replaces each failover node that
 * no longer qualifies with the best available one. VMs that are no longer placed are left out.
 */
export function revalidateFailoverNodes(
  state: StateView,
  changes: readonly FailoverNodeChange[],
): RevalidatedFailoverNodes {
  const view = fleetView(state)
  const rules = enforcedRules(view)
  const fleet = view.fleet.clone()
  const applicableChanges = changes.filter(({ vm }) => fleet.vms.has(vm))

  // Release the old reservations of all these VMs first, so that they do not block the new ones.
  for (const { vm } of applicableChanges) fleet.putVm({ ...fleet.vms.get(vm)!, failoverNode: -1 })

  const unprotected: PlacedVm[] = []
  const revalidated = applicableChanges.map((change): FailoverNodeChange => {
    const { vm: name, standbyNode: plannedNodeName } = change
    const vm = fleet.vms.get(name)!
    if (rules.vm(name).failoverMode === 'None') return { vm: name, standbyNode: '' }

    const failoverNode = confirmOrReplace(fleet, rules, vm, fleet.nodeRow(plannedNodeName))
    const isProtected = failoverNode >= 0
    if (!isProtected) {
      unprotected.push(vm)
      return { vm: name, standbyNode: '' }
    }

    fleet.putVm({ ...vm, failoverNode })
    return { vm: name, standbyNode: fleet.nodes[failoverNode]!.name }
  })

  return { failoverNodes: revalidated, shortages: describeShortages(fleet, rules, unprotected) }
}

/**
 * Builds the rules for assigning failover nodes to existing VMs. A VM gets the failover mode 'None'
 * unless an enforced guarantee covers it. With `onlyLabel`, that must be the guarantee for this
 * failure domain label.
 */
export function enforcedRules(view: FleetView, onlyLabel?: string): PlacedRules {
  const { fleet, state } = view
  const rules = placedRules(view)
  const crossing = crossingLabels(view, fleet)
  return {
    ...rules,
    vm(name) {
      const vmRules = rules.vm(name)
      const record = state.virtualMachines.get(name)
      if (!record || !isCovered(state, record)) return { ...vmRules, failoverMode: 'None' }

      const { tenant = '' } = record.meta
      const labels = guaranteedLabels(view.policy({ tenant }), 'Enforce')
      if (onlyLabel !== undefined && !labels.includes(onlyLabel)) {
        return { ...vmRules, failoverMode: 'None' }
      }

      // Failover nodes are chosen outside the VM's domain of one label only, say its rack. A node
      // in another rack may still share, say, the VM's power feed, so exclude such nodes here.
      const separatingLabels = crossing.filter((label) => labels.includes(label))
      if (separatingLabels.length === 0) return vmRules

      const vmNode = fleet.nodeRow(record.status.node)
      return {
        ...vmRules,
        nodes: maskOutsideDomains(fleet, vmRules.nodes, separatingLabels, vmNode),
      }
    },
  }
}

/**
 * Copies `mask` (1 for each allowed node; undefined allows all), and excludes every node that
 * shares a failure domain with `vmNode` under any of the labels.
 */
function maskOutsideDomains(
  fleet: Fleet,
  mask: Uint8Array | undefined,
  labels: readonly string[],
  vmNode: number,
): Uint8Array {
  const domainsPerLabel = labels.map((label) => fleet.domainsOf(label))
  const narrowedMask = mask?.slice() ?? new Uint8Array(fleet.nodeCount).fill(1)
  for (let node = 0; node < fleet.nodeCount; node++) {
    const sharesDomain = domainsPerLabel.some((domains) => domains[node] === domains[vmNode])
    if (sharesDomain) narrowedMask[node] = 0
  }

  return narrowedMask
}

/** Returns the planned failover node if it still qualifies, or else the best one; -1 if none. */
function confirmOrReplace(
  fleet: Fleet,
  rules: PlacedRules,
  vm: PlacedVm,
  plannedNode: number,
): number {
  const { amounts, node } = vm
  const vmDomain = fleet.lossDomains[node]!
  const stillQualifies =
    plannedNode >= 0 &&
    isAllowedFailoverNode(fleet, rules, vm, plannedNode) &&
    canReserveFailover(fleet, amounts, plannedNode, vmDomain)

  return stillQualifies ? plannedNode : bestFailoverNode(fleet, rules, vm, rules.offline!)
}

/** Maximum domains reported. */
const MAX_REPORTED_DOMAINS = 3

/**
 * Explains why the `unprotected` VMs have no failover node, in one sentence for each of the first
 * few failure domains that they run in.
 */
function describeShortages(
  fleet: Fleet,
  rules: PlacedRules,
  unprotected: readonly PlacedVm[],
): string[] {
  if (unprotected.length === 0) return []

  const { lossLabel } = fleet

  // `domains.of` maps each node to the index of its domain in `domains.list`.
  const domains = createDomains(fleet, lossLabel)
  const affectedIndexes = [...new Set(unprotected.map(({ node }) => domains.of[node]!))]
  return affectedIndexes.slice(0, MAX_REPORTED_DOMAINS).map((domainIndex) => {
    const domain = domains.list[domainIndex]!
    const { holds: survivesLoss, summary } = evaluateLoss(
      fleet,
      rules,
      combinedDomainLoss(domains, [domain]),
    )
    if (!survivesLoss) return summary

    // The simulated loss of the domain shows no shortage, so name a VM that got no reservation.
    const vm = unprotected.find(({ node }) => domains.of[node] === domainIndex)!
    const location = `outside ${domainName(lossLabel, domain.value)}`
    return `no node ${location} can reserve ${describeVmNeeds(fleet, vm)} for vm/${vm.name}`
  })
}
