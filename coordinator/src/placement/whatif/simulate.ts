/** Runs the steps of a what-if simulation in order, and reports the effect of each. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  formatSize,
  type Guarantee,
  type GuaranteeCheck,
  IMPACT_KINDS,
  type Impact,
  type ImpactCount,
  type ImpactKind,
  plural,
  type WhatIfResult,
  type WhatIfStep,
} from '@keelson/shared/model'
import type { Fleet } from '../fleet/index.ts'
import { type PlacedRules, verifyLoss } from '../guarantee/index.ts'
import type { ClusterModel } from './cluster-model.ts'
import {
  createStepEffects,
  createWhatIfSimulation,
  type StepEffects,
  type WhatIfSimulation,
} from './simulation.ts'
import { simulateStep } from './steps.ts'

/**
 * Runs what-if steps one after another on a copy of the model. Each result lists the step's effects
 * and the guarantee checks that newly fail after it. The error for an invalid step gives its index.
 */
export function simulateSteps(model: ClusterModel, steps: readonly WhatIfStep[]): WhatIfResult[] {
  const simulation = createWhatIfSimulation(model)

  // The guarantees are checked after every step, so all steps share one time budget.
  const stepsSharingBudget = steps.length

  // The checks that failed before the current step; undefined during the first step.
  let alreadyFailing: ReadonlySet<string> | undefined
  return steps.map((step, index) => {
    const effects = createStepEffects()
    try {
      const { headline, report } = simulateStep(simulation, step, effects)
      const failing = failingChecks(simulation, stepsSharingBudget)
      if (failing.length > 0) {
        // The first step is compared with the unmodified model, which is checked only if needed.
        alreadyFailing ??= keysOf(failingChecks(createWhatIfSimulation(model), stepsSharingBudget))
      }

      const newlyFailing = failing.filter((check) => !alreadyFailing?.has(keyOf(check)))
      alreadyFailing = keysOf(failing)
      return resultOf(headline, effects, newlyFailing, report)
    } catch (error) {
      throw error instanceof KeelsonError ? withStepIndex(error, index) : error
    }
  })
}

/** Copies an error, with a message prefix such as "steps[2]: ". */
function withStepIndex(
  { code, details, message, reason }: KeelsonError,
  index: number,
): KeelsonError {
  return new KeelsonError(code, `steps[${index}]: ${message}`, {
    details,
    ...(reason && { reason }),
  })
}

/**
 * Checks every enabled failure-tolerance guarantee against the simulated cluster, and returns the
 * checks that fail. The time budget is split evenly over all guarantees and `stepCount` steps.
 */
function failingChecks(
  { fleet, rules, model }: WhatIfSimulation,
  stepCount: number,
): GuaranteeCheck[] {
  const inForce = model.guarantees.filter(({ mode }) => mode !== 'Off')
  const timeBudgetShare = 1 / (inForce.length * stepCount)
  return inForce.flatMap((guarantee) =>
    checkGuarantee(fleet, rules, guarantee, timeBudgetShare).filter(({ holds }) => !holds),
  )
}

/**
 * Checks a guarantee such as "survive the loss of any 2 racks", and returns a result for each
 * combination of lost domains. If there are too many combinations, checks only the most loaded.
 * `timeBudgetShare` is the fraction of the time budget that this check may use.
 */
export function checkGuarantee(
  fleet: Fleet,
  rules: PlacedRules,
  { failureDomain, losses, ...otherSettings }: Guarantee,
  timeBudgetShare = 1,
): GuaranteeCheck[] {
  const { checks, sets: combinationCount } = verifyLoss(fleet, rules, failureDomain, losses, {
    share: timeBudgetShare,
  })

  const combinationCountText =
    combinationCount < Number.MAX_SAFE_INTEGER ? `${combinationCount}` : 'very many'

  const samplingRemark =
    checks.length < combinationCount
      ? ` (one of the ${checks.length} fullest of ${combinationCountText} sets)`
      : ''

  return checks.map(({ breaks, domains, holds, shortages, summary, unreplicatedCount }) => ({
    guarantee: { failureDomain, losses, ...otherSettings },
    domains,
    holds,
    summary: summary + samplingRemark,
    breaks,
    breakCount: breaks.length,
    shortages,
    ...(unreplicatedCount > 0 && { unreplicatedCount }),
  }))
}

