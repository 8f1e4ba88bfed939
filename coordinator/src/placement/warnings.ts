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
import { type FleetView, fleetView, withoutVm } from './view/index.ts'
import { placedRules } from './whatif/index.ts'

/** Guarantees that only warn and that a volume with replicas on these nodes breaks, in words. */
export function volumeWarnings(
  state: StateView,
  name: string,
  demand: Pick<VolumeDemand, 'storageClass' | 'tenant'>,
  nodes: readonly string[],
): readonly string[] {
  const view = fleetView(state)
  const hosts = nodes.map((node) => view.fleet.nodeRow(node))
  return guaranteedLabels(view.policy(demand), 'Warn').flatMap(
    (label) => volumeBreach(view.fleet, name, hosts, label) ?? [],
  )
}

/** The same for a VM in its new place, which is not in the state yet, and its new volumes. */
export function vmWarnings(
  state: StateView,
  subject: PlacementSubject,
  demand: VirtualMachineDemand,
  newVolumes: readonly string[],
  placement: Pick<VmPlacement, 'node' | 'standbyNode' | 'volumes'>,
): readonly string[] {
  const view = fleetView(state)
  const labels = guaranteedLabels(view.policy(demand), 'Warn')
  const volumes = demand.newVolumes.flatMap((volume, index) => {
    const nodes = placement.volumes[index]?.map(({ node }) => node) ?? []
    return volumeWarnings(state, newVolumes[index]!, volume, nodes)
  })
  if (labels.length === 0 || placement.node === '') return volumes

  const after = withVm(view, subject, demand, newVolumes, placement)
  return [...volumes, ...labels.flatMap((label) => newlyBroken(view, after, label))]
}

interface World {
  readonly fleet: Fleet
  readonly rules: PlacedRules
  /** Row of the VM's node. */
  readonly node: number
}

function withVm(
  view: FleetView,
  subject: PlacementSubject,
  demand: VirtualMachineDemand,
  newVolumes: readonly string[],
  { node, standbyNode, volumes }: Pick<VmPlacement, 'node' | 'standbyNode' | 'volumes'>,
): World {
  const { name } = subject
  const vm = compileVm(view, subject, demand, newVolumes)
  const fleet = view.fleet.clone()
  withoutVm(fleet, name)

  const choice: PlacementChoice = {
    node: fleet.nodeRow(node),
    failoverNode: fleet.nodeRow(standbyNode),
    pools: volumes.map((places) =>
      places.map((place) => view.poolRow(poolId(place.node, place.pool))),
    ),
    cost: 0,
  }

  applyChoice(fleet, vm.request, choice)

  const placed = fleet.vms.get(name)!
  fleet.putVm({ ...placed, volumes: [...demand.volumes, ...newVolumes] })

  const rules = placedRules(view)
  const own: VmRules = {
    nodes: vm.request.nodes,
    locality: demand.volumeLocality,
    failoverMode: failoverModeOf(view, demand, vm.volumes, 'Warn'),
    priority: 0,
  }

  return {
    fleet,
    rules: { ...rules, vm: (other) => (other === name ? own : rules.vm(other)) },
    node: choice.node,
  }
}

/** Domains whose loss is judged for one warning, at most: each takes a search. */
const MOST_JUDGED = 16

/** Checks losses that were survivable before: of the VM's own domain and of the fullest others. */
function newlyBroken(view: FleetView, { fleet, node, rules }: World, label: string): string[] {
  const after = createDomains(fleet, rules, label)
  const before = createDomains(view.fleet, rules, label)
  const own = after.of[node]!
  const load = (index: number) => (index === own ? Infinity : after.list[index]!.vms.length)
  const judged = [...after.list.keys()].sort((a, b) => load(b) - load(a)).slice(0, MOST_JUDGED)
  return judged.flatMap((index) => {
    const verdict = evaluateLoss(fleet, rules, combinedDomainLoss(after, [after.list[index]!]))
    if (verdict.holds) return []

    const held = evaluateLoss(
      view.fleet,
      rules,
      combinedDomainLoss(before, [before.list[index]!]),
    ).holds

    return held ? [verdict.summary] : []
  })
}
