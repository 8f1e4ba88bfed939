/** Plans become calls: one to create, or one for each way to change. */
import { ResourceServiceService } from '@keelson/shared/api'
import { contractOf, messagesOf, requestFor } from '@keelson/shared/contract'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import type { Values } from '../resource/index.ts'
import type { Session } from '../verb/index.ts'
import { type Difference, differenceText } from './compare.ts'
import type { Plan } from './plan.ts'
import { inFile } from './read.ts'

/** How plans are carried out. */
export interface CarryOutOptions {
  readonly dryRun: boolean
  /** Whether hosts are waited for. */
  readonly wait: boolean
}

/**
 * Makes everything as planned, one kind after another, because kinds build upon each other. Changes
 * are tried first: one that is refused keeps the others from being half of what was wanted.
 */
export async function carryOut(
  session: Session,
  plans: readonly Plan[],
  { dryRun, wait }: CarryOutOptions,
): Promise<void> {
  const [problem] = plans.flatMap(({ problems }) => problems)
  if (problem) throw problem
  const tried = plans.filter(({ action }) => action === 'change' && !dryRun && plans.length > 1)
  for (const plan of tried) await perform(session, plan, plans, { dryRun: true, wait: false })
  for (const definition of new Set(plans.map((plan) => plan.definition))) {
    const made: unknown[] = []
    for (const plan of plans.filter((one) => one.definition === definition))
      made.push(await perform(session, plan, plans, { dryRun, wait }))
    if (!wait || dryRun) continue
    for (const item of made) if (item) await definition.wait?.(session, item, 'ready')
  }
}

/** Does what is planned; returns what was created. */
async function perform(
  session: Session,
  plan: Plan,
  plans: readonly Plan[],
  options: CarryOutOptions,
): Promise<unknown> {
  try {
    if (plan.madeWith) return undefined
    if (plan.action === 'create') return await create(session, plan, options.dryRun)
    if (plan.action === 'change') await change(session, plan, options)
  } catch (error) {
    // What it needs may be made by the same files, and is not there in a trial.
    const before = plans.slice(0, plans.indexOf(plan))
    const isMissing =
      isCode(error, 'NOT_FOUND') || KeelsonError.from(error).reason === 'not-placeable'
    if (!options.dryRun || !isMissing || !before.some(({ action }) => action === 'create'))
      throw inFile(plan.manifest.shown, error)
  }
  return undefined
}

async function create(session: Session, plan: Plan, dryRun: boolean): Promise<unknown> {
  const { definition, manifest, spec } = plan
  const { create: method, item } = contractOf(definition.resource)
  if (!method) throw new Error(`${definition.resource} cannot be created`)
  const { labels, name, tenant } = manifest
  const set = Object.fromEntries(Object.entries(labels).filter(([, value]) => value !== null))
  const own = definition.manifest?.create?.(spec) ?? { spec }
  // Only the request itself knows which of its fields are numbers, times or words.
  const request = messagesOf(method).request.fromJSON({ name, tenant, labels: set, dryRun, ...own })
  const client = await session.client()
  return ((await client.call(method, request)) as Values)[item]
}

async function change(session: Session, plan: Plan, options: CarryOutOptions): Promise<void> {
  const { definition, differences, resourceVersion, spec, subject } = plan
  const { dryRun } = options
  const { address, kind, manifest, resource } = definition
  const { message, update } = contractOf(resource)
  const name = subject.slice(kind.singular.length + 1)
  const client = await session.client()
  const fields = new Set(
    differences.flatMap(({ field }) => (field.startsWith('spec.') ? [field.split('.')[1]!] : [])),
  )
  if (manifest?.spec !== undefined && update && fields.size > 0) {
    const { spec: wanted } = message.fromJSON({ spec }) as Values
    const asked = address?.request(name, {}) ?? { name }
    const change = { spec: wanted, expectedResourceVersion: resourceVersion, dryRun }
    await client.call(update, requestFor(update, { ...asked, ...change }))
  } else
    for (const field of fields)
      await manifest?.changes?.[field]?.(session, name, spec[field], options)
  const labels = differences.filter(({ field }) => field.startsWith('meta.labels.'))
  if (labels.length === 0) return
  const { updateLabels } = ResourceServiceService
  const request = { kind: kind.singular, name, dryRun, ...labelChanges(labels) }
  await client.call(updateLabels, requestFor(updateLabels, request))
}

function labelChanges(differences: readonly Difference[]) {
  const entries = differences.map(
    ({ after, field }) => [field.slice('meta.labels.'.length), after] as const,
  )
  return {
    setLabels: Object.fromEntries(entries.filter(([, value]) => value !== undefined)),
    removeLabels: entries.flatMap(([key, value]) => (value === undefined ? [key] : [])),
  }
}

/** "volume/data changed: spec.sizeBytes 10GiB → 20GiB". */
export function outcomeOf(
  { action, differences, madeWith, subject }: Plan,
  dryRun: boolean,
): string {
  if (madeWith) return `${subject} is created with ${madeWith}`
  if (action === 'keep') return `${subject} is as it should be`
  const done = action === 'create' ? 'created' : 'changed'
  const what = differences.map(differenceText).join(', ')
  return `${subject} ${dryRun ? `would be ${done}` : done}${what && `: ${what}`}`
}
