/**
 * Chooses a VM placement that breaks no enforced N+1 guarantee. The basic search covers only the
 * failure domains for which failover capacity is counted, and those nested in them; domains that
 * cut across those are checked here.
 */
import { type Chooser, canReserveFailover } from './choose/index.ts'
import type { Fleet, PlacementChoice } from './fleet/index.ts'
import { breachesOfChoice, failoverReserveBreach } from './guarantee/index.ts'
import { guaranteedLabels, vmGuarantees } from './policy/index.ts'
import type { CompiledVm } from './rules/index.ts'
import type { FleetView } from './view/index.ts'

/** A placement, or the violations that prevented one. */
export interface GuaranteedChoice {
  readonly choice: PlacementChoice | null
  /** The guarantee violation that prevented the placement, with numbers; absent if none did. */
  readonly refusal?: string
}

/** Maximum nodes tried for one VM. */
const MAX_ATTEMPTS = 8

/**
 * Chooses the best placement that violates no enforced guarantee. After a violation, tries other
 * failover nodes first, and then excludes the node and searches again.
 */
export function chooseWithinGuarantees(
  view: FleetView,
  fleet: Fleet,
  chooser: Chooser,
  vm: CompiledVm,
): GuaranteedChoice {
  if (vm.contradictions.length > 0) return { choice: null }

  const reservesFailover = fleet.columns.some(({ reserve }) => reserve)
  if (!reservesFailover) return { choice: chooser.choose(vm.request) }

  const findBreaches = createBreachCheck(view, fleet, vm)
  let { request } = vm
  let refusal: string | undefined
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const choice = chooser.choose(request)
    const breaches = choice && findBreaches(choice)
    if (!choice || !breaches) return { choice: null, ...(refusal !== undefined && { refusal }) }
    if (breaches.length === 0) return { choice }

    const alternative = withOtherFailoverNode(fleet, vm, choice, findBreaches)
    if (alternative) return { choice: alternative }

    refusal ??= `a guarantee forbids ${fleet.nodes[choice.node]!.name}: ${breaches[0]}`

    const nodes = request.nodes?.slice() ?? new Uint8Array(fleet.nodeCount).fill(1)
    nodes[choice.node] = 0
    request = { ...request, nodes }
  }

  return { choice: null, ...(refusal !== undefined && { refusal }) }
}

/** Describes a choice's violations of the guarantees that the chooser itself does not check. */
export type BreachCheck = (choice: PlacementChoice) => readonly string[]

/**
 * Checks the guarantees that cover the VM in full. For other guarantees, checks only that the VM
 * takes none of their failover capacity.
 */
export function createBreachCheck(
  view: FleetView,
  fleet: Fleet,
  { policy, request }: CompiledVm,
): BreachCheck {
  const crossing = crossingLabels(view, fleet)
  const enforcedLabels = request.failoverMode === 'None' ? [] : guaranteedLabels(policy, 'Enforce')
  const ownLabels = crossing.filter((label) => enforcedLabels.includes(label))
  const otherLabels = crossing.filter((label) => !ownLabels.includes(label))

  return (choice) => [
    ...breachesOfChoice(fleet, request, choice, ownLabels).map(({ reason }) => reason),
    ...otherLabels.flatMap((label) => failoverReserveBreach(fleet, request, choice, label) ?? []),
  ]
}

/** Labels of enforced guarantees that cut across the loss domains. */
export function crossingLabels({ state }: FleetView, fleet: Fleet): string[] {
  const enforcedLabels = [...vmGuarantees(state).values()].flatMap((guarantees) =>
    guaranteedLabels({ guarantees }, 'Enforce'),
  )

  return [...new Set(enforcedLabels)].filter((label) => cutsAcross(fleet, label))
}

/** Whether the nodes of one domain of a label span several loss domains. */
function cutsAcross(fleet: Fleet, label: string): boolean {
  const { lossDomains, lossLabel } = fleet
  if (label === '' || label === lossLabel) return false

  const lossDomainByDomain = new Map<number, number>()
  return fleet.domainsOf(label).some((domain, node) => {
    const firstLossDomain = lossDomainByDomain.get(domain) ?? lossDomains[node]!
    lossDomainByDomain.set(domain, firstLossDomain)
    return firstLossDomain !== lossDomains[node]
  })
}

/** The same placement with the first failover node that violates no guarantee. */
function withOtherFailoverNode(
  fleet: Fleet,
  { mask, request }: CompiledVm,
  choice: PlacementChoice,
  findBreaches: BreachCheck,
): PlacementChoice | undefined {
  const { amounts, attached, failoverMode: mode } = request
  if (mode === 'None') return undefined

  const domain = fleet.lossDomains[choice.node]!
  const replicaNodesByVolume = [
    ...attached,
    ...choice.pools.map((rows) => rows.map((row) => fleet.poolNode[row]!)),
  ]

  for (let row = 0; row < fleet.nodeCount; row++) {
    if (mask.open[row] === 0 || !canReserveFailover(fleet, amounts, row, domain)) continue
    if (mode === 'Replica' && !replicaNodesByVolume.every((rows) => rows.includes(row))) continue

    const alternative = { ...choice, failoverNode: row }
    if (findBreaches(alternative).length === 0) return alternative
  }

  return undefined
}
