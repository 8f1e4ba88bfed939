import type { NodeServiceService } from '@keelson/shared/api'
import { int64, list, podUseCodec, taintCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import {
  type ApprovedPlan,
  adoptedProfiles,
  type DrainPace,
  type DrainPlan,
  drainTime,
  nodes,
  type ProfileLibrary,
  whyNotReboot,
} from '../../kinds/index.ts'
import { reader } from '../access.ts'
import { changing } from '../changing.ts'
import { busyVolumes } from '../in-use.ts'
import { createPlanBook, type Kept, type PlanBook } from '../plan-book.ts'
import { drainAnswer } from '../present.ts'
import { left, resourceHandlers } from '../resource.ts'
import type { CurrentTerm, Term } from '../term.ts'
import { hardwareHandlers } from './hardware.ts'
import { maintenanceHandlers } from './maintenance.ts'
import { summaryHandlers } from './summary.ts'

/** What a program says of pods is for people, and stays short. */
const MAXIMUM_MESSAGE_LENGTH = 200

/** NodeService. */
export function nodeHandlers(
  current: CurrentTerm,
  library: ProfileLibrary,
): ServiceHandlers<typeof NodeServiceService> {
  const drains = createPlanBook<ShownDrain>()
  return {
    ...resourceHandlers(current, nodes),

    async updateNode({ name, profile, schedulable, setTaints, ...others }, context) {
      const { submit, term } = changing(current, context)
      const committed = await submit('UpdateNode', {
        ...others,
        node: name,
        setTaints: list(taintCodec).read(setTaints, 'set_taints'),
        ...(schedulable !== undefined && { schedulable }),
        ...(profile !== undefined && {
          profile,
          adopted: adoptedProfiles(term.admission, library, profile),
        }),
      })
      return { node: left(term, nodes, name, committed) }
    },

    async deleteNode({ acceptDataLoss, dryRun, lost, name }, context) {
      const { submit } = changing(current, context)
      const named = { node: name, dryRun }
      const { outcome } = await (lost
        ? submit('LoseNode', { ...named, acceptDataLoss })
        : submit('DeleteNode', named))
      return {
        lostVolumes: [...(outcome.losses?.lost ?? [])],
        degradedVolumes: [...(outcome.losses?.degraded ?? [])],
      }
    },

    async confirmNodeOff({ dryRun, name, reason }, context) {
      const { submit, term } = changing(current, context)
      const committed = await submit('ConfirmNodeOff', { node: name, why: reason, dryRun })
      const { machines = [], volumes = [], waiting = [] } = committed.outcome.released ?? {}
      return {
        node: left(term, nodes, name, committed),
        releasedVolumes: [...volumes],
        waitingVolumes: [...waiting],
        virtualMachines: [...machines],
      }
    },

    async checkReboot({ name }, context) {
      reader(context)
      // Never what was last known: somebody switches a host off because of the answer.
      const { pipeline } = current()
      const reasons = [...whyNotReboot(pipeline.state, name)]
      await pipeline.settled()
      return { safe: reasons.length === 0, reasons }
    },

    async drainNode({ bandwidthBytesPerSecond, concurrency, dryRun, name, planId }, context) {
      const { submit, term } = changing(current, context)
      const { now, uid } = term.admission.stamp('reader')
      const approved = planId === undefined ? undefined : findDrain(drains, name, planId, now)
      const bandwidth = int64.read(bandwidthBytesPerSecond ?? 0n, 'bandwidth_bytes_per_second')
      const pace = { concurrency, bandwidthBytesPerSecond: bandwidth }
      const drain = { node: name, dryRun, busy: await busyVolumes(term, name), ...pace }
      const { outcome } = await submit('DrainNode', approved ? { ...drain, approved } : drain)
      const answer = { ...drainAnswer(outcome, dryRun), ...timeOf(term, outcome.drain, pace) }
      if (!dryRun || !outcome.drain) return answer
      const plan = { ...outcome.drain, id: `drain-${uid.slice(0, 8)}`, node: name }
      const { expiresAt, id } = approved ?? drains.keep(plan, now)
      return { ...answer, planId: id, expiresAt: new Date(expiresAt) }
    },

    async reportEviction({ message, name, podsLeft }, context) {
      const { submit } = changing(current, context)
      const fields = { node: name, podsLeft, message: message.slice(0, MAXIMUM_MESSAGE_LENGTH) }
      const { outcome } = await submit('ReportEviction', fields)
      return { waiting: outcome.operation !== undefined }
    },

    async reportPodUse({ name, podUse }, context) {
      const { submit } = changing(current, context)
      await submit('ReportPodUse', {
        node: name,
        podUse: podUse && podUseCodec.read(podUse, 'pod_use'),
      })
      return {}
    },

    async restoreNode({ dryRun, name }, context) {
      const { submit, term } = changing(current, context)
      const committed = await submit('RestoreNode', { node: name, dryRun })
      return { node: left(term, nodes, name, committed) }
    },

    ...maintenanceHandlers(current),
    ...summaryHandlers(current),
    ...hardwareHandlers(current),
  }
}

/** How long a drain takes, as the answer says it. */
function timeOf({ pipeline }: Term, drain: DrainPlan | undefined, pace: DrainPace) {
  const { durationMs, isAssumed } = drainTime(pipeline.state, drain?.moves ?? [], pace)
  return durationMs > 0 && { durationMs: int64.write(durationMs), durationAssumed: isAssumed }
}

/** How a host would be emptied, as it was shown. */
interface ShownDrain extends ApprovedPlan {
  readonly node: string
}

function findDrain(
  drains: PlanBook<ShownDrain>,
  node: string,
  id: string,
  now: number,
): Kept<ShownDrain> {
  const plan = drains.find(id, now)
  if (plan?.node === node) return plan
  const problem = plan
    ? `plan "${id}" is for ${plan.node}`
    : `plan "${id}" has expired or does not exist`
  throw new KeelsonError(plan ? 'INVALID_ARGUMENT' : 'NOT_FOUND', problem, {
    details: [`plan again: keelson node drain ${node} --dry-run`],
  })
}
