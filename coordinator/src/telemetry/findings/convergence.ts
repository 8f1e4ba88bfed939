/** Reports the resources of every kind that have not been as requested for too long. */
import { type DivergenceTimes, divergedResources, overdueDivergence } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import type { FindingCase } from './cases.ts'
import type { FindingGroup } from './finding-group.ts'
import { effectOfOffline } from './nodes.ts'

/** One group for each reason. A resource is in at most one of them. */
export function convergenceFindings(
  state: StateView,
  times: DivergenceTimes | undefined,
  now: number,
): readonly FindingGroup[] {
  const groups = new Map<string, FindingGroup & { readonly cases: FindingCase[] }>()

  for (const resource of divergedResources(state)) {
    const divergence = overdueDivergence(resource, times, now)
    if (!divergence) continue

    const { subject } = resource
    const { causes, message, problem, since } = divergence
    if (!groups.has(problem.reason)) {
      const [noun] = subject.split('/')
      groups.set(problem.reason, {
        command: `keelson ${noun} show {}`,
        commandOfMany: `keelson ${noun} list`,
        ...problem,
        cases: [],
      })
    }

    groups.get(problem.reason)!.cases.push({ subject, message, since, causes })
  }

  return [...groups.values()].map((group) => ({ ...group, effect: () => effectOf(state, group) }))
}

function effectOf(state: StateView, { cases, reason }: FindingGroup): string {
  if (reason === 'HostOffline') return effectOfOffline(state, cases)

  const { message = '', subject } = cases[0]!
  return cases.length > 1 && message !== '' ? `${subject}: ${message}` : message
}
