/**
 * Turns the changes planned from manifests into API calls. A dry run and a real run use the same
 * ones.
 */
import { ResourceServiceService } from '@keelson/shared/api'
import { contractOf } from '@keelson/shared/contract'
import { localName } from '@keelson/shared/model'
import type { ManifestCall, Values } from '../resource/index.ts'
import { mergeManifestValue } from './merge.ts'
import { providedResources, referencedResources } from './order.ts'
import { localSubject, type Plan, requestNameFields, subjectId, withRemovals } from './plan.ts'

/** One call for a plan. */
export interface Step extends ManifestCall {
  readonly plan: Plan
  /** `replace` sends a whole spec, and so needs the current resource version. */
  readonly effect: 'create' | 'replace' | 'patch'
}

const LABEL = 'meta.labels.'

/** The calls for plans that are in dependency order. */
export function plansToSteps(plans: readonly Plan[]): Step[] {
  const missing = new Set(plans.filter(({ action }) => action === 'create'))
  const steps: Step[] = []
  const completions: Step[] = []
  for (const plan of plans) {
    if (completions[0]?.plan.definition !== plan.definition) steps.push(...completions.splice(0))

    missing.delete(plan)

    if (plan.action !== 'create' || plan.madeWith) {
      steps.push(...specSteps(plan), ...labelSteps(plan))
      continue
    }

    const partial = withoutRulesFor(missing, plan)
    steps.push(createStep(plan, partial ?? plan.spec))
    if (partial) completions.push(replaceStep(plan))
  }

  return [...steps, ...completions]
}

/** Security groups may name each other: the first gets those rules once the others exist. */
function withoutRulesFor(missing: ReadonlySet<Plan>, plan: Plan): Values | undefined {
  if (plan.definition.resource !== 'SecurityGroup') return undefined

  const all = (plan.spec.rules ?? []) as readonly { readonly groups?: readonly string[] }[]
  const isMissing = (name: string): boolean =>
    [...missing].some(
      ({ definition, manifest, tenant }) =>
        definition === plan.definition &&
        tenant === plan.tenant &&
        manifest.name === localName(name),
    )

  const rules = all.filter(({ groups = [] }) => !groups.some(isMissing))
  return rules.length < all.length ? { ...plan.spec, rules } : undefined
}

function createStep(plan: Plan, spec: Values): Step {
  const { labels, name, tenant } = plan.manifest
  const own = plan.definition.manifest?.create?.(name, spec, plan.manifest.spec)
  const call = own ?? { method: contractOf(plan.definition.resource).create!, request: { spec } }
  const request = { name, tenant, labels: mergeManifestValue({}, labels), ...call.request }
  return { ...call, request, plan, effect: 'create' }
}

function replaceStep(plan: Plan): Step {
  const method = contractOf(plan.definition.resource).update!
  return {
    method,
    request: {
      ...requestNameFields(plan),
      spec: withRemovals(plan.definition, plan.stored, plan.spec),
    },
    plan,
    effect: 'replace',
  }
}

function specSteps(plan: Plan): Step[] {
  const { changes, spec } = plan.definition.manifest ?? {}
  const fields = new Set(
    plan.differences.flatMap(({ field }) => /^spec\.(\w+)/.exec(field)?.[1] ?? []),
  )
  if (spec !== undefined && fields.size > 0) return [replaceStep(plan)]
  return [...fields].flatMap((field): Step[] => {
    const call = changes?.[field]?.(subjectId(plan), plan.spec[field], plan.stored[field])
    return call ? [{ ...call, plan, effect: 'patch' }] : []
  })
}

function labelSteps(plan: Plan): Step[] {
  const labels = plan.differences
    .filter(({ field }) => field.startsWith(LABEL))
    .map(({ after, field }) => [field.slice(LABEL.length), after] as const)
  if (labels.length === 0) return []

  const request = {
    kind: plan.definition.kind.singular,
    name: subjectId(plan),
    setLabels: Object.fromEntries(labels.filter(([, value]) => value !== undefined)),
    removeLabels: labels.flatMap(([key, value]) => (value === undefined ? [key] : [])),
  }

  return [{ method: ResourceServiceService.updateLabels, request, plan, effect: 'patch' }]
}

/** Whether a step refers to a resource that one of `others` creates or changes. */
export function dependsOn(step: Step, others: readonly Step[]): boolean {
  const needed = new Set([localSubject(step.plan.subject), ...referencedResources(step.plan)])
  return others.some(({ plan }) => providedResources(plan).some((subject) => needed.has(subject)))
}

/** Whether a step needs volume data that nodes first have to provide for an `earlier` step. */
export function awaitsData(step: Step, earlier: readonly Step[]): boolean {
  const hasData = ({ plan }: Step) => /^(vm|volume|snapshot)\//.test(plan.subject)
  const copiesData = step.prepare !== undefined || step.plan.definition.resource === 'Image'
  return copiesData && dependsOn(step, earlier.filter(hasData))
}
