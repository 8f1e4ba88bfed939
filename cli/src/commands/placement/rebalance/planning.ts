/** Requests a rebalance plan, with the flags that `plan` and `apply` share. */
import {
  RebalanceObjective as Objective,
  PlacementServiceService,
  type RebalanceObjective,
  type RebalancePlan,
} from '@keelson/shared/api'
import { requireResponseField } from '../../../resource/index.ts'
import { choice, type Session, sizeBytes, text, wholeNumber } from '../../../verb/index.ts'

const OBJECTIVES = {
  spread: Objective.REBALANCE_OBJECTIVE_SPREAD,
  capacity: Objective.REBALANCE_OBJECTIVE_CAPACITY,
  load: Objective.REBALANCE_OBJECTIVE_LOAD,
  wear: Objective.REBALANCE_OBJECTIVE_WEAR,
} as const satisfies Record<string, RebalanceObjective>

type ObjectiveWord = keyof typeof OBJECTIVES

/** What a plan is to reach, and what it may cost. */
export const planFlags = {
  objective: choice(
    Object.keys(OBJECTIVES) as ObjectiveWord[],
    'rebalance goal: even utilization (the default), capacity for more workloads or even load; wear is not supported',
  ),
  budget: sizeBytes('maximum data to copy, such as 200GiB', 'capacity'),
  maxMoves: wholeNumber('count', 'maximum number of moves', [1, 1000]),
  selector: text('selector', 'move only between nodes with matching labels, such as "rack=a"', {
    short: 'l',
  }),
} as const

/** The values of `planFlags`. */
export interface RebalanceFlagValues {
  readonly objective: ObjectiveWord | undefined
  readonly budget: bigint | undefined
  readonly maxMoves: number | undefined
  readonly selector: string | undefined
}

/** Asks the coordinator for a plan. */
export async function requestRebalancePlan(
  session: Session,
  { budget, maxMoves, objective, selector }: RebalanceFlagValues,
): Promise<RebalancePlan> {
  const client = await session.client()
  const { plan } = await client.call(PlacementServiceService.planRebalance, {
    objective: OBJECTIVES[objective ?? 'spread'],
    budgetBytes: budget ?? 0n,
    maxMoves: maxMoves ?? 0,
    labelSelector: selector ?? '',
  })

  return requireResponseField(plan, 'the plan')
}
