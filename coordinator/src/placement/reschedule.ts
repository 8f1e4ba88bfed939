/** Places or checks an existing VM as if it were the last one added to the cluster. */
import { KeelsonError } from '@keelson/shared/errors'
import type { VirtualMachine, VirtualMachineDemand } from '@keelson/shared/model'
import type { StateView } from '../state/index.ts'
import { canReserveFailover, createChooser } from './choose/index.ts'
import { chooseWithinGuarantees, createBreachCheck } from './enforce-guarantees.ts'
import { type Fleet, MEMORY } from './fleet/index.ts'
import { checkBandwidthInPlace, oversubscribedLinks } from './link-bandwidth.ts'
import { decisionToPlacement } from './place.ts'
import { type CompiledVm, compileVm, vmRules } from './rules/index.ts'
import type { PlacementSubject, PlaceOptions, VmPlacement } from './types.ts'
import { demandOfVm, fleetView, removeVmFromFleet } from './view/index.ts'

/**
 * Places an existing VM, counting its own reservations, including failover, as free. Raises the
 * errors of `compileVm`.
 */
export function rescheduleVm(
  state: StateView,
  subject: PlacementSubject,
  demand: VirtualMachineDemand,
  options: PlaceOptions,
): VmPlacement {
  const view = fleetView(state)
  const vm = compileVm(view, subject, demand, [])
  const fleet = view.fleet.clone()
  removeVmFromFleet(fleet, subject.name)

  const result = chooseWithinGuarantees(view, fleet, createChooser(fleet, vm.policy.weights), vm)
  return decisionToPlacement({ view, fleet, vm, demand, ...result, others: [] }, options)
}

/**
 * Finds a new node for a VM whose node has failed. Prefers a placement with a new failover node,
 * which would also survive the next failure. If there is none, restarting the VM matters more, and
 * it is placed without a failover node.
 */
export function rescheduleFailedVm(
  state: StateView,
  subject: PlacementSubject,
  demand: VirtualMachineDemand,
  options: PlaceOptions,
): VmPlacement {
  const firstAttempt = rescheduleVm(state, subject, demand, options)
  const isPlaced = firstAttempt.node !== ''
  if (isPlaced) return firstAttempt

  const view = fleetView(state)
  const failedVm = view.fleet.vms.get(subject.name)
  const compiled = compileVm(view, subject, demand, [])
  const neededFailoverNode = compiled.request.failoverMode !== 'None'
  const canRetryHelp = compiled.contradictions.length === 0 && neededFailoverNode
  if (!failedVm || !canRetryHelp) return firstAttempt

  // Retry without a failover node, on a scratch copy in which the VM can use its reserved capacity.
  const fleet = view.fleet.clone()
  releaseSharedReserve(fleet, failedVm)
  removeVmFromFleet(fleet, subject.name)

  const vm: CompiledVm = { ...compiled, request: { ...compiled.request, failoverMode: 'None' } }
  const choice = createChooser(fleet, vm.policy.weights).choose(vm.request)
  return decisionToPlacement({ view, fleet, vm, demand, choice, others: [] }, options)
}

/**
 * Frees the reserved capacity on a failed VM's failover node, so that the VM can restart there.
 *
 * Only one failure domain is expected to fail at a time, so a VM in rack A and a VM in rack B may
 * reserve the same 8 GiB. When rack A fails, the reservation from rack B would still block that
 * memory. So this clears the reservations that VMs in all other domains have on the node.
 */
function releaseSharedReserve(
  fleet: Fleet,
  failedVm: { readonly node: number; readonly failoverNode: number },
): void {
  const { lossDomains: domainOfNode } = fleet
  const vmsSharingReserve = fleet.vms.byName(({ node, failoverNode }) => {
    const hasSameFailoverNode = failoverNode >= 0 && failoverNode === failedVm.failoverNode
    return hasSameFailoverNode && domainOfNode[node] !== domainOfNode[failedVm.node]
  })

  const noNode = -1
  for (const vm of vmsSharingReserve) fleet.putVm({ ...vm, failoverNode: noNode })
}

/**
 * Places an existing VM on the given node, and keeps its current failover node if that still
 * qualifies. Raises the errors of `compileVm`.
 */
export function rescheduleVmOn(
  state: StateView,
  subject: PlacementSubject,
  demand: VirtualMachineDemand,
  node: string,
  options: PlaceOptions,
): VmPlacement {
  const view = fleetView(state)
  const vm = compileVm(view, subject, demand, [])
  const fleet = view.fleet.clone()
  const current = fleet.vms.get(subject.name)
  removeVmFromFleet(fleet, subject.name)

  // First check that the VM fits on the target. Failover is left out here, because allowing only
  // the target node would also rule out every failover node.
  const restrictedVm = restrictToNodeWithoutFailover(vm, fleet.nodeRow(node))
  const chooser = createChooser(fleet, vm.policy.weights)
  const onTarget = chooseWithinGuarantees(view, fleet, chooser, restrictedVm).choice

  // Then choose a failover node separately, among all the nodes that the VM's rules allow.
  const findBreaches = createBreachCheck(view, fleet, vm)
  if (onTarget) {
    const satisfiesGuarantees = (failoverNode: number) =>
      findBreaches({ ...onTarget, failoverNode }).length === 0

    const currentFailoverNode = current?.failoverNode ?? -1
    const failoverNode = chooseFailoverNode(
      fleet,
      vm,
      onTarget.node,
      currentFailoverNode,
      satisfiesGuarantees,
    )

    const isFailoverSatisfied = failoverNode !== undefined // Includes -1: none is needed.
    if (isFailoverSatisfied) {
      const choice = { ...onTarget, failoverNode }
      return decisionToPlacement({ view, fleet, vm, demand, choice, others: [] }, options)
    }
  }

  // On failure, report as for a VM that is pinned to this node.
  const pinnedDemand = { ...demand, rules: { ...demand.rules, nodes: [node] } }
  return rescheduleVm(state, subject, pinnedDemand, options)
}

