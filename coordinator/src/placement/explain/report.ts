/** Builds a placement report from the verdicts on its candidates. */
import {
  type FunnelStep,
  formatSize,
  type NodeVerdict,
  type PlacementReport,
  shorten,
  type VerdictGroup,
} from '@keelson/shared/model'
import type { CapacityObstacle } from '../choose/index.ts'
import { columnResourceName } from '../guarantee/index.ts'
import type { PlaceOptions } from '../types.ts'
import type { CandidateEvaluator } from './evaluate.ts'
import { normalizeScores, weightedTotal } from './scores.ts'

/** The limit for a short report, which must fit in a gRPC error trailer. */
export const MAX_VERDICTS = 50
/** Maximum nodes listed in a group of verdicts. */
const MAX_NODES_PER_GROUP = 10
/** Maximum rejected candidates for which a fix is tried. */
const MAX_FIX_CANDIDATES = 4
/** Longest reason in a report; longer ones are cut. */
const MAX_REASON_LENGTH = 300

/** A report that is limited to fewer verdicts than this omits the verdict groups. */
const MIN_VERDICTS_FOR_GROUPS = 5

/** The contents of a report other than the verdicts on its candidates. */
export interface ReportFrame {
  readonly subject: string
  /** The demand as text: "3 × 1 GiB", "4 vCPUs, 16 GiB". */
  readonly want: string
  /** "nodes with pools" or "nodes". */
  readonly candidates: string
  readonly replicasRequested: number
  readonly resourceVersion: number
  /** The chosen rows; empty if the subject does not fit. */
  readonly chosen: readonly number[]
  /** Additional rows whose verdicts are reported. */
  readonly also?: readonly number[] | undefined
  /** Maximum verdicts, unless a full report is requested. A report's parts split the limit. */
  readonly most?: number | undefined
  /** A sentence after the summary; absent for none. */
  readonly remark?: string | undefined
  readonly contradictions: readonly string[]
  readonly warnings: readonly string[]
  /** Why the subject does not fit although some candidates pass; may be empty. */
  readonly shortage: string
  readonly suggestedFix: string
  readonly parts?: readonly PlacementReport[]
}

/**
 * Builds the report on a placement decision. `evaluator` judges each candidate node or pool, and
 * `frame` has the outcome and the texts about the VM or volume. Rejected candidates are described
 * only if the placement failed or an explanation was requested.
 */
export function buildPlacementReport(
  evaluator: CandidateEvaluator,
  frame: ReportFrame,
  options: PlaceOptions,
): PlacementReport {
  const { chosen, parts: nestedReports } = frame
  const placeable = chosen.length > 0
  const detailed = options.explain || !placeable

  // Find the first check that each candidate fails, and the candidate that came closest to fitting.
  const failedSteps = evaluator.failedSteps()
  const closest = detailed ? closestRejected(evaluator, failedSteps) : -1
  const hasClosestMiss = closest >= 0
  const summary = [summaryOf(evaluator, failedSteps, frame), frame.remark ?? '']
    .filter(Boolean)
    .join('; ')

  const listedCandidates = shownRows(evaluator, failedSteps, frame, options)
  const verdicts = verdictsOf(evaluator, failedSteps, chosen, listedCandidates)
  const remainingAfterEachFilter = funnelOf(evaluator, failedSteps)

  // A detailed report also groups the rejections by cause, unless its size limit is too small.
  const groupsRejections = detailed && maxVerdictsOf(frame) >= MIN_VERDICTS_FOR_GROUPS

  return {
    subject: frame.subject,
    placeable,
    summary,
    replicasRequested: frame.replicasRequested,
    nodes: verdicts,
    funnel: remainingAfterEachFilter,
    closestMiss: hasClosestMiss
      ? describeClosestMiss(evaluator, closest, failedSteps[closest]!)
      : '',
    suggestedFix: placeable ? '' : frame.suggestedFix,
    resourceVersion: frame.resourceVersion,
    ...(nestedReports && nestedReports.length > 0 && { parts: nestedReports }),
    ...(groupsRejections && { groups: groupsOf(evaluator, failedSteps) }),
  }
}

