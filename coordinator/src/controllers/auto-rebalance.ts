/** Controller that migrates VMs away from nodes with sustained CPU load. */
import { KeelsonError } from '@keelson/shared/errors'
import { subjectName } from '@keelson/shared/model'
import {
  type Admission,
  type AutomaticMove,
  type CommandFields,
  type LoadSurvey,
  type NodePresence,
  SETTINGS,
  surveyLoad,
  whyOnHold,
} from '../kinds/index.ts'
import { type RunPlacementQuery, runQueryInline } from '../placement-worker/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { MAX_VMS_PLANNED_INLINE } from './failover-nodes.ts'
import { type VmLoadWindow, withNextSample } from './vm-load-window.ts'

/** What the controller needs. */
export interface AutoRebalanceDeps {
  readonly clock: { now(): number }
  readonly pipeline: Pipeline
  readonly admission: Pick<Admission, 'plain'>
  readonly presence: (node: string) => NodePresence | undefined
  readonly ask?: RunPlacementQuery | undefined
}

type Notice = CommandFields<'RecordRebalanceNotice'>

const ACTOR = 'controller/auto-rebalance'
const MINUTE_MS = 60_000
const SAMPLES_PER_CHECK = 5
/** The same event is not repeated for a node within this time. */
const NOTICE_INTERVAL_MS = 6 * 3_600_000
/** The first move of a plan need not be the one that gains most on its own. */
const PLANNED_MOVES = 32

/** Samples once a minute. The samples are not stored, so a new leader first observes again. */
export function createAutoRebalanceController(
  deps: AutoRebalanceDeps,
): (signal: AbortSignal) => Promise<void> {
  const { admission, clock, pipeline, presence } = deps
  const { state } = pipeline
  const noticedAt = new Map<string, number>()
  let window: VmLoadWindow = new Map()
  let lastMinute = 0
  let taken = 0

  async function notify(notice: Notice): Promise<void> {
    for (const [key, at] of noticedAt) {
      if (clock.now() - at >= NOTICE_INTERVAL_MS) noticedAt.delete(key)
    }

    const key = `${notice.reason} ${notice.node}`
    if (noticedAt.has(key)) return

    await pipeline.submit(admission.plain('RecordRebalanceNotice', ACTOR, notice))
    noticedAt.set(key, clock.now())
  }

  return async (signal) => {
    const mode = SETTINGS.rebalanceMode.read(state)
    if (mode === 'off') {
      window = new Map()
      taken = 0
      return
    }

    const minute = Math.floor(clock.now() / MINUTE_MS)
    if (minute === lastMinute) return

    lastMinute = minute

    const sampleCount = Math.round(SETTINGS.rebalanceSustainedForMs.read(state) / MINUTE_MS)
    window = withNextSample(window, state, presence, sampleCount)
    taken++
    if (taken < sampleCount || taken % SAMPLES_PER_CHECK !== 0) return

    const survey = surveyLoad(state, window, sampleCount)
    if (survey.overloadedNodes.length === 0) return

    const notice = await relieve(deps, survey, mode === 'suggest', signal)
    if (notice) await notify(notice)
  }
}

/** Starts the best possible move. Returns a notice if it starts none. */
async function relieve(
  deps: AutoRebalanceDeps,
  survey: LoadSurvey,
  dryRun: boolean,
  signal: AbortSignal,
): Promise<Notice | undefined> {
  const { admission, clock, pipeline } = deps
  let obstacle = whyOnHold(pipeline.state, clock.now())
  for (const move of obstacle ? [] : await planMigrations(deps, survey, signal)) {
    try {
      await pipeline.submit(admission.plain('StartAutomaticMove', ACTOR, { ...move, dryRun }))
    } catch (error) {
      // A failure of the store ends the pass here.
      await pipeline.settled()
      obstacle ??= KeelsonError.from(error).message
      continue
    }

    if (!dryRun) return undefined

    const message = `${move.explanation}: keelson vm migrate ${move.name} --to ${move.toNode}`
    return { reason: 'RebalanceSuggested', node: move.fromNode, message }
  }

  const node = survey.overloadedNodes[0]!
  obstacle ??= 'no VM that may migrate now has a target with enough idle CPU'

  const message = `${survey.describeNode(node)}, but ${obstacle}`
  return { reason: 'RebalanceBlocked', node, message }
}

async function planMigrations(
  { ask = runQueryInline, clock, pipeline: { state } }: AutoRebalanceDeps,
  survey: LoadSurvey,
  signal: AbortSignal,
): Promise<readonly AutomaticMove[]> {
  const targets = survey.worthwhileTargets(clock.now())
  if (Object.keys(targets).length === 0) return []

  const planner = state.virtualMachines.size > MAX_VMS_PLANNED_INLINE ? ask : runQueryInline
  const request = {
    objective: 'Load',
    loads: survey.loads,
    migrationTargets: targets,
    budgetBytes: 0,
    maximumMoves: PLANNED_MOVES,
    labelSelector: '',
    seed: state.revision,
  } as const

  const { answer } = await planner(state, 'rebalance', request, signal)
  return survey.rank(
    answer.moves.filter((move) => targets[subjectName(move)]?.includes(move.toNode)),
  )
}
