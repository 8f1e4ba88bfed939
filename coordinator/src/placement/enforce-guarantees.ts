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
 * Chooses the best placement for a VM that violates no enforced N+1 guarantee. If there is none,
 * `choice` is null, and `refusal` describes the first violation that was found, if any.
 */
export function chooseWithinGuarantees(
  view: FleetView,
  fleet: Fleet,
  chooser: Chooser,
  vm: CompiledVm,
): GuaranteedChoice {
  const hasContradictoryRules = vm.contradictions.length > 0
  if (hasContradictoryRules) return { choice: null }

  const reservesFailover = fleet.columns.some(({ reserve }) => reserve)
  if (!reservesFailover) return { choice: chooser.choose(vm.request) }

  const findBreaches = createBreachCheck(view, fleet, vm)
  let { request } = vm
  let refusal: string | undefined
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const choice = chooser.choose(request)
    if (!choice) break

    const breaches = findBreaches(choice)
    if (breaches.length === 0) return { choice }

    // The placement violates a guarantee. A different failover node may fix that.
    const alternative = withOtherFailoverNode(fleet, vm, choice, findBreaches)
    if (alternative) return { choice: alternative }

    refusal ??= `a guarantee forbids ${fleet.nodes[choice.node]!.name}: ${breaches[0]}`

    // Exclude this node from the allowed nodes (all, by default), and search again.
    const nodes = request.nodes?.slice() ?? new Uint8Array(fleet.nodeCount).fill(1)
    nodes[choice.node] = 0
    request = { ...request, nodes }
  }

  return { choice: null, ...(refusal !== undefined && { refusal }) }
}

/** Describes a choice's violations of the guarantees that the chooser itself does not check. */
export type BreachCheck = (choice: PlacementChoice) => readonly string[]

/**
 * Creates a function that lists the N+1 guarantees that a placement of this VM would violate. The
 * scheduler itself reserves capacity for one kind of failure domain, say racks. So only guarantees
 * for domains that span several of those, say power feeds, are checked here.
 */
export function createBreachCheck(
  view: FleetView,
  fleet: Fleet,
  { policy, request }: CompiledVm,
): BreachCheck {
  const labelsToCheck = crossingLabels(view, fleet)
  const canFailOver = request.failoverMode !== 'None'
  const labelsCoveringVm = canFailOver ? guaranteedLabels(policy, 'Enforce') : []

  // Guarantees that cover this VM are checked in full. For those that cover only other VMs, it is
  // enough that this VM takes none of their failover capacity.
  const ownLabels = labelsToCheck.filter((label) => labelsCoveringVm.includes(label))
  const otherLabels = labelsToCheck.filter((label) => !ownLabels.includes(label))

  return (choice) => [
    ...breachesOfChoice(fleet, request, choice, ownLabels).map(({ reason }) => reason),
    ...otherLabels.flatMap((label) => failoverReserveBreach(fleet, request, choice, label) ?? []),
  ]
}

/**
 * The node labels of enforced guarantees that need a separate check, because their failure domains
 * cut across those that the scheduler reserves capacity for. An example is a power feed that
 * supplies parts of several racks.
 */
export function crossingLabels({ state }: FleetView, fleet: Fleet): string[] {
  const enforcedLabels = [...vmGuarantees(state).values()].flatMap((guarantees) =>
    guaranteedLabels({ guarantees }, 'Enforce'),
  )

  return [...new Set(enforcedLabels)].filter((label) => cutsAcross(fleet, label))
}

/**
 * Whether some failure domain of `label` spans several of the domains that failover capacity is
 * reserved for (`lossDomains`). For example, capacity is reserved per rack, but one power feed
 * supplies nodes in two racks. The empty label stands for single nodes.
 */
function cutsAcross(fleet: Fleet, label: string): boolean {
  const { lossDomains, lossLabel } = fleet
  if (label === '' || label === lossLabel) return false

  // Compare each node's loss domain with that of the first node in the same domain of `label`.
  const firstLossDomainIn = new Map<number, number>()
  return fleet.domainsOf(label).some((labelDomain, node) => {
    const lossDomain = lossDomains[node]!
    const firstLossDomain = firstLossDomainIn.get(labelDomain)
    if (firstLossDomain !== undefined) return lossDomain !== firstLossDomain

    firstLossDomainIn.set(labelDomain, lossDomain)
    return false
  })
}

/**
 * Returns the placement with its failover node replaced by the first node that is allowed, has the
 * capacity and any required replicas, and violates no guarantee. Undefined if there is none.
 */
function withOtherFailoverNode(
  fleet: Fleet,
  { mask, request }: CompiledVm,
  choice: PlacementChoice,
  findBreaches: BreachCheck,
): PlacementChoice | undefined {
  const { amounts, attached: existingVolumeNodes, failoverMode } = request
  if (failoverMode === 'None') return undefined

  const vmDomain = fleet.lossDomains[choice.node]!
  const newVolumeNodes = choice.pools.map((pools) => pools.map((pool) => fleet.poolNode[pool]!))
  const replicaNodesByVolume = [...existingVolumeNodes, ...newVolumeNodes]

  for (let candidate = 0; candidate < fleet.nodeCount; candidate++) {
    const isAllowed = mask.open[candidate] !== 0
    if (!isAllowed || !canReserveFailover(fleet, amounts, candidate, vmDomain)) continue

    const lacksRequiredReplica =
      failoverMode === 'Replica' &&
      !replicaNodesByVolume.every((replicaNodes) => replicaNodes.includes(candidate))
    if (lacksRequiredReplica) continue

    const alternative = { ...choice, failoverNode: candidate }
    if (findBreaches(alternative).length === 0) return alternative
  }

  return undefined
}
