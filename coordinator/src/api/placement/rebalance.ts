/** Handlers that plan, apply, pause and resume a rebalance. */
import type { PlacementServiceService } from '@keelson/shared/api'
import {
  int64,
  rebalanceCodec,
  rebalanceLimitsCodec,
  rebalanceObjectiveCodec,
  rebalancePlanCodec,
} from '@keelson/shared/codec'
import type { CallContext, ServiceHandlers } from '@keelson/shared/grpc'
import type { Rebalance, RebalanceLimits, RebalancePlan } from '@keelson/shared/model'
import { findRebalance, MAXIMUM_MOVES, nextMoves, requireFound } from '../../kinds/index.ts'
import { checkLimits } from '../../placement/index.ts'
import type { RunPlacementQuery } from '../../placement-worker/index.ts'
import type { RebalanceRecord, StateView } from '../../state/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { authorizeMutation } from '../mutation.ts'
import { createPlanCache } from '../plan-cache.ts'
import type { CurrentTerm, Term } from '../term.ts'

type Handlers = Required<ServiceHandlers<typeof PlacementServiceService>>

const NO_LIMITS: RebalanceLimits = {
  movesPerNode: 0,
  movesPerDomain: 0,
  failureDomain: '',
  bandwidthBytesPerSecond: 0,
  windows: [],
}

/** PlanRebalance, ApplyRebalance, GetRebalance, PauseRebalance, ResumeRebalance. */
export function rebalanceHandlers(
  current: CurrentTerm,
  ask: RunPlacementQuery,
): Pick<
  Handlers,
  'planRebalance' | 'applyRebalance' | 'getRebalance' | 'pauseRebalance' | 'resumeRebalance'
> {
  const plans = createPlanCache<RebalancePlan>()

  /** A change of the one that is named, or under way. */
  const changing =
    (type: 'PauseRebalance' | 'ResumeRebalance') =>
    async (
      request: { readonly operation: string; readonly dryRun: boolean },
      context: CallContext,
    ) => {
      const { actor, term } = authorizeMutation(current, context)
      const { admission, pipeline } = term
      const { operation, dryRun } = request
      const command = admission.plain(type, actor, { operation, dryRun })
      const { outcome, record } = await pipeline.submit(command)
      const changed =
        record('rebalance', outcome.name) ?? findRebalance(pipeline.state, outcome.name)

      return { rebalance: rebalanceCodec.write(changed) }
    }

  return {
    async planRebalance(request, context) {
      requireReadAccess(context)
      const term = current(context)
      const { admission, pipeline } = term
      const { now, uid } = admission.stamp('reader')
      const objective = rebalanceObjectiveCodec.read(request.objective, 'objective')
      const { answer: planned } = await ask(
        pipeline.state,
        'rebalance',
        {
          objective,
          ...(objective === 'Load' && { loads: loadsOf(term) }),
          budgetBytes: int64.read(request.budgetBytes, 'budget_bytes'),
          maximumMoves: Math.min(request.maxMoves || MAXIMUM_MOVES, MAXIMUM_MOVES),
          labelSelector: request.labelSelector,
          seed: pipeline.state.revision,
        },
        context.signal,
      )

      const plan = plans.keep({ ...planned, id: `plan-${uid.slice(0, 8)}` }, now)
      await pipeline.settled()
      return { plan: rebalancePlanCodec.write(plan) }
    },

    async applyRebalance({ dryRun, limits: asked, planId }, context) {
      const { actor, term } = authorizeMutation(current, context)
      const { admission, pipeline } = term
      const stamp = admission.stamp(actor)
      const limits = asked ? rebalanceLimitsCodec.read(asked, 'limits') : NO_LIMITS
      checkLimits(limits)

      const plan = requireFound(plans.find(planId, stamp.now), 'plan', planId)
      const { outcome, record } = await pipeline.submit({
        type: 'ApplyRebalance',
        stamp,
        plan,
        limits,
        dryRun,
      })
      if (!dryRun) plans.forget(planId)

      const begun = requireFound(record('rebalance', outcome.name), 'rebalance', outcome.name)
      const operation = dryRun ? '' : begun.operation
      return { rebalance: rebalanceCodec.write({ ...begun, operation }) }
    },

    async getRebalance({ operation }, context) {
      requireReadAccess(context)
      const { admission, pipeline } = current(context)
      const { state } = pipeline
      const name = operation || (state.rebalances.sortedIds().at(-1) ?? '')
      const { now } = admission.stamp('reader')
      const rebalance = presented(state, findRebalance(state, name), now)
      await pipeline.settled()
      return { rebalance: rebalanceCodec.write(rebalance) }
    },

    pauseRebalance: changing('PauseRebalance'),
    resumeRebalance: changing('ResumeRebalance'),
  }
}

/** A rebalance with the reasons why its moves wait: they follow from the state and the hour. */
function presented(state: StateView, record: RebalanceRecord, now: number): Rebalance {
  if (record.phase === 'Done') return record

  const waiting =
    record.phase === 'Running'
      ? new Map(nextMoves(state, record, now).waiting.map(({ number, why }) => [number, why]))
      : undefined

  const moves = record.moves.map((status) => {
    if (status.phase !== 'Waiting') return status

    const message = waiting ? (waiting.get(status.number) ?? '') : 'the rebalance is paused'
    return { ...status, message }
  })

  return { ...record, moves }
}

/** CPU usage of VMs in millicores, as last reported by their nodes. */
function loadsOf({ dispatcher, pipeline: { state } }: Term): Record<string, number> {
  const loads = [...state.virtualMachines.values()].flatMap(({ meta, status }) => {
    const told = dispatcher.presence(status.node)?.readings?.machines?.machines
    const rates = told?.find(({ uid }) => uid === meta.uid)?.rates
    return rates ? [[meta.name, Math.round(rates.cpus * 1_000)] as const] : []
  })

  return Object.fromEntries(loads)
}
