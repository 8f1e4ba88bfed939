/** The methods of NodeService that drain a node. */

import type { DrainNodeRequest, NodeServiceService } from '@keelson/shared/api'
import { int64 } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import {
  type ApprovedPlan,
  type DrainLimits,
  type DrainPlan,
  estimateDrainTime,
  nodes,
} from '../../kinds/index.ts'
import { readCopyLimit } from '../copy-limit.ts'
import { authorizeMutation } from '../mutation.ts'
import { type CachedPlan, createPlanCache, type PlanCache } from '../plan-cache.ts'
import { presentDrain } from '../present.ts'
import { presentCommitted } from '../resource.ts'
import type { CurrentTerm, Term } from '../term.ts'
import { busyVolumes } from '../volume-in-use.ts'

/** What a program says of pods is for people, and stays short. */
const MAXIMUM_MESSAGE_LENGTH = 200

/** A dry run keeps its plan, so that a later call can approve exactly that plan. */
export function drainHandlers(
  current: CurrentTerm,
): Pick<ServiceHandlers<typeof NodeServiceService>, 'drainNode' | 'reportEviction'> {
  const drains = createPlanCache<ShownDrain>()
  return {
    async drainNode(request, context) {
      const { bandwidthBytesPerSecond, concurrency, dryRun, name, planId } = request
      const { submit, term } = authorizeMutation(current, context)
      const { now, uid } = term.admission.stamp('reader')
      const approved = planId === undefined ? undefined : findDrain(drains, name, planId, now)
      const bandwidth = readCopyLimit(bandwidthBytesPerSecond, 'bandwidth_bytes_per_second')
      const pace = { concurrency, bandwidthBytesPerSecond: bandwidth }
      const mode = modeOf(request, approved)
      const drain = { node: name, dryRun, busy: await busyVolumes(term, name), ...pace, ...mode }
      const committed = await submit('DrainNode', approved ? { ...drain, approved } : drain)
      const { outcome } = committed
      const answer = {
        ...presentDrain(outcome, dryRun),
        ...timeOf(term, outcome.drain, pace),
        ...(mode && {
          maintenanceUntil: presentCommitted(term, nodes, name, committed)?.status
            ?.maintenanceUntil,
        }),
      }
      if (!dryRun || !outcome.drain) return answer

      const plan = { ...outcome.drain, id: `drain-${uid.slice(0, 8)}`, node: name, mode }
      const { expiresAt, id } = approved ?? drains.keep(plan, now)
      return { ...answer, planId: id, expiresAt: new Date(expiresAt) }
    },

    async reportEviction({ message, name, podsLeft }, context) {
      const { submit } = authorizeMutation(current, context)
      const fields = { node: name, podsLeft, message: message.slice(0, MAXIMUM_MESSAGE_LENGTH) }
      const { outcome } = await submit('ReportEviction', fields)
      return { waiting: outcome.operation !== undefined }
    },
  }
}

/** How long a drain takes, as the answer says it. */
function timeOf({ pipeline }: Term, drain: DrainPlan | undefined, pace: DrainLimits) {
  const { durationMs, isAssumed } = estimateDrainTime(pipeline.state, drain?.moves ?? [], pace)
  return durationMs > 0 && { durationMs: int64.write(durationMs), durationAssumed: isAssumed }
}

/** A node's drain plan, as shown to the user. */
interface ShownDrain extends ApprovedPlan {
  readonly node: string
  /** Undefined for a full drain. */
  readonly mode: { readonly maintenanceSeconds: number } | undefined
}

/** An approved plan keeps the mode of its dry run. */
function modeOf(
  { keepReplicas, maintenanceSeconds = 0 }: DrainNodeRequest,
  approved: ShownDrain | undefined,
): ShownDrain['mode'] {
  if (keepReplicas) return { maintenanceSeconds }

  if (maintenanceSeconds > 0) {
    throw new KeelsonError('INVALID_ARGUMENT', 'maintenance_seconds requires keep_replicas')
  }

  return approved?.mode
}

function findDrain(
  drains: PlanCache<ShownDrain>,
  node: string,
  id: string,
  now: number,
): CachedPlan<ShownDrain> {
  const plan = drains.find(id, now)
  if (plan?.node === node) return plan

  const problem = plan
    ? `plan "${id}" is for ${plan.node}`
    : `plan "${id}" has expired or does not exist`

  throw new KeelsonError(plan ? 'INVALID_ARGUMENT' : 'NOT_FOUND', problem, {
    details: [`plan again: keelson node drain ${node} --dry-run`],
  })
}