/** Copies a compiled VM so that it may run only on `node`, and reserves no failover capacity. */
function restrictToNodeWithoutFailover(vm: CompiledVm, node: number): CompiledVm {
  const nodes = vm.mask.open.map((isAllowed, candidate) => (candidate === node ? isAllowed : 0))
  return { ...vm, request: { ...vm.request, nodes, failoverMode: 'None' } }
}

/**
 * A failover node for a VM on `node`: the current one if it qualifies, or else the one with the
 * most free memory. Returns -1 if none is needed, and undefined if none qualifies.
 */
function chooseFailoverNode(
  fleet: Fleet,
  { mask, request }: CompiledVm,
  node: number,
  currentFailoverNode: number,
  satisfiesGuarantees: (failoverNode: number) => boolean,
): number | undefined {
  const { amounts, attached: replicaNodesByVolume, failoverMode } = request
  if (failoverMode === 'None') return -1

  const vmDomain = fleet.lossDomains[node]!
  const { capacity, reserve, used } = fleet.columns[MEMORY]!
  const freeMemory = (candidate: number) =>
    capacity[candidate]! - used[candidate]! - (reserve?.byNode[candidate] ?? 0)

  let best: number | undefined
  for (let candidate = 0; candidate < fleet.nodeCount; candidate++) {
    const isRejectedByRules = mask.open[candidate] === 0
    const wouldFailWithVm = fleet.lossDomains[candidate] === vmDomain
    if (isRejectedByRules || wouldFailWithVm) continue

    const lacksRequiredReplica =
      failoverMode === 'Replica' &&
      !replicaNodesByVolume.every((replicaNodes) => replicaNodes.includes(candidate))
    if (lacksRequiredReplica) continue
    if (!canReserveFailover(fleet, amounts, candidate, vmDomain)) continue
    if (!satisfiesGuarantees(candidate)) continue

    if (candidate === currentFailoverNode) return candidate
    if (best === undefined || freeMemory(candidate) > freeMemory(best)) best = candidate
  }

  return best
}

/**
 * Validates a VM's rules against other resources, and its bandwidth against its current nodes.
 * Raises FAILED_PRECONDITION if other members of its groups have conflicting rules, and
 * RESOURCE_EXHAUSTED if a link has too little bandwidth left.
 */
export function checkRules(
  state: StateView,
  subject: PlacementSubject,
  demand: VirtualMachineDemand,
): void {
  const view = fleetView(state)
  vmRules(view, subject, demand) // Compiled only for the errors that this raises.
  checkBandwidthInPlace(view, subject.name, demand.networkReservations ?? [])
}

/** Rules that apply only to new placements on a node; they never evict a workload. */
const ADMISSION_ONLY_RULES: ReadonlySet<string> = new Set([
  'node-online',
  'node-schedulable',
  'agent-version',
  'taint',
  'hardware',
  'capacity-known',
  'hypervisor',
])

/** Describes the rules that a VM violates on its current node. */
export function brokenRules(state: StateView, vm: VirtualMachine): readonly string[] {
  const { meta, spec, status } = vm
  const view = fleetView(state)
  const node = view.fleet.nodeRow(status.node)
  if (node < 0) return []

  try {
    const demand = demandOfVm(vm)
    const { dynamicRules, staticRules } = vmRules(view, meta, demand)
    const rules = [...staticRules, ...dynamicRules].filter(
      ({ name }) => !ADMISSION_ONLY_RULES.has(name),
    )

    const broken = [
      ...rules.flatMap(({ check }) => check(node) ?? []),
      ...oversubscribedLinks(view, demand.networkReservations ?? [], node),
    ]

    return spec.volumeLocality === 'Required'
      ? [...broken, ...describeRemoteDisks(state, vm)]
      : broken
  } catch (error) {
    // Rules that no longer compile count as broken.
    if (error instanceof KeelsonError) return [error.message]
    throw error
  }
}

/** Describes each of a VM's volumes that has no working diskful replica on the VM's node. */
function describeRemoteDisks(state: StateView, { status }: VirtualMachine): string[] {
  return status.disks.flatMap(({ volume }) => {
    const replicas = state.volumes.get(volume)?.status.replicas ?? []
    const hasLocalReplica = replicas.some(
      ({ node, phase, role }) => node === status.node && role === 'Diskful' && phase !== 'Failed',
    )

    return hasLocalReplica ? [] : `volume "${volume}" has no data on ${status.node}`
  })
}
