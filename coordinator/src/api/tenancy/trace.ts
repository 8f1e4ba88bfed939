/** What a tenant is told of the way of its packets: its own things, and nothing of hosts. */
import type { TracePacketsRequest } from '@keelson/shared/api'
import type { TraceStep } from '@keelson/shared/model'
import { addressOf, findMachine, findResource, splitSubject } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import type { Hold } from './reach.ts'

/** Packets between its own machines, or to an address. */
export const ownPackets: Hold<Pick<TracePacketsRequest, 'from' | 'to'>> = (request, { part }) => {
  findMachine(part, request.from)
  if (!addressOf(request.to)) findMachine(part, request.to)
  return request
}

/** The steps that somebody who sees `part` may read. */
export function stepsFor(part: StateView, steps: readonly TraceStep[]): readonly TraceStep[] {
  return steps.flatMap((step) => {
    const [word, name] = splitSubject(step.subject)
    if (word !== 'node' && part.table(findResource(word).kind).get(name) !== undefined)
      return [step]
    if (step.passes) return []
    const message = 'blocked by a resource outside your tenant; ask the cluster administrator'
    return [{ subject: 'elsewhere', passes: false, message }]
  })
}
