/** Runs a rolling reboot: a loop that observes the nodes and performs the next step. */
import { errorChain, isCode, KeelsonError } from '@keelson/shared/errors'
import { type Clock, sleep } from '@keelson/shared/runtime'
import { duration, type Progress } from '../../../output/index.ts'
import type { NodeRebootProgress } from './node-progress.ts'
import {
  canSkipReboot,
  currentRebootStage,
  isUnderWay,
  type NodeObservation,
  nextStep,
  type RebootStage,
  type RebootStep,
} from './plan.ts'
import { doneText, progressText, STAGE_TEXTS } from './texts.ts'

/** What a rolling reboot needs of the world. Every call may be repeated. */
export interface Fleet {
  look(node: string): Promise<NodeObservation>
  /** Cordons a node and, if requested, starts draining it. */
  begin(node: string): Promise<void>
  /** Reboots a node, or returns why that is currently unsafe. */
  reboot(node: string): Promise<readonly string[]>
  /** Restores a node's previous schedulability. */
  release(node: string): Promise<void>
}

/** How it is done. */
export interface RunOptions {
  readonly maxUnavailable: number
  /** Maximum time without progress for a node whose turn has started. */
  readonly patienceMs: number
  readonly clock: Clock
  readonly signal: AbortSignal
  readonly progress: Progress
}

const LOOK_MS = 1_000

/** What every step needs. */
interface Work {
  readonly runs: readonly NodeRebootProgress[]
  readonly fleet: Fleet
  readonly options: RunOptions
}

/**
 * Reboots nodes and returns the progress of each. Either all are "done", or one failed and no other
 * began afterward. Stops immediately when `signal` is aborted.
 */
export async function rebootAll(
  names: readonly string[],
  fleet: Fleet,
  options: RunOptions,
): Promise<readonly NodeRebootProgress[]> {
  const { clock, maxUnavailable, progress, signal } = options
  const runs = names.map((name): NodeRebootProgress => {
    const flags = { isBegun: false, isTold: false, isLeft: false }
    return { name, stage: 'waiting', text: '', changedAt: clock.now(), ...flags }
  })

  const work = { runs, fleet, options }
  let moving: readonly NodeRebootProgress[] = runs
  while (!signal.aborted) {
    let isSeen = true
    for (const run of moving) {
      if (!run.isLeft) isSeen = (await look(run, work)) && isSeen
    }

    const open = runs.filter(({ isLeft }) => !isLeft)
    const isStopping = runs.some(({ failure }) => failure !== undefined)

    // A node whose state could not be read may have changed, so no decision is made.
    const step = isSeen ? nextStep(open, { isStopping, maxUnavailable }) : { type: 'wait' as const }
    if (step.type === 'end') break

    await carryOut(step, work)

    if (isSeen) {
      // The others wait for their turn, or are done.
      const isTouched = ({ name }: NodeRebootProgress) => 'host' in step && step.host === name
      moving = open.filter((run) => isUnderWay(run.stage) || isTouched(run))
      progress.show(progressText(runs, maxUnavailable))
    }

    if (!('host' in step)) await sleep(clock, LOOK_MS, signal).catch(() => undefined)
  }

  progress.clear()
  return runs
}

function look(run: NodeRebootProgress, { fleet, options }: Work): Promise<boolean> {
  return attempt(run, options, async () => {
    const sight = await fleet.look(run.name)
    const stage = currentRebootStage(sight, run)

    // Why a reboot would do harm is not seen by looking.
    change(run, stage, sight.pending || (stage === run.stage ? run.text : ''), options.clock)
  })
}

function change(run: NodeRebootProgress, stage: RebootStage, text: string, clock: Clock): void {
  if (run.stage === stage && run.text === text) return

  Object.assign(run, { stage, text, changedAt: clock.now() })
}

async function carryOut(step: RebootStep, work: Work): Promise<void> {
  const find = (node: string) => work.runs.find(({ name }) => name === node)!

  switch (step.type) {
    case 'begin':
      return begin(find(step.host), work)
    case 'reboot':
      return rebootOne(step.hosts.map(find), work)
    case 'release':
      return release(find(step.host), work)
  }
}

async function begin(run: NodeRebootProgress, work: Work): Promise<void> {
  if (run.beganAt === undefined) run.beganAt = run.changedAt = work.options.clock.now()

  await attempt(run, work.options, async () => {
    await work.fleet.begin(run.name)
    run.isBegun = true
  })

  // It may be cordoned already.
  if (run.failure) await release(run, work)
}

/**
 * Reboots the first eligible node. That invalidates the coordinator's checks of the others, even if
 * the outcome is unknown.
 */
async function rebootOne(
  nodes: readonly NodeRebootProgress[],
  { fleet, options }: Work,
): Promise<void> {
  for (const run of nodes) {
    const isKnown = await attempt(run, options, async () => {
      const reasons = await fleet.reboot(run.name)
      run.isTold = reasons.length === 0
      change(run, run.isTold ? 'leaving' : run.stage, reasons.join('; '), options.clock)
    })
    if (run.isTold) options.progress.note(`node/${run.name} is rebooting`)
    if (run.isTold || !isKnown) return
  }
}

async function release(run: NodeRebootProgress, { fleet, options, runs }: Work): Promise<void> {
  await attempt(run, options, async () => {
    await fleet.release(run.name)
    if (run.stage !== 'back') return

    change(run, 'done', '', options.clock)
    options.progress.note(`node/${run.name} ${doneText(run, runs, options.maxUnavailable)}`)
  })
}

/**
 * Runs an action on a node; false if it fails. Unanswered calls are retried until the timeout,
 * because the coordinator may run on the rebooting node.
 */
async function attempt(
  run: NodeRebootProgress,
  { clock, patienceMs, progress, signal }: RunOptions,
  act: () => Promise<void>,
): Promise<boolean> {
  let problem: unknown
  try {
    await act()
  } catch (error) {
    problem = error
  }

  if (signal.aborted) return false

  const isSilent = isCode(problem, 'UNAVAILABLE') || isCode(problem, 'DEADLINE_EXCEEDED')
  if (problem && (run.failure || !isSilent)) fail(run, KeelsonError.from(problem))
  else if (problem) progress.show(`node/${run.name}: ${errorChain(problem)}`)

  const isWaitedFor = isUnderWay(run.stage) || problem !== undefined
  if (!run.failure && isWaitedFor && clock.now() - run.changedAt >= patienceMs) {
    fail(run, tooLate(run, patienceMs, problem))
  }

  return problem === undefined
}

function tooLate(
  { name, stage, text }: NodeRebootProgress,
  patienceMs: number,
  cause: unknown,
): KeelsonError {
  const message = `node/${name} ${STAGE_TEXTS[stage]}, with no progress for ${duration(patienceMs)}`
  return new KeelsonError('DEADLINE_EXCEEDED', message, {
    details: text === '' ? [] : [text],
    ...(cause !== undefined && { cause }),
  })
}

function fail(run: NodeRebootProgress, failure: KeelsonError): void {
  // One that has not rebooted yet is spared, unless that has failed, too.
  run.isLeft = run.failure !== undefined || !canSkipReboot(run.stage)
  run.failure ??= failure
}
