/** Limits a tenant's packet traces to its own resources, and hides nodes. */
import type { TracePacketsRequest } from '@keelson/shared/api'
import type { TraceStep } from '@keelson/shared/model'
import { findResource, findVm, parseIpAddress, splitSubject } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import type { RequestGuard } from './scope.ts'

/** Allows traces between the tenant's VMs, or to an address. */
export const guardPacketTrace: RequestGuard<Pick<TracePacketsRequest, 'from' | 'to'>> = (
  request,
  { part },
) => {
  findVm(part, request.from)
  if (!parseIpAddress(request.to)) findVm(part, request.to)
  return request
}

/** The steps that a caller with the view `part` may read. */
export function visibleTraceSteps(
  part: StateView,
  steps: readonly TraceStep[],
): readonly TraceStep[] {
  return steps.flatMap((step) => {
    const [word, name] = splitSubject(step.subject)
    if (word !== 'node' && part.table(findResource(word).kind).get(name) !== undefined) {
      return [step]
    }

    if (step.passes) return []

    const message = 'blocked by a resource outside your tenant; ask the cluster administrator'
    return [{ subject: 'elsewhere', passes: false, message }]
  })
}
