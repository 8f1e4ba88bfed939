/** What has to be done for a resource to be as a file wants it, and whether that is possible. */
import type { ObjectMeta } from '@keelson/shared/api'
import { contractOf, requestFor } from '@keelson/shared/contract'
import { ifFound, KeelsonError } from '@keelson/shared/errors'
import { usageError } from '../errors/index.ts'
import type { AnyResource, Values } from '../resource/index.ts'
import type { Session } from '../verb/index.ts'
import { type Difference, differencesOf, differenceText, layOver } from './compare.ts'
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
  /** Subject of what makes it, so that nobody else has to. */
  readonly madeWith?: string
  /** The whole spec as it shall be, in proto3 JSON. */
  readonly spec: Values
  /** Of what there is; 0 without. */
  readonly resourceVersion: bigint
}

/** A resource in proto3 JSON. */
interface Standing {
  readonly meta?: {
    readonly labels?: Values
    readonly tenant?: string
    readonly resourceVersion?: string
  }
  readonly spec?: Values
}

/**
 * Compares a manifest with what there is. `whole`: it says all, so that what it leaves out goes.
 * Fields that no file can change are differences, too, and problems.
 */
export async function planFor(
  session: Session,
  definition: AnyResource,
  manifest: Manifest,
  { whole }: { readonly whole: boolean },
): Promise<Plan> {
  const { address, kind, resource } = definition
  const { get, item, message } = contractOf(resource)
  const { labels, name, tenant } = manifest
  const wishes = (all: Values = {}): Values =>
    Object.fromEntries(
      Object.entries(all).filter(([field]) => !definition.manifest?.ignores?.includes(field)),
    )
  const spec = wishes(manifest.spec)
  const wanted = message.fromJSON({ meta: { name }, spec })
  const id = kind.id(wanted)
  const subject = `${kind.singular}/${id}`
  const client = await session.client()
  const request = requestFor(get, address?.request(id, {}) ?? { name: id })
  const answer = (await ifFound(client.call(get, request))) as Values | undefined
  const common = { manifest, definition, subject }
  // A profile of the library is there before anybody has made it.
  const found = answer?.[item] as { readonly meta?: ObjectMeta } | undefined
  if (!found?.meta?.uid) {
    const problems = problemOfMaking(common)
    return { ...common, action: 'create', differences: [], problems, spec, resourceVersion: 0n }
  }
  const before = message.toJSON(found) as Standing
  const isWhole = whole || definition.manifest?.spec === 'as-written'
  const asked = {
    meta: { labels: whole ? labels : layOver(before.meta?.labels, labels) },
    spec: isWhole ? spec : layOver(before.spec, spec),
  }
  const after = message.toJSON(message.fromJSON(asked)) as Standing
  const differences = [
    ...differencesOf(before.meta?.labels ?? {}, after.meta?.labels ?? {}, 'meta.labels'),
    ...differencesOf(wishes(before.spec), wishes(after.spec), 'spec'),
    ...(tenant ? differencesOf(before.meta?.tenant ?? '', tenant, 'meta.tenant') : []),
  ]
  return {
    ...common,
    action: differences.length > 0 ? 'change' : 'keep',
    differences,
    problems: [
      ...problemOfLeaving(common, found.meta),
      ...differences.flatMap((difference) => problemOfChange(common, difference)),
    ],
    spec: after.spec ?? {},
    resourceVersion: BigInt(before.meta?.resourceVersion ?? 0),
  }
}

/** The same plans; those for what comes with something else say so. */
export function withMakers(plans: readonly Plan[]): Plan[] {
  const makers = new Map(
    plans.flatMap(({ action, definition, spec, subject }) =>
      action === 'create'
        ? (definition.manifest?.makes?.(spec) ?? []).map((made) => [made, subject] as const)
        : [],
    ),
  )
  return plans.map((plan) => {
    const madeWith = plan.action === 'create' ? makers.get(plan.subject) : undefined
    return madeWith ? { ...plan, madeWith } : plan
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

function problemOfChange(
  { definition, manifest, subject }: Subject,
  difference: Difference,
): KeelsonError[] {
  const { changes = {}, spec, verbs = {} } = definition.manifest ?? {}
  const [part, field = ''] = difference.field.split('.')
  const isLabel = difference.field.startsWith('meta.labels')
  if (isLabel || (part === 'spec' && (spec !== undefined || field in changes))) return []
  const verb = part === 'spec' ? verbs[field] : undefined
  return [
    usageError(
      `${manifest.shown}: ${subject}: ${differenceText(difference)} cannot be applied from a manifest`,
      verb ? `keelson ${verb} changes it` : 'the field is immutable',
    ),
  ]
}