function maxVerdictsOf({ most: maxVerdicts = MAX_VERDICTS }: ReportFrame): number {
  return maxVerdicts
}

/**
 * Counts the candidates that remain after each filter: for example, 10 candidates, 8 after
 * "node-online" and 3 after "memory". `failedSteps` has the first filter that each candidate fails,
 * or -1. Consecutive filters with the same name become one entry.
 */
function funnelOf({ rowCount, steps }: CandidateEvaluator, failedSteps: Int32Array): FunnelStep[] {
  const rejected = new Int32Array(steps.length)
  for (const failedStep of failedSteps) {
    if (failedStep >= 0) rejected[failedStep]!++
  }

  const funnel: FunnelStep[] = [{ filter: 'candidates', remaining: rowCount }]
  let remaining = rowCount
  for (const [step, filter] of steps.entries()) {
    remaining -= rejected[step]!
    const repeatsPreviousFilter = funnel.at(-1)!.filter === filter
    if (repeatsPreviousFilter) funnel.pop()

    funnel.push({ filter, remaining })
  }

  return funnel
}

/**
 * The fraction of the requested capacity that the candidate at `row` lacks, to rank candidates that
 * fail the same check. It is 0 if the candidate failed a rule or the failover ('standby') check.
 */
function relativeShortfall(evaluator: CandidateEvaluator, row: number, failedStep: number): number {
  if (!isCapacityStep(evaluator, failedStep)) return 0

  // A shortage of failover capacity is cluster-wide, and expensive to compute.
  if (evaluator.steps[failedStep] === 'standby') return 0

  const obstacle = evaluator.obstacle(row)
  return obstacle && obstacle.needs > 0 ? evaluator.missing(row) / obstacle.needs : 0
}

/**
 * The index of the rejected candidate that came closest to fitting: it passed the most checks and,
 * on a tie, lacks the least capacity. Returns -1 if none was rejected. `failedSteps` has the first
 * check that each candidate fails, or -1 if it passes all.
 */
export function closestRejected(evaluator: CandidateEvaluator, failedSteps: Int32Array): number {
  let best = -1
  let bestShortfall = 0
  for (let row = 0; row < failedSteps.length; row++) {
    const failedStep = failedSteps[row]!
    const failedEarlierThanBest = best >= 0 && failedStep < failedSteps[best]!
    if (failedStep < 0 || failedEarlierThanBest) continue

    const shortfall = relativeShortfall(evaluator, row, failedStep)
    const isNoCloser = best >= 0 && failedStep === failedSteps[best]! && shortfall >= bestShortfall
    if (isNoCloser) continue

    best = row
    bestShortfall = shortfall
  }

  return best
}

/** A few candidates that fail the same step as `row`, smallest shortfall first. */
export function similarlyRejected(
  evaluator: CandidateEvaluator,
  failedSteps: Int32Array,
  row: number,
): number[] {
  const rows = Array.from(failedSteps.keys()).filter(
    (other) => failedSteps[other] === failedSteps[row],
  )

  const shortfalls = new Map(
    rows.map((other) => [other, relativeShortfall(evaluator, other, failedSteps[other]!)]),
  )

  return rows
    .sort((a, b) => shortfalls.get(a)! - shortfalls.get(b)! || a - b)
    .slice(0, MAX_FIX_CANDIDATES)
}

/** Capacity checks follow the rules in the list of steps. */
function isCapacityStep(evaluator: CandidateEvaluator, step: number): boolean {
  return step >= evaluator.ruleCount
}

/**
 * Describes why the rejected node or pool at `row` did not fit: the missing amount if it lacks
 * space or memory, or else the reason given by the check that it failed.
 */
function describeClosestMiss(
  evaluator: CandidateEvaluator,
  row: number,
  failedStep: number,
): string {
  const obstacle = isCapacityStep(evaluator, failedStep) ? evaluator.obstacle(row) : null
  const pool = evaluator.pool(row)
  const isPoolCandidate = pool !== ''
  if (obstacle?.rule === 'space' && isPoolCandidate) {
    return `${evaluator.node(row)} lacks ${formatSize(evaluator.missing(row))} in pool ${pool}`
  }

  if (obstacle?.rule === 'memory') {
    return `${evaluator.node(row)} lacks ${formatSize(evaluator.missing(row))} of memory`
  }

  return `${candidateName(evaluator, row)}: ${reasonOf(evaluator, row, failedStep)}`
}

