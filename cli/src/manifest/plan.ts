/** Plans the changes that make a resource match its manifest, and detects impossible ones. */
import { type ObjectMeta, ResourceServiceService } from '@keelson/shared/api'
import { contractOf } from '@keelson/shared/contract'
import { type Code, KeelsonError } from '@keelson/shared/errors'
import { CLEARED_BY_EMPTY, CREATE_ONLY } from '@keelson/shared/model'
import { usageError } from '../errors/index.ts'
import type { AnyResource, Values } from '../resource/index.ts'
import type { Session } from '../verb/index.ts'
import { type Difference, differenceText, diffSpecs } from './compare.ts'
import { getResource, locateResource, withOwner } from './locate.ts'
import { mergeManifestValue } from './merge.ts'
import type { Manifest } from './read.ts'

/** What is to be done about one resource. */
export interface Plan {
  readonly manifest: Manifest
  readonly definition: AnyResource
  /** "volume/data". */
  readonly subject: string
  readonly action: 'create' | 'change' | 'keep'
  readonly differences: readonly Difference[]
  /** Why it cannot be done, with the commands that can; nothing is done then. */
  readonly problems: readonly KeelsonError[]
  /** The subject of the resource that creates this one, so it needs no separate creation. */
  readonly madeWith?: string
  /** The whole spec as it shall be, in proto3 JSON. */
  readonly spec: Values
  /** The stored spec that the plan is based on; empty for a new resource. */
  readonly stored: Values
  /** The identity and generation of the stored resource. */
  readonly storedMeta?: ObjectMeta
  /** The owner; empty for the administrator. */
  readonly tenant: string
  /** Specs of the resources that are created with it, by subject. */
  readonly companions: ReadonlyMap<string, Values>
}

/** The part of a plan that `apply` and `diff` print. */
export type PlanSummary = Pick<Plan, 'action' | 'differences' | 'madeWith' | 'subject'>

/** A resource in proto3 JSON. */
interface Standing {
  readonly meta?: {
    readonly labels?: Values
    readonly tenant?: string
  }
  readonly spec?: Values
}

interface PlanOptions {
  readonly whole: boolean
  /** The value of `--tenant`. */
  readonly defaultTenant?: string | undefined
  /** All manifests of the run. */
  readonly others?: readonly Manifest[]
}

/**
 * Compares a manifest with what there is. `whole`: it says all, so that what it leaves out goes.
 * Fields that no file can change are differences, too, and problems.
 */
export async function planFor(
  session: Session,
  definition: AnyResource,
  written: Manifest,
  { defaultTenant, others = [], whole }: PlanOptions,
): Promise<Plan> {
  const { message } = contractOf(definition.resource)
  const owned = definition.isTenantOwned ? withOwner(written, defaultTenant) : written
  const { name, tenant } = owned
  const asWritten = message.fromJSON({ meta: { name }, spec: specOver({}, definition, owned) })
  const address = definition.kind.id(asWritten)
  const { found, id } = definition.isTenantOwned
    ? await locateResource(session, definition, owned, others)
    : { id: address, found: await getResource(session, definition, address) }

  const before = (found ? message.toJSON(found) : {}) as Standing
  const completed = await definition.manifest?.complete?.(session, owned.spec, before.spec ?? {})
  const manifest = { ...owned, spec: completed ?? owned.spec }
  const spec = specOver({}, definition, manifest)
  const common = { manifest, definition, subject: `${definition.kind.singular}/${id}` }
  // A profile of the library is there before anybody has made it.
  if (!found?.meta?.uid) {
    return {
      ...common,
      action: 'create',
      differences: [],
      problems: problemOfMaking(common),
      spec,
      stored: {},
      tenant,
      companions: new Map(definition.manifest?.makes?.(name, spec)),
    }
  }

  const merged = merge(common, before, whole)
  const isSame = diffSpecs(before.spec, merged.spec, 'spec').length === 0
  const after = isSame ? merged : await withCanonicalSpec(session, common, merged, before)
  const differences = compare(common, before, after)
  return {
    ...common,
    action: differences.length > 0 ? 'change' : 'keep',
    differences,
    problems: [
      ...problemOfLeaving(common, found.meta),
      ...differences.flatMap((difference) => problemOfChange(common, difference)),
    ],
    spec: after.spec ?? {},
    stored: before.spec ?? {},
    storedMeta: found.meta,
    tenant: found.meta.tenant ?? '',
    companions: new Map(),
  }
}

/** The part of a subject after its noun: "n1/local". */
export function subjectId({ subject }: Subject): string {
  return subject.slice(subject.indexOf('/') + 1)
}

/** The fields of a request that name the resource. */
export function requestNameFields(plan: Subject): { readonly name: string } {
  return plan.definition.address?.request(subjectId(plan), {}) ?? { name: subjectId(plan) }
}

