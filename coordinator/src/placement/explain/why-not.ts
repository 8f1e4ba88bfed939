/** Explains rule by rule why a node was not chosen. */
import type { NodeVerdict, PlacementReport, ScorePart } from '@keelson/shared/model'
import { placeName } from '@keelson/shared/model'
import type { CandidateEvaluator } from './evaluate.ts'

/** The result of one filter for one node. */
export interface FilterResult {
  readonly filter: string
  readonly passed: boolean
  /** Why the node failed the filter, with numbers; empty if it passed. */
  readonly reason: string
}

/** The detailed explanation for one node. */
export interface WhyNot {
  readonly verdict: NodeVerdict
  /** The result of every filter, including those after the first rejection. */
  readonly filters: readonly FilterResult[]
  /** The answer in one sentence. */
  readonly summary: string
}

/**
 * Explains why `node` was not chosen, with the result of every filter. `rows` are the indexes of
 * its candidates: the node itself for a VM, or its pools for a volume. Of several pools, the one
 * that passed the most checks is explained. `report` must include the verdicts on all of `rows`.
 */
export function whyNot(
  evaluator: CandidateEvaluator,
  report: PlacementReport,
  node: string,
  rows: readonly number[],
): WhyNot {
  const candidates = rows.flatMap((row) => {
    const verdict = report.nodes.find(
      (reported) => reported.node === node && reported.pool === evaluator.pool(row),
    )

    return verdict ? [{ row, verdict }] : []
  })

  const checksPassed = ({ chosen, rejectedBy }: NodeVerdict) => {
    if (chosen) return Infinity // A chosen candidate ranks first, even if it now fails a check.
    return rejectedBy === '' ? evaluator.steps.length : evaluator.steps.indexOf(rejectedBy)
  }

  candidates.sort(
    (a, b) =>
      checksPassed(b.verdict) - checksPassed(a.verdict) ||
      b.verdict.totalScore - a.verdict.totalScore,
  )

  const best = candidates[0]
  if (!best) return withoutPools(node)

  const filters = evaluator.steps.map((filter, step) => {
    const reason = evaluator.reason(best.row, step)
    return { filter, passed: reason === null, reason: reason ?? '' }
  })

  return { verdict: best.verdict, filters, summary: summaryOf(report, best.verdict) }
}

/** The answer to "why was the volume not placed here?" for a node without a storage pool. */
function withoutPools(node: string): WhyNot {
  const reason = 'node has no storage pool'
  return {
    verdict: {
      node,
      pool: '',
      chosen: false,
      rejectedBy: 'pool',
      reason,
      scores: [],
      totalScore: 0,
    },
    filters: [{ filter: 'pool', passed: false, reason }],
    summary: `${node} has no storage pool`,
  }
}

/**
 * Says in one sentence why a candidate node or pool was or was not chosen. A candidate that fits
 * but lost is compared with the lowest-scoring chosen candidate.
 */
function summaryOf({ nodes: verdicts, placeable }: PlacementReport, verdict: NodeVerdict): string {
  const { chosen, reason, rejectedBy } = verdict
  const where = placeName(verdict.node, verdict.pool)
  const isRejected = rejectedBy !== ''
  if (isRejected) return `${where} ${chosen ? 'is in use, but' : 'is rejected'}: ${reason}`
  if (chosen) return `${where} was chosen`
  if (!placeable) return `${where} fits by itself`

  const worstChosen = verdicts
    .filter((candidate) => candidate.chosen && candidate.rejectedBy === '')
    .sort((a, b) => a.totalScore - b.totalScore)[0]
  if (!worstChosen) return `${where} fits`

  return compareWithChosen(verdict, worstChosen)
}

/** Says how a candidate that fits but was not chosen scores against the worst chosen candidate. */
function compareWithChosen(verdict: NodeVerdict, worstChosen: NodeVerdict): string {
  const { pool, totalScore } = verdict
  const where = placeName(verdict.node, verdict.pool)
  const other = placeName(worstChosen.node, worstChosen.pool)
  const gap = worstChosen.totalScore - totalScore
  if (gap > 0) {
    const breakdown = describeScoreGap(worstChosen.scores, verdict.scores)
    const score = formatScore(totalScore)
    return `${where} fits and scores ${score}, ${formatScore(gap)} less than ${other}${breakdown}`
  }

  if (gap === 0) {
    return `${where} fits and scores as much as ${other}; the tie was broken at random`
  }

  const scoresHigher = `${where} fits and scores ${formatScore(-gap)} more than ${other}`

  // Pools are chosen as a set; a node may have become the better choice since the placement.
  const isNodeCandidate = pool === ''
  return isNodeCandidate
    ? `${scoresHigher} on its own, in the current cluster state`
    : `${scoresHigher}, but not together with the other chosen nodes`
}

function formatScore(score: number): string {
  return Math.abs(score) >= 0.01 ? score.toFixed(2) : score.toPrecision(2)
}

/**
 * Names up to three score components in which the `worse` candidate loses the most points to the
 * `better` one, largest loss first. Returns a list in parentheses to append to a sentence, or an
 * empty string if it loses in none.
 */
function describeScoreGap(better: readonly ScorePart[], worse: readonly ScorePart[]): string {
  const losses = better.flatMap(({ name, value, weight }) => {
    const worsePart = worse.find((part) => part.name === name)
    const worsePoints = worsePart ? worsePart.value * worsePart.weight : 0
    const lost = value * weight - worsePoints
    return lost > 0 ? [{ name, lost }] : []
  })

  losses.sort((a, b) => b.lost - a.lost)
  const named = losses.slice(0, 3).map(({ lost, name }) => `${name} ${formatScore(lost)}`)
  return named.length > 0 ? ` (${named.join(', ')})` : ''
}