/** "n1" for a candidate node, "n1/fast" for a candidate pool. */
function candidateName(evaluator: CandidateEvaluator, row: number): string {
  const pool = evaluator.pool(row)
  return pool === '' ? evaluator.node(row) : `${evaluator.node(row)}/${pool}`
}

const NO_SCORES = { costs: [], merits: [] }

/**
 * Builds a report entry for each candidate node or pool in `rows`: its scores if it passed every
 * check (its failed step is -1), or else the check that rejected it and why.
 */
function verdictsOf(
  evaluator: CandidateEvaluator,
  failedSteps: Int32Array,
  chosen: readonly number[],
  rows: readonly number[],
): NodeVerdict[] {
  const scores = normalizeScores(
    rows.map((row) => (failedSteps[row]! < 0 ? evaluator.scores(row) : NO_SCORES)),
  )

  return rows.map((row, index) => {
    const failedStep = failedSteps[row]!
    return {
      node: evaluator.node(row),
      pool: evaluator.pool(row),
      chosen: chosen.includes(row),
      rejectedBy: failedStep < 0 ? '' : evaluator.steps[failedStep]!,
      reason: failedStep < 0 ? '' : reasonOf(evaluator, row, failedStep),
      scores: scores[index]!,
      totalScore: weightedTotal(scores[index]!),
      ...(isCapacityStep(evaluator, failedStep) && sizesOf(evaluator.obstacle(row))),
    }
  })
}

/** The amounts of a failed capacity check, if they are bytes. */
function sizesOf(obstacle: CapacityObstacle | null): Partial<NodeVerdict> {
  if (!obstacle) return {}

  const { column = 'memory', has, needs, rule } = obstacle
  const resource = columnResourceName(rule === 'standby' ? column : rule)
  if (!['space', 'memory_bytes', 'hugepage_bytes'].includes(resource)) return {}

  // An overcommitted candidate has less than nothing left.
  return { neededBytes: Math.ceil(needs), availableBytes: Math.max(0, Math.floor(has)) }
}

function reasonOf(evaluator: CandidateEvaluator, row: number, failedStep: number): string {
  return shorten(evaluator.reason(row, failedStep) ?? '', MAX_REASON_LENGTH)
}

/**
 * Selects the candidates (node or pool indexes) that a report lists. A successful placement lists
 * only the chosen ones, unless an explanation was requested. Otherwise all are listed, or the most
 * relevant ones up to the report's limit.
 */
function shownRows(
  evaluator: CandidateEvaluator,
  failedSteps: Int32Array,
  frame: ReportFrame,
  { explain, full }: PlaceOptions,
): readonly number[] {
  const { also: extraRows, chosen } = frame
  const maxVerdicts = maxVerdictsOf(frame)
  const isPlaced = chosen.length > 0
  if (isPlaced && !explain) return chosen

  const candidateCount = failedSteps.length
  const showsAll = full || (explain && candidateCount <= maxVerdicts)
  if (showsAll) return Array.from(failedSteps.keys())

  const shown = new Set([...chosen, ...(extraRows ?? [])])

  const showUpToLimit = (rows: readonly number[]) => {
    for (let index = 0; index < rows.length && shown.size < maxVerdicts; index++) {
      shown.add(rows[index]!)
    }
  }

  // First the candidates that failed no step (-1), cheapest first.
  const passed = rowsWithFailedStep(failedSteps, -1).map((row) => ({
    row,
    cost: evaluator.cost(row),
  }))

  showUpToLimit(passed.sort((a, b) => a.cost - b.cost || a.row - b.row).map(({ row }) => row))

  // Then the rejected candidates, starting with those that passed the most steps.
  for (
    let failedStep = evaluator.steps.length - 1;
    failedStep >= 0 && shown.size < maxVerdicts;
    failedStep--
  ) {
    showUpToLimit(rowsWithFailedStep(failedSteps, failedStep))
  }

  return [...shown]
}