function keysOf(checks: readonly GuaranteeCheck[]): Set<string> {
  return new Set(checks.map(keyOf))
}

/**
 * Identifies a check across steps by the failure domains whose loss it tests, such as "rack=a,b".
 */
function keyOf({ domains, guarantee }: GuaranteeCheck): string {
  return `${guarantee.failureDomain}=${domains.join(',')}`
}

/**
 * Builds the result of a what-if step, with its impacts sorted worst first and a one-line summary.
 */
function resultOf(
  headline: string,
  effects: StepEffects,
  brokenGuarantees: readonly GuaranteeCheck[],
  report: WhatIfResult['report'],
): WhatIfResult {
  const { copiedBytes, impacts, moves, shortages } = effects
  const result = {
    summary: headline,
    impacts: [],
    impactCounts: [],
    shortages,
    moves,
    moveCount: moves.length,
    copiedBytes,
    brokenGuarantees,
    ...(report && { report }),
  }

  return summarized(result, headline, impacts)
}

/** The result of a failure with other impacts. Its headline, such as "n1 fails", has no colon. */
export function withImpacts(result: WhatIfResult, impacts: readonly Impact[]): WhatIfResult {
  return summarized(result, result.summary.split(': ')[0]!, impacts)
}

function summarized(
  result: WhatIfResult,
  headline: string,
  unsorted: readonly Impact[],
): WhatIfResult {
  const impacts = worstFirst(unsorted)
  const impactCounts = countsOf(impacts)

  const parts = [...impactCounts.map(countText), ...movesText(result)]
  if (result.brokenGuarantees.length > 0) {
    parts.push(plural(result.brokenGuarantees.length, ...BROKEN_GUARANTEE_PHRASES))
  }

  const summary = parts.length > 0 ? `${headline}: ${parts.join('; ')}` : headline
  return { ...result, summary, impacts, impactCounts }
}

/** Sorts by severity. Impacts of the same kind keep their order, which is by importance. */
function worstFirst(impacts: readonly Impact[]): Impact[] {
  return [...impacts].sort((a, b) => IMPACT_KINDS.indexOf(b.kind) - IMPACT_KINDS.indexOf(a.kind))
}

function countsOf(impacts: readonly Impact[]): ImpactCount[] {
  const counts = new Map<ImpactKind, number>()
  for (const { kind } of impacts) counts.set(kind, (counts.get(kind) ?? 0) + 1)
  return [...counts].map(([kind, count]) => ({ kind, count }))
}

const IMPACT_PHRASES: Readonly<Record<ImpactKind, readonly [one: string, many: string]>> = {
  Restarts: ['VM restarts', 'VMs restart'],
  RedundancyReduced: ['volume is temporarily degraded', 'volumes are temporarily degraded'],
  RedundancyLost: ['volume stays degraded', 'volumes stay degraded'],
  Stops: ['VM stops', 'VMs stop'],
  Unavailable: ['volume cannot be used', 'volumes cannot be used'],
  DataLost: ['volume loses its data', 'volumes lose their data'],
}

const BROKEN_GUARANTEE_PHRASES = [
  'further loss would break a guarantee',
  'further losses would break a guarantee',
] as const

function countText({ count, kind }: ImpactCount): string {
  return plural(count, ...IMPACT_PHRASES[kind])
}

/** The summary phrase for a step's moves, as a list that is empty if there are no moves. */
function movesText({ copiedBytes, moves }: WhatIfResult): string[] {
  if (copiedBytes > 0) {
    return [`${plural(moves.length, 'move')}, ${formatSize(copiedBytes)} to copy`]
  }

  return moves.length > 0 ? [plural(moves.length, 'move')] : []
}
