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
import { demandOfVm, fleetView, withoutVm } from './view/index.ts'

/**
 * Places an existing VM, counting its own reservations, including failover, as free. Raises what
 * `compileVm` raises.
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
  withoutVm(fleet, subject.name)

  const found = chooseWithinGuarantees(view, fleet, createChooser(fleet, vm.policy.weights), vm)
  return decisionToPlacement({ view, fleet, vm, demand, ...found, others: [] }, options)
}

/**
 * Places the VM of a failed node. If no placement would also survive the next failure, the VM does
 * without a failover node, and may use the reserve that it shares with other failure domains.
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
  const own = view.fleet.vms.get(subject.name)
  const compiled = compileVm(view, subject, demand, [])
  if (!own || compiled.contradictions.length > 0 || compiled.request.failoverMode === 'None') {
    return guaranteed
  }

  const fleet = view.fleet.clone()
  const { lossDomains } = fleet
  const sharing = fleet.vms.byName(
    ({ node, failoverNode }) =>
      failoverNode >= 0 &&
      failoverNode === own.failoverNode &&
      lossDomains[node] !== lossDomains[own.node],
  )

  for (const other of sharing) fleet.putVm({ ...other, failoverNode: -1 })
  withoutVm(fleet, subject.name)

  const vm: CompiledVm = { ...compiled, request: { ...compiled.request, failoverMode: 'None' } }
  const choice = createChooser(fleet, vm.policy.weights).choose(vm.request)
  return decisionToPlacement({ view, fleet, vm, demand, choice, others: [] }, options)
}

/**
 * Places a VM that has a place already on one node, with its standby wherever its rules let it be:
 * where it is, if that is one of those. Raises what `compileVm` raises.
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
  const before = fleet.vms.get(subject.name)
  withoutVm(fleet, subject.name)

  const on = fleet.nodeRow(node)
  const nodes = vm.mask.open.map((open, row) => (row === on ? open : 0))
  const alone = { ...vm, request: { ...vm.request, nodes, failoverMode: 'None' as const } }
  const seat = chooseWithinGuarantees(
    view,
    fleet,
    createChooser(fleet, vm.policy.weights),
    alone,
  ).choice

  const breaches = createBreachCheck(view, fleet, vm)
  const keeps = (failoverNode: number) =>
    seat !== null && breaches({ ...seat, failoverNode }).length === 0

  const failoverNode = seat
    ? standbyFor(fleet, vm, seat.node, before?.failoverNode ?? -1, keeps)
    : undefined
  if (seat && failoverNode !== undefined) {
    const choice = { ...seat, failoverNode }
    return decisionToPlacement({ view, fleet, vm, demand, choice, others: [] }, options)
  }

  // On failure, report as for a VM that is pinned to this node.
  const bound = { ...demand, rules: { ...demand.rules, nodes: [node] } }
  return rescheduleVm(state, subject, bound, options)
}

/** A failover node for a VM on `host`; -1 if none is needed, undefined if none qualifies. */
function standbyFor(
  fleet: Fleet,
  { mask, request }: CompiledVm,
  node: number,
  before: number,
  keeps: (failoverNode: number) => boolean,
): number | undefined {
  const { amounts, attached, failoverMode } = request
  if (failoverMode === 'None') return -1

  const domain = fleet.lossDomains[node]!
  const { capacity, reserve, used } = fleet.columns[MEMORY]!
  const free = (row: number) => capacity[row]! - used[row]! - (reserve?.byNode[row] ?? 0)
  let best: number | undefined
  for (let row = 0; row < fleet.nodeCount; row++) {
    if (mask.open[row] === 0 || fleet.lossDomains[row] === domain) continue
    if (failoverMode === 'Replica' && !attached.every((rows) => rows.includes(row))) continue
    if (!canReserveFailover(fleet, amounts, row, domain) || !keeps(row)) continue
    if (row === before) return row
    if (best === undefined || free(row) > free(best)) best = row
  }

  return best
}

/**
 * Checks what the rules of a VM say of other things, wherever it goes, and what it asks of the
 * links where it is. Raises FAILED_PRECONDITION if others of its groups state differing rules,
 * RESOURCE_EXHAUSTED if a link has less left.
 */
export function checkRules(
  state: StateView,
  subject: PlacementSubject,
  demand: VirtualMachineDemand,
): void {
  const view = fleetView(state)
  vmRules(view, subject, demand)
  checkBandwidthInPlace(view, subject.name, demand.networkReservations ?? [])
}

/** Rules that apply only to new placements on a node; they never evict a workload. */
const ABOUT_NEWCOMERS: ReadonlySet<string> = new Set([
  'node-online',
  'node-schedulable',
  'taint',
  'hardware',
  'capacity-known',
  'hypervisor',
])

/** Which of its rules a VM breaks where it is, in words; empty if it keeps all. */
export function brokenRules(state: StateView, vm: VirtualMachine): readonly string[] {
  const { meta, spec, status } = vm
  const view = fleetView(state)
  const node = view.fleet.nodeRow(status.node)
  if (node < 0) return []

  try {
    const demand = demandOfVm(vm)
    const { moving, standing } = vmRules(view, meta, demand)
    const rules = [...standing, ...moving].filter(({ name }) => !ABOUT_NEWCOMERS.has(name))
    const broken = [
      ...rules.flatMap(({ check }) => check(node) ?? []),
      ...oversubscribedLinks(view, demand.networkReservations ?? [], node),
    ]

    return spec.volumeLocality === 'Required' ? [...broken, ...remoteDisks(state, vm)] : broken
  } catch (error) {
    if (error instanceof KeelsonError) return [error.message]
    throw error
  }
}

function remoteDisks(state: StateView, { status }: VirtualMachine): string[] {
  return status.disks.flatMap(({ volume }) => {
    const replicas = state.volumes.get(volume)?.status.replicas ?? []
    const here = replicas.some(
      ({ node, phase, role }) => node === status.node && role === 'Diskful' && phase !== 'Failed',
    )

    return here ? [] : `volume "${volume}" has no data on ${status.node}`
  })
}