/** "volume/data" for "volume/shop/data". */
export function localSubject(subject: string): string {
  return subject.replace(/\/.*\//, '/')
}

/** A spec without the fields that manifests ignore. */
export function desiredPart({ manifest, resource }: AnyResource, spec: Values = {}): Values {
  const ignored = [...(CREATE_ONLY[resource] ?? []), ...(manifest?.ignores?.(spec) ?? [])]
  return Object.fromEntries(Object.entries(spec).filter(([field]) => !ignored.includes(field)))
}

/** The spec for an update, which has to say explicitly that some stored fields are removed. */
export function withRemovals(
  { resource }: AnyResource,
  stored: Values = {},
  spec: Values = {},
): Values {
  const texts = (CLEARED_BY_EMPTY[resource] ?? []).filter((field) => field in stored)
  return { ...Object.fromEntries(texts.map((field) => [field, ''])), ...spec }
}

function specOver(base: unknown, definition: AnyResource, { spec }: Manifest): Values {
  const merged = mergeManifestValue(base, desiredPart(definition, spec)) as Values
  return { ...definition.manifest?.defaults, ...merged }
}

function merge({ definition, manifest }: Subject, before: Standing, whole: boolean): Standing {
  const { message } = contractOf(definition.resource)
  const hasSpec = Object.keys(manifest.spec).length > 0
  const replacesSpec = whole || (definition.manifest?.spec === 'as-written' && hasSpec)
  const asked = {
    meta: { labels: mergeManifestValue(whole ? {} : before.meta?.labels, manifest.labels) },
    spec: specOver(replacesSpec ? {} : before.spec, definition, manifest),
  }

  return message.toJSON(message.fromJSON(asked)) as Standing
}

function compare(
  { definition, manifest }: Subject,
  before: Standing,
  after: Standing,
): Difference[] {
  const [stored, wanted] = [before, after].map(({ spec }) => desiredPart(definition, spec))
  const owner = before.meta?.tenant ?? ''
  return [
    ...diffSpecs(before.meta?.labels ?? {}, after.meta?.labels ?? {}, 'meta.labels'),
    ...diffSpecs(stored, wanted, 'spec'),
    ...diffSpecs(owner, manifest.tenant || owner, 'meta.tenant'),
  ]
}

/** An invalid spec is compared as written, and the update explains the refusal. */
const COMPARED_AS_WRITTEN: readonly Code[] = [
  'FAILED_PRECONDITION',
  'INVALID_ARGUMENT',
  'NOT_FOUND',
]

async function withCanonicalSpec(
  session: Session,
  plan: Subject,
  asked: Standing,
  before: Standing,
): Promise<Standing> {
  const client = await session.client()
  const request = {
    kind: plan.definition.kind.singular,
    name: subjectId(plan),
    spec: withRemovals(plan.definition, before.spec, asked.spec),
  }

  try {
    const { spec = {} } = await client.call(ResourceServiceService.checkSpec, request)
    return { ...asked, spec }
  } catch (error) {
    if (COMPARED_AS_WRITTEN.includes(KeelsonError.from(error).code)) return asked
    throw error
  }
}

/** The same plans. A volume that is created with its VM is compared with what the VM creates. */
export function withVmCreatedVolumes(plans: readonly Plan[]): Plan[] {
  const makers = plans.filter(({ companions }) => companions.size > 0)
  return plans.map((plan) => {
    if (plan.action !== 'create') return plan

    const subject = localSubject(plan.subject)
    const maker = makers.find((one) => one.tenant === plan.tenant && one.companions.has(subject))
    if (!maker) return plan

    const { message } = contractOf(plan.definition.resource)
    const made = { meta: { tenant: maker.tenant }, spec: maker.companions.get(subject) }
    const before = message.toJSON(message.fromJSON(made)) as Standing
    const differences = compare(plan, before, merge(plan, before, false))
    return { ...plan, madeWith: maker.subject, differences, stored: before.spec ?? {} }
  })
}

type Subject = Pick<Plan, 'definition' | 'manifest' | 'subject'>

function problemOfMaking({ definition, manifest, subject }: Subject): KeelsonError[] {
  const { madeBy } = definition.manifest ?? {}
  if (madeBy === undefined) return []
  return [usageError(`${manifest.shown}: ${subject} does not exist`, `keelson ${madeBy} makes one`)]
}

function problemOfLeaving({ manifest, subject }: Subject, meta: ObjectMeta): KeelsonError[] {
  if (!meta.deletionRequestedAt) return []

  const problem = `${manifest.shown}: ${subject} is being deleted`
  const details = ['apply the file again once the deletion has finished']
  return [new KeelsonError('FAILED_PRECONDITION', problem, { reason: 'deleting', details })]
}

/** Why a manifest cannot make this change; empty if it can. */
export function problemOfChange(
  { definition, manifest, subject }: Subject,
  difference: Difference,
): KeelsonError[] {
  const { changes = {}, spec, verbs = {} } = definition.manifest ?? {}
  const [part, field = ''] = difference.field.split('.')
  const isReplaced = spec !== undefined && contractOf(definition.resource).update !== undefined
  const isLabel = difference.field.startsWith('meta.labels')
  if (isLabel || (part === 'spec' && (isReplaced || field in changes))) return []

  const verb = part === 'spec' ? verbs[field] : undefined
  return [
    usageError(
      `${manifest.shown}: ${subject}: ${differenceText(difference)} cannot be applied from a manifest`,
      verb ? `keelson ${verb} changes it` : 'the field is immutable',
    ),
  ]
}
