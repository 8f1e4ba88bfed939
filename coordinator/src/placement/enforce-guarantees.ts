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
  /** Why guarantees refuse it, with numbers; absent if they do not. */
  readonly refusal?: string
}

/** Maximum nodes tried for one VM. */
const MOST_TRIES = 8

/** The best place that breaks no enforced guarantee. */
export function chooseWithinGuarantees(
  view: FleetView,
  fleet: Fleet,
  chooser: Chooser,
  vm: CompiledVm,
): GuaranteedChoice {
  if (vm.contradictions.length > 0) return { choice: null }

  const kept = fleet.columns.some(({ reserve }) => reserve)
  if (!kept) return { choice: chooser.choose(vm.request) }

  const breaches = createBreachCheck(view, fleet, vm)
  let { request } = vm
  let refusal: string | undefined
  for (let turn = 0; turn < MOST_TRIES; turn++) {
    const choice = chooser.choose(request)
    const found = choice && breaches(choice)
    if (!choice || !found) return { choice: null, ...(refusal !== undefined && { refusal }) }
    if (found.length === 0) return { choice }

    const other = otherStandby(fleet, vm, choice, breaches)
    if (other) return { choice: other }

    refusal ??= `a guarantee forbids ${fleet.nodes[choice.node]!.name}: ${found[0]}`

    const nodes = request.nodes?.slice() ?? new Uint8Array(fleet.nodeCount).fill(1)
    nodes[choice.node] = 0
    request = { ...request, nodes }
  }

  return { choice: null, ...(refusal !== undefined && { refusal }) }
}

/** What a choice would break that the chooser does not look at, in sentences. */
export type BreachCheck = (choice: PlacementChoice) => readonly string[]

/** Looks at choices for a VM. */
export function createBreachCheck(
  view: FleetView,
  fleet: Fleet,
  { policy, request }: CompiledVm,
): BreachCheck {
  const crossing = crossingLabels(view, fleet)
  const asked = request.failoverMode === 'None' ? [] : guaranteedLabels(policy, 'Enforce')
  const own = crossing.filter((label) => asked.includes(label))
  const others = crossing.filter((label) => !own.includes(label))
  return (choice) => [
    ...breachesOfChoice(fleet, request, choice, own).map(({ reason }) => reason),
    ...others.flatMap((label) => failoverReserveBreach(fleet, request, choice, label) ?? []),
  ]
}

/** Labels of enforced guarantees that cut across the loss domains. */
export function crossingLabels({ state }: FleetView, fleet: Fleet): string[] {
  const all = [...vmGuarantees(state).values()].flatMap((guarantees) =>
    guaranteedLabels({ guarantees }, 'Enforce'),
  )

  return [...new Set(all)].filter((label) => cutsAcross(fleet, label))
}

/** Whether the nodes of one domain of a label span several loss domains. */
function cutsAcross(fleet: Fleet, label: string): boolean {
  const { lossDomains, lossLabel } = fleet
  if (label === '' || label === lossLabel) return false

  const seen = new Map<number, number>()
  return fleet.domainsOf(label).some((domain, node) => {
    const known = seen.get(domain) ?? lossDomains[node]!
    seen.set(domain, known)
    return known !== lossDomains[node]
  })
}

/** The same place with the first standby that breaks nothing. */
function otherStandby(
  fleet: Fleet,
  { mask, request }: CompiledVm,
  choice: PlacementChoice,
  breaches: BreachCheck,
): PlacementChoice | undefined {
  const { amounts, attached, failoverMode: mode } = request
  if (mode === 'None') return undefined

  const domain = fleet.lossDomains[choice.node]!
  const beside = [
    ...attached,
    ...choice.pools.map((rows) => rows.map((row) => fleet.poolNode[row]!)),
  ]

  for (let row = 0; row < fleet.nodeCount; row++) {
    if (mask.open[row] === 0 || !canReserveFailover(fleet, amounts, row, domain)) continue
    if (mode === 'Replica' && !beside.every((rows) => rows.includes(row))) continue

    const other = { ...choice, failoverNode: row }
    if (breaches(other).length === 0) return other
  }

  return undefined
}