/** The indexes of the candidates whose first failed check is `failedStep`. */
function rowsWithFailedStep(failedSteps: Int32Array, failedStep: number): number[] {
  const rows: number[] = []
  let row = failedSteps.indexOf(failedStep)
  while (row >= 0) {
    rows.push(row)
    row = failedSteps.indexOf(failedStep, row + 1)
  }

  return rows
}

/** Groups the rejected candidates by the filter that they fail, largest group first. */
function groupsOf(evaluator: CandidateEvaluator, failedSteps: Int32Array): VerdictGroup[] {
  const rowsByFilter = new Map<string, number[]>()
  for (const [row, failedStep] of failedSteps.entries()) {
    if (failedStep < 0) continue

    const filter = evaluator.steps[failedStep]!
    const rows = rowsByFilter.get(filter)
    if (rows) rows.push(row)
    else rowsByFilter.set(filter, [row])
  }

  const groups = [...rowsByFilter].map(([filter, rows]): VerdictGroup => {
    // Each group quotes one candidate's reason: for a capacity check, that of the nearest miss.
    const firstRow = rows[0]!
    const exampleRow = isCapacityStep(evaluator, failedSteps[firstRow]!)
      ? rowWithLeastShortfall(evaluator, rows, failedSteps)
      : firstRow

    const nodes = new Set<string>()
    for (const row of rows) {
      if (nodes.size === MAX_NODES_PER_GROUP) break

      nodes.add(evaluator.node(row))
    }

    const reason = reasonOf(evaluator, exampleRow, failedSteps[exampleRow]!)
    return { filter, count: rows.length, example: reason, nodes: [...nodes] }
  })

  return groups.sort((a, b) => b.count - a.count)
}

/** Of the rejected candidates in `rows`, the one that lacks the least capacity. */
function rowWithLeastShortfall(
  evaluator: CandidateEvaluator,
  rows: readonly number[],
  failedSteps: Int32Array,
): number {
  let best = rows[0]!
  let least = Infinity
  for (const row of rows) {
    const shortfall = relativeShortfall(evaluator, row, failedSteps[row]!)
    if (shortfall >= least) continue

    least = shortfall
    best = row
  }

  return best
}

/**
 * The one-line summary of a placement report, such as "2 × 1 GiB on n1/fast, n2/fast" or
 * "4 vCPUs, 16 GiB cannot be placed: 0 of 5 nodes fit".
 */
function summaryOf(
  evaluator: CandidateEvaluator,
  failedSteps: Int32Array,
  frame: ReportFrame,
): string {
  const {
    candidates: candidateKind,
    chosen,
    contradictions,
    shortage,
    want: demand,
    warnings,
  } = frame
  if (chosen.length > 0) {
    const where = chosen.map((row) => candidateName(evaluator, row))
    return [`${demand} on ${where.join(', ')}`, ...warnings].join('; ')
  }

  if (evaluator.rowCount === 0) {
    const missingKind = candidateKind === 'nodes' ? 'nodes' : 'storage pools'
    return `${demand} cannot be placed: there are no ${missingKind}`
  }

  if (contradictions.length > 0) return `${demand} cannot be placed: ${contradictions.join('; ')}`

  // Count nodes, since several candidate pools may share one. A failed step of -1 means a fit.
  const fittingNodes = new Set<number>()
  const allNodes = new Set<number>()
  for (let row = 0; row < failedSteps.length; row++) {
    allNodes.add(evaluator.nodeOf(row))
    if (failedSteps[row]! < 0) fittingNodes.add(evaluator.nodeOf(row))
  }

  // `shortage` says why the fitting nodes are not enough, so it applies only if there are some.
  const detail = shortage !== '' && fittingNodes.size > 0 ? `, ${shortage}` : ''
  const share = `${fittingNodes.size} of ${allNodes.size} ${candidateKind}`
  return `${demand} cannot be placed: ${share} fit${detail}`
}
