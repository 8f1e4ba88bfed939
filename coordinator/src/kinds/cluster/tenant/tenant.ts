/** Creates, updates and deletes tenants. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  checkLabels,
  parentTenant,
  ROOT_TENANT,
  sameData,
  type TenantSpec,
} from '@keelson/shared/model'
import {
  type Amounts,
  allowedClasses,
  amountsOf,
  createDraft,
  type Draft,
  deletingTenantOf,
  type RecordTypes,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { refuseKubernetesOwned } from '../../common/kubernetes-owned.ts'
import {
  checkVersion,
  describeDifferences,
  newMeta,
  refuseConflictingSpec,
  refuseStillDeleting,
  requireFound,
} from '../../common/lookup.ts'
import { refuseOccupied, refusePrecondition } from '../../common/refuse.ts'
import { createTenantCommand } from './admit.ts'
import { NO_AMOUNTS, withoutUsageTotals } from './present.ts'
import { formatQuotaAmount, quotaKeyLabel, refuseOverQuota } from './quota.ts'
import { checkQuotaNames } from './quota-names.ts'

/** Returns the named tenant, or throws NOT_FOUND. */
export function findTenant(state: StateView, name: string): RecordTypes['tenant'] {
  return requireFound(state.table('tenant').get(name), 'tenant', name)
}

/** Returns the tenant that a request gives something to. NOT_FOUND says how to create it. */
export function requireTenant(state: StateView, name: string): RecordTypes['tenant'] {
  const tenant = state.table('tenant').get(name)
  if (tenant) return tenant

  throw new KeelsonError('NOT_FOUND', `tenant "${name}" does not exist`, {
    details: [`check the spelling, or create it: ${createTenantCommand(name)}`],
  })
}

/** The same check, except that during an upgrade from 0.1.0 no owner can have a record yet. */
export function checkOwner(state: StateView, name: string): void {
  const hasRecords = state.table('tenant').has(ROOT_TENANT)
  const ownsResources = state.tenancy.standing(name).direct.size > 0
  if (hasRecords || !ownsResources) requireTenant(state, name)
}

/** Creates a tenant under an existing parent. Repeating the same request changes nothing. */
export function decideCreateTenant(state: StateView, command: CommandOf<'CreateTenant'>): Decision {
  const { kubernetes, labels, name, spec, stamp } = command
  const draft = createDraft(state, stamp)
  const existing = state.table('tenant').get(name)
  if (existing) {
    const deleting = deletingTenantOf(state, name)
    if (deleting !== undefined) refuseStillDeleting('tenant', deleting)

    // Only the keys of the second object are compared. List the optional fields explicitly, so that
    // omitting a field that the existing tenant has counts as a difference.
    const differences = describeDifferences<object>(existing.spec, {
      isolationLevel: undefined,
      maxPriority: undefined,
      interfaceLimitBitsPerSecond: undefined,
      ...spec,
    })
    if (differences.length > 0) refuseConflictingSpec('tenant', name, differences)

    if (kubernetes && kubernetes.uid !== existing.meta.kubernetes?.uid) {
      refuseConflictingSpec('tenant', name, ['it does not belong to this Kubernetes object'])
    }

    return draft.decision({ name })
  }

  requireTenant(state, spec.parent)

  const noPreviousQuota: Amounts = new Map()
  checkQuota(state, name, noPreviousQuota, amountsOf(spec.quota))
  checkClasses(state, spec)

  const meta = { ...newMeta(name, labels, stamp), ...(kubernetes && { kubernetes }) }
  putTenant(draft, { meta, spec, status: withoutUsageTotals(), origin: 'Created' })
  draft.event('Normal', 'TenantCreated', `tenant/${name}`, `below ${spec.parent}`)
  return draft.decision({ name })
}

function putTenant(draft: Draft, tenant: RecordTypes['tenant']): void {
  draft.put('tenant', tenant.meta.name, tenant)
}

/**
 * Throws if changing a tenant's quota from `before` to `after` needs more than its ancestors'
 * quotas have left. The root tenant has no parent, and is not checked.
 */
function checkQuota(state: StateView, name: string, before: Amounts, after: Amounts): void {
  const parent = parentTenant(name)
  if (parent === '') return

  checkQuotaNames(state, name, before, after)

  for (const [key, quota] of after) {
    // The parent is charged the child's quota or the child's usage, whichever is higher.
    const usage = state.tenancy.load(name, key)
    const increase = Math.max(quota, usage) - Math.max(before.get(key) ?? 0, usage)
    if (increase > 0) refuseOverQuota(state, parent, key, increase)
  }
}

/** The allowed storage classes must exist, and must be allowed for the parent too. */
function checkClasses(state: StateView, { allowedStorageClasses, parent }: TenantSpec): void {
  for (const name of allowedStorageClasses) requireFound(state.classes.get(name), 'class', name)
  if (parent === '') return

  const allowed = allowedClasses(state, parent)
  const forbidden = allowed && allowedStorageClasses.find((name) => !allowed.has(name))
  if (forbidden !== undefined) {
    refusePrecondition(`tenant "${parent}" and its descendants may not use class "${forbidden}"`)
  }
}

