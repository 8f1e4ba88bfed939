/** Runs every kind's check, and adds the rules that hold for all kinds. */
import type { ObjectMeta } from '@keelson/shared/model'
import { createEntrySelection, type StateView } from '../../state/index.ts'
import {
  type ConvergenceCheck,
  type Divergence,
  type Problem,
  TRANSFER_DELAY_MS,
} from '../common/convergence.ts'
import type { AnyResource } from '../kind.ts'
import { KINDS } from '../registry.ts'

/** A resource that is not as requested, perhaps only for a moment. */
export interface DivergedResource {
  /** Such as "vm/web". It begins with the noun of the kind's commands. */
  readonly subject: string
  readonly meta: ObjectMeta
  readonly divergences: readonly Divergence[]
}

interface Stored {
  readonly meta: ObjectMeta
}

type Survey = (state: StateView) => readonly DivergedResource[]

const SURVEYS: readonly Survey[] = KINDS.flatMap(({ resource }) => {
  if (!resource || 'unchecked' in resource.convergence) return []
  return createSurvey(resource, resource.convergence)
})

/** The controller, the notifier, each scrape and each open console ask about the same state. */
const cache = new WeakMap<StateView, { key: string; result: readonly DivergedResource[] }>()

/** All resources that are not as requested now, by kind and ID. */
export function divergedResources(state: StateView): readonly DivergedResource[] {
  const key = `${state.revision} ${state.journal.position}`
  const cached = cache.get(state)
  if (cached?.key === key) return cached.result

  const busy = new Set(state.runningOperations().map(({ subject }) => subject))
  const result = SURVEYS.flatMap((survey) => survey(state))
    .map((resource) => (busy.has(resource.subject) ? withoutWaits(resource) : resource))
    .filter(({ divergences }) => divergences.length > 0)

  cache.set(state, { key, result })
  return result
}

/** An operation may take as long as it makes progress, and has a finding of its own otherwise. */
function withoutWaits(resource: DivergedResource): DivergedResource {
  const divergences = resource.divergences.filter(
    ({ delayMs, problem }) => delayMs === undefined || problem.isOutage,
  )

  return { ...resource, divergences }
}

function createSurvey(
  { kind, message, noun }: AnyResource,
  check: ConvergenceCheck<Stored>,
): Survey {
  const unsettled = createEntrySelection(
    (record: Stored) => record.meta.deletionRequestedAt !== undefined || !check.isSettled?.(record),
  )

  const notDeleted: Problem = {
    reason: `${message}NotDeleted`,
    urgency: 'Soon',
    one: `The deletion of ${check.title} {} has not finished`,
    many: `The deletions of {} ${check.title}s have not finished`,
  }

  const unreadable: Problem = {
    reason: `${message}StatusUnknown`,
    urgency: 'Soon',
    one: `The status of ${check.title} {} cannot be determined`,
    many: `The status of {} ${check.title}s cannot be determined`,
  }

  function deletion(record: Stored): Divergence {
    const nodes = check.nodesOf?.(record) ?? []
    return {
      problem: notDeleted,
      message: nodes.length > 0 ? `waiting for ${nodes.join(', ')}` : 'waiting for its nodes',
      delayMs: TRANSFER_DELAY_MS,
      since: record.meta.deletionRequestedAt,
      causes: nodes.map((node) => `node/${node}`),
    }
  }

  function divergencesOf(record: Stored, state: StateView): readonly Divergence[] {
    try {
      const isDeleting = record.meta.deletionRequestedAt !== undefined
      return isDeleting ? [deletion(record)] : check.divergences(record, state)
    } catch (error) {
      // One malformed record must not hide the problems of all others.
      return [{ problem: unreadable, message: String(error) }]
    }
  }

  return (state) =>
    unsettled(state.table(kind)).map(([id, record]) => ({
      subject: `${noun}/${id}`,
      meta: record.meta,
      divergences: divergencesOf(record, state),
    }))
}
