/**
 * Enforces affinity and anti-affinity between a VM and its new volumes. They are placed together,
 * so nodes cannot be filtered in advance, and each candidate placement is checked instead.
 */
import type { Chooser } from './choose/index.ts'
import { chooseWithinGuarantees, type GuaranteedChoice } from './enforce-guarantees.ts'
import type { Fleet, PlacementChoice } from './fleet/index.ts'
import {
  affinitySubjectId,
  type CompiledVm,
  compileAffinityRules,
  type PlacedAffinitySubject,
} from './rules/index.ts'
import type { FleetView } from './view/index.ts'

/** Maximum nodes tried for one VM. */
const MOST_TRIES = 8

/**
 * The best placement that satisfies the rules between the VM and its volumes; see
 * `chooseWithinGuarantees`.
 */
export function chooseWithMutualAffinity(
  view: FleetView,
  fleet: Fleet,
  chooser: Chooser,
  vm: CompiledVm,
  partsOf: (choice: PlacementChoice) => readonly PlacedAffinitySubject[],
): GuaranteedChoice {
  let { request } = vm
  let refusal: string | undefined
  for (let turn = 0; turn < MOST_TRIES; turn++) {
    const kept = chooseWithinGuarantees(view, fleet, chooser, { ...vm, request })
    const broken = kept.choice && brokenBetween(view, vm, partsOf(kept.choice))
    if (!kept.choice || !broken) return refusal === undefined ? kept : { choice: null, refusal }

    refusal ??= broken

    const nodes = request.nodes?.slice() ?? new Uint8Array(fleet.nodeCount).fill(1)
    nodes[kept.choice.node] = 0
    request = { ...request, nodes }
  }

  return { choice: null, refusal: refusal! }
}

/** The first rule between parts that a choice breaks, in a sentence. */
function brokenBetween(
  view: FleetView,
  { policy }: CompiledVm,
  parts: readonly PlacedAffinitySubject[],
): string | undefined {
  const bound = parts.some(({ rules }) => rules.affinities.length + rules.groups.length > 0)
  if (parts.length < 2 || !bound) return undefined

  const shared = policy.missingLabelAction === 'Warn'
  for (const part of parts) {
    const others = parts.filter((other) => other !== part)
    for (const { check } of compileAffinityRules(view, part, shared, others).rules) {
      for (const node of part.nodes) {
        const reason = check(node)
        if (reason !== null) {
          return `${affinitySubjectId(part)} would be on ${view.fleet.nodes[node]!.name}: ${reason}`
        }
      }
    }
  }

  return undefined
}