/** Updates labels and spec. A quota may be set below the usage, which blocks only new resources. */
export function decideUpdateTenant(state: StateView, command: CommandOf<'UpdateTenant'>): Decision {
  const { kubernetes, name, removeLabels, setLabels, stamp } = command
  const before = findTenant(state, name)

  // If Kubernetes manages the tenant, its spec cannot be edited directly. A command that names a
  // Kubernetes object is exempt, and makes that object the tenant's manager.
  if (command.spec && !kubernetes) refuseKubernetesOwned('tenant', before.meta, stamp, 'edit')

  checkVersion('tenant', name, before.meta, command.expectedResourceVersion)

  const labels: Record<string, string> = { ...before.meta.labels, ...setLabels }
  for (const key of removeLabels) delete labels[key]
  checkLabels(labels)

  const spec = command.spec ?? before.spec
  const oldQuota = amountsOf(before.spec.quota)
  const newQuota = amountsOf(spec.quota)
  checkQuota(state, name, oldQuota, newQuota)
  checkClasses(state, spec)

  const draft = createDraft(state, stamp)
  const isSpecChanged = !sameData(before.spec, spec)
  const generation = before.meta.generation + (isSpecChanged ? 1 : 0)
  const meta = { ...before.meta, labels, generation, ...(kubernetes && { kubernetes }) }
  const isConfirmed = command.confirm && before.origin === undefined
  if (!isSpecChanged && !isConfirmed && describeDifferences(before.meta, meta).length === 0) {
    return draft.decision({ name })
  }

  putTenant(draft, { ...before, meta, spec, ...(isConfirmed && { origin: 'Confirmed' }) })

  const excesses = [...newQuota].flatMap(([key, quota]) => {
    const usage = state.tenancy.load(name, key)
    const excess = usage - quota
    return excess > 0
      ? `usage of ${quotaKeyLabel(key)} exceeds the quota by ${formatQuotaAmount(key, excess)}`
      : []
  })

  const message =
    excesses.length > 0
      ? `${excesses.join(', ')}: existing resources are kept, new ones are blocked`
      : ''

  const type = excesses.length > 0 ? 'Warning' : 'Normal'
  draft.event(type, 'TenantUpdated', `tenant/${name}`, message || `generation ${generation}`)
  return draft.decision({ name })
}

const MAX_LISTED = 3

/** Deletes a tenant, unless it has children or `owned` lists any of its objects. */
export function decideDeleteTenant(
  state: StateView,
  command: CommandOf<'DeleteTenant'>,
  owned: readonly string[],
): Decision {
  const { force, name, stamp } = command
  if (name === ROOT_TENANT) refusePrecondition('the root tenant cannot be deleted')

  const { meta } = findTenant(state, name)
  const help = `if the Kubernetes cluster no longer exists: keelson tenant delete ${name} --force`
  if (!force) refuseKubernetesOwned('tenant', meta, stamp, 'delete', help)

  const children = [...state.tenancy.childrenOf(name)]
  const remedy = `delete those first, or all at once: keelson tenant delete ${name} --cascade`
  if (children.length > 0) {
    refuseOccupied(`tenant "${name}" has children: ${listNames(children)}`, remedy)
  }

  if (owned.length > 0) refuseOccupied(`tenant "${name}" owns ${listNames(owned)}`, remedy)

  const draft = createDraft(state, stamp)
  draft.remove('tenant', name)
  draft.event('Normal', 'TenantDeleted', `tenant/${name}`, 'deleted')
  return draft.decision({ name })
}

function listNames(names: readonly string[]): string {
  const more = names.length - MAX_LISTED
  return `${names.slice(0, MAX_LISTED).join(', ')}${more > 0 ? ` and ${more} more` : ''}`
}

/** The message of the event that tells of a tenant which no request created. */
export const IMPLICIT_TENANT_MESSAGE = 'for existing resources that name it'

/** Creates records, without a quota, for the root and for owners in data of earlier releases. */
export function decideMakeTenants(state: StateView, command: CommandOf<'MakeTenants'>): Decision {
  const draft = createDraft(state, command.stamp)
  for (const { name, uid } of command.tenants) {
    if (state.table('tenant').has(name)) continue

    const spec: TenantSpec = {
      parent: parentTenant(name),
      quota: NO_AMOUNTS,
      nodeSelector: '',
      allowedStorageClasses: [],
    }

    putTenant(draft, {
      meta: newMeta(name, {}, { ...command.stamp, uid }),
      spec,
      status: withoutUsageTotals(),
    })

    const message = name === ROOT_TENANT ? 'the first' : IMPLICIT_TENANT_MESSAGE
    draft.event('Normal', 'TenantCreated', `tenant/${name}`, message)
  }

  return draft.decision({ name: '' })
}
