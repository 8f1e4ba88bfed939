/**
 * Makes the changes planned from manifests: checks them together, sends their API calls in order
 * and waits for the nodes.
 */
import { SettingServiceService } from '@keelson/shared/api'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import type { Session } from '../verb/index.ts'
import { differenceText } from './compare.ts'
import { type Plan, type PlanSummary, problemOfChange } from './plan.ts'
import { preflight } from './preflight.ts'
import { inFile } from './read.ts'
import { sendStep } from './send.ts'
import type { SettingTexts } from './settings.ts'
import { awaitsData, plansToSteps, type Step } from './steps.ts'

/** How plans are carried out. */
export interface ApplyPlansOptions {
  readonly dryRun: boolean
  /** Whether to wait for the nodes. */
  readonly wait: boolean
  /** Cluster settings to change first, because new resources may depend on them. */
  readonly settings?: SettingTexts | undefined
}

/** Applies plans that are in dependency order. Nothing is changed if the check refuses one. */
export async function applyPlans(
  session: Session,
  plans: readonly Plan[],
  { dryRun, settings, wait }: ApplyPlansOptions,
): Promise<void> {
  const [problem] = plans.flatMap(({ problems }) => problems)
  if (problem) throw problem

  warnOfGaps(session, plans)

  const planned = plansToSteps(plans)
  if (!settings && planned.length === 0) return
  if (!settings && planned.length === 1 && !dryRun) return run(session, planned, wait)

  const { steps, unchecked } = await preflight(session, planned, settings)
  if (settings) {
    const client = await session.client()
    await client.call(SettingServiceService.updateSettings, { values: settings, dryRun })
  }

  if (!dryRun) return run(session, steps, wait)

  for (const subject of new Set(unchecked.map(({ plan }) => plan.subject))) {
    session.progress.warn(`${subject} cannot be checked until the changes before it are applied`)
  }
}

/** Says where a new resource will differ from its manifest. */
function warnOfGaps({ progress }: Session, plans: readonly Plan[]): void {
  for (const plan of plans.filter(({ action }) => action === 'create')) {
    const caveat = plan.definition.manifest?.caveat?.(plan.manifest.spec)
    if (caveat) progress.warn(`${plan.subject} ${caveat}`)

    for (const difference of plan.differences) {
      for (const { details, message } of problemOfChange(plan, difference)) {
        progress.warn([message, ...details].join('; '))
      }
    }
  }
}

async function run(session: Session, steps: readonly Step[], wait: boolean): Promise<void> {
  const pending: (() => Promise<unknown> | undefined)[] = []

  async function settle(): Promise<void> {
    for (const waitForOne of pending.splice(0)) await waitForOne()
  }

  async function perform(step: Step): Promise<unknown> {
    try {
      return await sendStep(session, step, false)
    } catch (error) {
      const { code, reason } = KeelsonError.from(error)
      const isTooEarly = code === 'FAILED_PRECONDITION' || reason === 'not-placeable'
      if (!isTooEarly || pending.length === 0) throw error

      // Even with --no-wait, a volume needs its pool and its image to be ready.
      await settle()
      return sendStep(session, step, false)
    }
  }

  for (const [index, step] of steps.entries()) {
    const { definition, manifest, subject } = step.plan
    // Nodes work on all resources of one kind in parallel.
    if (wait && definition !== steps[index - 1]?.plan.definition) await settle()
    if (awaitsData(step, steps.slice(0, index))) await step.prepare?.(session)

    const item = await perform(step).catch((error: unknown) => {
      if (index > 0 && !isCode(error, 'CANCELLED')) {
        session.progress.note(
          `${index} of ${steps.length} changes were applied; keelson diff lists the rest`,
        )
      }

      throw inFile(manifest.shown, error, subject)
    })
    if (item && step.effect === 'create') {
      pending.push(() => definition.wait?.(session, item, 'ready'))
    }

    if (item && step.settle) pending.push(() => step.settle?.(session, item))
  }

  if (wait) await settle()
}

/** "volume/data changed: spec.sizeBytes 10GiB → 20GiB". */
export function outcomeOf(
  { action, differences, madeWith, subject }: PlanSummary,
  dryRun: boolean,
): string {
  if (madeWith) return `${subject} is created with ${madeWith}`
  if (action === 'keep') return `${subject} is as it should be`

  const done = action === 'create' ? 'created' : 'changed'
  const what = differences.map(differenceText).join(', ')
  return `${subject} ${dryRun ? `would be ${done}` : done}${what && `: ${what}`}`
}
