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
const MAX_ATTEMPTS = 8

/**
 * Chooses the best placement that satisfies both the enforced guarantees and the affinity rules
 * between a VM and its own new volumes. `subjectsOf` tells where a placement would put the VM and
 * each volume. If every attempt violates an affinity rule, `refusal` describes the first violation.
 */
export function chooseWithMutualAffinity(
  view: FleetView,
  fleet: Fleet,
  chooser: Chooser,
  vm: CompiledVm,
  subjectsOf: (choice: PlacementChoice) => readonly PlacedAffinitySubject[],
): GuaranteedChoice {
  let { request } = vm
  let refusal: string | undefined
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const result = chooseWithinGuarantees(view, fleet, chooser, { ...vm, request })

    // If no node is left, an earlier affinity violation takes precedence as the reason.
    if (!result.choice) return refusal === undefined ? result : { choice: null, refusal }

    const violation = firstViolation(view, vm, subjectsOf(result.choice))
    if (!violation) return result

    refusal ??= violation

    // Exclude this node from the allowed nodes (all, by default), and search again.
    const nodes = request.nodes?.slice() ?? new Uint8Array(fleet.nodeCount).fill(1)
    nodes[result.choice.node] = 0
    request = { ...request, nodes }
  }

  return { choice: null, refusal: refusal! }
}

/** Describes the first violated affinity rule among `subjects`: the VM and its new volumes. */
function firstViolation(
  view: FleetView,
  { policy }: CompiledVm,
  subjects: readonly PlacedAffinitySubject[],
): string | undefined {
  const hasAffinityRules = subjects.some(
    ({ rules }) => rules.affinities.length + rules.groups.length > 0,
  )

  const hasNewVolumes = subjects.length > 1
  if (!hasNewVolumes || !hasAffinityRules) return undefined

  const allowsMissingLabels = policy.missingLabelAction === 'Warn'
  for (const subject of subjects) {
    const others = subjects.filter((other) => other !== subject)
    const affinity = compileAffinityRules(view, subject, allowsMissingLabels, others)
    for (const { check } of affinity.rules) {
      for (const node of subject.nodes) {
        const reason = check(node)
        if (reason !== null) {
          const nodeName = view.fleet.nodes[node]!.name
          return `${affinitySubjectId(subject)} would be on ${nodeName}: ${reason}`
        }
      }
    }
  }

  return undefined
}
