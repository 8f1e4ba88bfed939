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
  const guaranteed = rescheduleVm(state, subject, demand, options)
  if (guaranteed.node !== '') return guaranteed

  const view = fleetView(state)
  const current = view.fleet.vms.get(subject.name)
  const compiled = compileVm(view, subject, demand, [])
  if (!current || compiled.contradictions.length > 0 || compiled.request.failoverMode === 'None') {
    return guaranteed
  }

  // The VM's failover node keeps one reserve for all failure domains. VMs of other domains would
  // keep that capacity blocked, although it is meant for this failure too. Release their
  // reservations in a scratch copy of the fleet.
  const fleet = view.fleet.clone()
  const { lossDomains } = fleet
  const vmsSharingReserve = fleet.vms.byName(
    ({ node, failoverNode }) =>
      failoverNode >= 0 &&
      failoverNode === current.failoverNode &&
      lossDomains[node] !== lossDomains[current.node],
  )

  for (const other of vmsSharingReserve) fleet.putVm({ ...other, failoverNode: -1 })
  removeVmFromFleet(fleet, subject.name)

  const vm: CompiledVm = { ...compiled, request: { ...compiled.request, failoverMode: 'None' } }
  const choice = createChooser(fleet, vm.policy.weights).choose(vm.request)
  return decisionToPlacement({ view, fleet, vm, demand, choice, others: [] }, options)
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
  const targetRow = fleet.nodeRow(node)
  const nodes = vm.mask.open.map((open, row) => (row === targetRow ? open : 0))
  const withoutFailover = {
    ...vm,
    request: { ...vm.request, nodes, failoverMode: 'None' as const },
  }

  const chooser = createChooser(fleet, vm.policy.weights)
  const onTarget = chooseWithinGuarantees(view, fleet, chooser, withoutFailover).choice

  // Then choose a failover node separately, among all the nodes that the VM's rules allow.
  const findBreaches = createBreachCheck(view, fleet, vm)
  const satisfiesGuarantees = (failoverNode: number) =>
    onTarget !== null && findBreaches({ ...onTarget, failoverNode }).length === 0

  const failoverNode = onTarget
    ? chooseFailoverNode(fleet, vm, onTarget.node, current?.failoverNode ?? -1, satisfiesGuarantees)
    : undefined
  if (onTarget && failoverNode !== undefined) {
    const choice = { ...onTarget, failoverNode }
    return decisionToPlacement({ view, fleet, vm, demand, choice, others: [] }, options)
  }

  // On failure, report as for a VM that is pinned to this node.
  const pinnedDemand = { ...demand, rules: { ...demand.rules, nodes: [node] } }
  return rescheduleVm(state, subject, pinnedDemand, options)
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
  const { amounts, attached, failoverMode } = request
  if (failoverMode === 'None') return -1

  const domain = fleet.lossDomains[node]!
  const { capacity, reserve, used } = fleet.columns[MEMORY]!
  const freeMemory = (candidate: number) =>
    capacity[candidate]! - used[candidate]! - (reserve?.byNode[candidate] ?? 0)

  let best: number | undefined
  for (let candidate = 0; candidate < fleet.nodeCount; candidate++) {
    if (mask.open[candidate] === 0 || fleet.lossDomains[candidate] === domain) continue

    if (
      failoverMode === 'Replica' &&
      !attached.every((replicaNodes) => replicaNodes.includes(candidate))
    ) {
      continue
    }

    if (!canReserveFailover(fleet, amounts, candidate, domain) || !satisfiesGuarantees(candidate)) {
      continue
    }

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
