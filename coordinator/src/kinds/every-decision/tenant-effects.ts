/** Works out the findings about tenants that a request causes. */
import { type Effect, isWithin, type ObjectMeta, tenantAncestry } from '@keelson/shared/model'
import type { RecordKind, StateView, Write } from '../../state/index.ts'
import { whyInvalid } from '../across-kinds/stored-rules.ts'
import {
  describeUsage,
  highUsages,
  missingClasses,
  verdictOnUsages,
} from '../cluster/tenant/warning-signs.ts'

/** The kinds that a tenant's restrictions apply to, with their nouns. */
const RESTRICTED = { router: 'router', virtualMachine: 'vm', volume: 'volume' } as const

/** The tenants whose resources, settings or allowed classes these writes change. */
export function affectedTenants(state: StateView, writes: readonly Write[]): readonly string[] {
  const tenants = writes.flatMap(({ id, kind, value }) => {
    if (kind === 'tenant') return id
    if (kind !== 'class') return (value as { meta?: ObjectMeta })?.meta?.tenant ?? []

    return [...state.table('tenant').values()]
      .filter(({ spec }) => spec.allowedStorageClasses.includes(id))
      .map(({ meta }) => meta.name)
  })

  return [...new Set(tenants)]
}

/** The findings that `tenants` and their ancestors have only in the state `after`. */
export function effectsOnTenants(
  before: StateView,
  after: StateView,
  tenants: readonly string[],
  writes: readonly Write[],
): readonly Effect[] {
  const withAncestors = [...new Set(tenants.flatMap(tenantAncestry))]

  return [
    ...withAncestors.flatMap((name) => quotaEffect(before, after, name, tenants.includes(name))),
    ...tenants.flatMap((name) => classEffect(before, after, name)),
    ...restrictedRecords(before, writes).flatMap(([kind, id]) => {
      const problem = whyInvalid(after, kind, id)
      if (problem === undefined || whyInvalid(before, kind, id) !== undefined) return []

      const subject = `${RESTRICTED[kind]}/${id}`
      return {
        subject,
        message: `${subject} is not valid after this: ${problem}`,
        finding: 'RecordInvalid',
      }
    }),
  ]
}

/** The amounts of an ancestor are not for its descendants to see. */
function quotaEffect(before: StateView, after: StateView, name: string, isOwn: boolean): Effect[] {
  const known = highUsages(before, name).map(({ key }) => key)
  const usages = highUsages(after, name).filter(({ key }) => !known.includes(key))
  if (usages.length === 0) return []

  const amounts = isOwn ? `: ${usages.map(describeUsage).join(', ')}` : ''
  const message = `Tenant ${name} ${verdictOnUsages(usages)} its quota after this${amounts}`
  return [{ subject: `tenant/${name}`, message, finding: 'QuotaNearlyUsed' }]
}

function classEffect(before: StateView, after: StateView, name: string): Effect[] {
  const [known = [], missing = []] = [before, after].map((state) => {
    const tenant = state.table('tenant').get(name)
    return tenant ? missingClasses(state, tenant) : []
  })

  return missing
    .filter((storageClass) => !known.includes(storageClass))
    .map((storageClass) => ({
      subject: `tenant/${name}`,
      message: `Tenant ${name} is allowed the storage class "${storageClass}", which does not exist after this`,
      finding: 'AllowedClassMissing',
    }))
}

type RecordId = readonly [kind: keyof typeof RESTRICTED, id: string]

/** The records that an administrator writes for a tenant, and those of a tenant that changes. */
function restrictedRecords(state: StateView, writes: readonly Write[]): readonly RecordId[] {
  const isRestricted = (kind: RecordKind): kind is RecordId[0] => kind in RESTRICTED

  const ownedBy = (tenant: string, kind: RecordId[0]): RecordId[] =>
    [...state.table(kind).values()]
      .filter(({ meta }) => isWithin(meta.tenant ?? '', tenant))
      .map(({ meta }) => [kind, meta.name])

  return writes.flatMap(({ id, kind, value }): RecordId[] => {
    if (isRestricted(kind)) return [[kind, id]]
    if (kind !== 'tenant') return []

    const stored = state.table(kind).get(id)
    if (!stored || stored.meta.generation === value?.meta.generation) return []

    return (Object.keys(RESTRICTED) as RecordId[0][]).flatMap((one) => ownedBy(id, one))
  })
}
