/** The progress and summary messages of a rolling reboot. */
import { duration } from '../../../output/index.ts'
import type { NodeRebootProgress } from './node-progress.ts'
import { isUnderWay, type RebootStage } from './plan.ts'

/** Each stage as the end of a sentence about the node. */
export const STAGE_TEXTS: Readonly<Record<RebootStage, string>> = {
  waiting: 'has not started',
  emptying: 'is being drained',
  cordoned: 'is waiting until a reboot is safe',
  leaving: 'has not shut down after the reboot request',
  away: 'is offline',
  returning: 'is online but has not fully recovered',
  back: 'has recovered but is still cordoned',
  done: 'is done',
}

/** Recovery advice for a node that was left in a stage. */
const REMEDIES: Readonly<Partial<Record<RebootStage, (name: string) => string>>> = {
  emptying: (name) => `not rebooted, but cordoned; to undo: keelson node resume ${name}`,
  cordoned: (name) => `not rebooted, but cordoned; to undo: keelson node resume ${name}`,
  leaving: () => 'the node is cordoned; check what blocks its shutdown',
  away: () => 'the node is cordoned; if it does not come back, check its console',
  returning: () => 'the node is cordoned; check its volumes',
}

/** One line about all that goes on. */
export function progressText(runs: readonly NodeRebootProgress[], maxUnavailable: number): string {
  const active = runs.filter(({ isLeft, stage }) => isUnderWay(stage) && !isLeft)
  const texts = active.map((run) => `node/${run.name} ${standing(run)}`)
  return [...texts, ...share(runs, maxUnavailable)].join('; ')
}

/** "is back after 2m10s; 1 of 4 done, about 7m left", for a finished node. */
export function doneText(
  run: NodeRebootProgress,
  runs: readonly NodeRebootProgress[],
  maxUnavailable: number,
): string {
  const took = run.beganAt === undefined ? '' : ` after ${duration(run.changedAt - run.beganAt)}`
  return [`is back${took}`, ...share(runs, maxUnavailable)].join('; ')
}

function share(runs: readonly NodeRebootProgress[], maxUnavailable: number): string[] {
  const done = runs.filter(({ stage }) => stage === 'done')
  if (runs.length === 1 || done.length === 0) return []

  const times = done.flatMap(({ beganAt, changedAt }) =>
    beganAt === undefined ? [] : [changedAt - beganAt],
  )

  const meanMs = times.reduce((sum, ms) => sum + ms, 0) / times.length
  const leftMs = Math.ceil((runs.length - done.length) / maxUnavailable) * meanMs
  const left = leftMs > 0 ? `, about ${duration(leftMs)} left` : ''
  return [`${done.length} of ${runs.length} done${left}`]
}

function standing({ stage, text }: NodeRebootProgress): string {
  return `${STAGE_TEXTS[stage]}${text === '' ? '' : `: ${text}`}`
}

/** How far everything is after a run that did not end well, and how to go on: a line each. */
export function describeRest(runs: readonly NodeRebootProgress[]): string[] {
  const named = (stage: RebootStage) =>
    runs.filter((run) => run.stage === stage).map(({ name }) => name)

  const [done, waiting] = [named('done'), named('waiting')]
  return [
    ...(done.length > 0 ? [`done: ${done.join(', ')}`] : []),
    ...runs.filter(({ stage }) => isUnderWay(stage)).map(describeLeft),
    ...(waiting.length > 0 ? [`not rebooted: ${waiting.join(', ')}`] : []),
    'repeat the command to resume; completed nodes are skipped',
  ]
}

function describeLeft(run: NodeRebootProgress): string {
  const remedy = REMEDIES[run.stage]?.(run.name)
  return `${run.name} ${standing(run)}${remedy ? `; ${remedy}` : ''}`
}
