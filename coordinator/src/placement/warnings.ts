/** Builds warnings for the warn-only N+1 guarantees that a placement violates. */
import type { VirtualMachineDemand, VolumeDemand } from '@keelson/shared/model'
import { poolId, type StateView } from '../state/index.ts'
import { applyChoice } from './choose/index.ts'
import type { Fleet, PlacementChoice } from './fleet/index.ts'
import {
  combinedDomainLoss,
  createDomains,
  evaluateLoss,
  type PlacedRules,
  type VmRules,
  volumeBreach,
} from './guarantee/index.ts'
import { guaranteedLabels } from './policy/index.ts'
import { compileVm, failoverModeOf } from './rules/index.ts'
import type { PlacementSubject, VmPlacement } from './types.ts'
import { type FleetView, fleetView, removeVmFromFleet } from './view/index.ts'
import { placedRules } from './whatif/index.ts'

/** Describes the warn-only guarantees that a volume with replicas on these nodes violates. */
export function volumeWarnings(
  state: StateView,
  name: string,
  demand: Pick<VolumeDemand, 'storageClass' | 'tenant'>,
  nodes: readonly string[],
): readonly string[] {
  const view = fleetView(state)
  const nodeRows = nodes.map((node) => view.fleet.nodeRow(node))
  return guaranteedLabels(view.policy(demand), 'Warn').flatMap(
    (label) => volumeBreach(view.fleet, name, nodeRows, label) ?? [],
  )
}

/**
 * Describes the warn-only N+1 guarantees that the placement of a VM and its new volumes would
 * violate. Call this before the placement is stored.
 */
export function vmWarnings(
  state: StateView,
  subject: PlacementSubject,
  demand: VirtualMachineDemand,
  newVolumeNames: readonly string[],
  placement: Pick<VmPlacement, 'node' | 'standbyNode' | 'volumes'>,
): readonly string[] {
  const view = fleetView(state)
  const labels = guaranteedLabels(view.policy(demand), 'Warn')
  const newVolumeWarnings = demand.newVolumes.flatMap((volumeDemand, index) => {
    const nodes = placement.volumes[index]?.map(({ node }) => node) ?? []
    return volumeWarnings(state, newVolumeNames[index]!, volumeDemand, nodes)
  })

  const isPlaced = placement.node !== ''
  if (labels.length === 0 || !isPlaced) return newVolumeWarnings

  const after = simulatePlacement(view, subject, demand, newVolumeNames, placement)
  return [...newVolumeWarnings, ...labels.flatMap((label) => newlyBroken(view, after, label))]
}

interface SimulatedPlacement {
  readonly fleet: Fleet
  readonly rules: PlacedRules
  /** Row of the VM's node. */
  readonly node: number
}

/**
 * Applies a VM's placement to a clone of the fleet. Returns the clone, with rules that also cover
 * this VM, so that the loss of failure domains can be simulated.
 */
function simulatePlacement(
  view: FleetView,
  subject: PlacementSubject,
  demand: VirtualMachineDemand,
  newVolumeNames: readonly string[],
  { node, standbyNode, volumes }: Pick<VmPlacement, 'node' | 'standbyNode' | 'volumes'>,
): SimulatedPlacement {
  const { name } = subject
  const vm = compileVm(view, subject, demand, newVolumeNames)
  const fleet = view.fleet.clone()
  removeVmFromFleet(fleet, name) // An existing VM gives up its current placement.

  const choice: PlacementChoice = {
    node: fleet.nodeRow(node),
    failoverNode: fleet.nodeRow(standbyNode),
    pools: volumes.map((places) =>
      places.map((place) => view.poolRow(poolId(place.node, place.pool))),
    ),
    cost: 0,
  }

  applyChoice(fleet, vm.request, choice)

  // `applyChoice` lists only the VM's new volumes, so add the existing ones.
  const placed = fleet.vms.get(name)!
  fleet.putVm({ ...placed, volumes: [...demand.volumes, ...newVolumeNames] })

  const rules = placedRules(view)
  const vmRules: VmRules = {
    nodes: vm.request.nodes,
    locality: vm.request.locality,
    failoverMode: failoverModeOf(view, demand, vm.volumes, 'Warn'),
    priority: 0,
  }

  return {
    fleet,
    rules: { ...rules, vm: (other) => (other === name ? vmRules : rules.vm(other)) },
    node: choice.node,
  }
}

/** Maximum domains evaluated per guarantee: each needs a search. */
const MAX_EVALUATED_DOMAINS = 16

/**
 * Returns a warning for each failure domain (such as a rack) whose loss the cluster survives now
 * (`view.fleet`), but would not survive once the new VM is placed (`fleet`). To limit the work,
 * checks only the VM's own domain and the domains with the most VMs.
 */
function newlyBroken(
  view: FleetView,
  { fleet, node, rules }: SimulatedPlacement,
  label: string,
): string[] {
  // `list` has the domains with their VMs, and `of` maps a node to its index in `list`. Both fleets
  // have the same nodes, so an index means the same domain before and after.
  const after = createDomains(fleet, label)
  const before = createDomains(view.fleet, label)
  const vmDomain = after.of[node]!
  const checkPriority = (index: number) =>
    index === vmDomain ? Infinity : after.list[index]!.vms.length

  const domainsToCheck = [...after.list.keys()]
    .sort((a, b) => checkPriority(b) - checkPriority(a))
    .slice(0, MAX_EVALUATED_DOMAINS)

  return domainsToCheck.flatMap((index) => {
    const lossAfter = combinedDomainLoss(after, [after.list[index]!])
    const { holds: survivesWithVm, summary } = evaluateLoss(fleet, rules, lossAfter)
    if (survivesWithVm) return []

    const lossBefore = combinedDomainLoss(before, [before.list[index]!])
    const { holds: survivesWithoutVm } = evaluateLoss(view.fleet, rules, lossBefore)
    return survivesWithoutVm ? [summary] : []
  })
}
