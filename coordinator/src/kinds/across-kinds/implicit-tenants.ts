/**
 * Handles implicit tenants. Releases before 0.6.0 accepted any name as the owner of a resource, and
 * then created that tenant and its ancestors.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { type ObjectMeta, ROOT_TENANT, tenantAncestry } from '@keelson/shared/model'
import type { RecordTypes, StateView } from '../../state/index.ts'
import { decideCreateTenant, IMPLICIT_TENANT_MESSAGE } from '../cluster/tenant/tenant.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { OWNED_KINDS } from './ownership.ts'

/** When each owner's oldest resource was created, counting those of its descendants. */
function oldestResources(state: StateView): ReadonlyMap<string, number> {
  const oldest = new Map<string, number>()
  for (const { kind } of OWNED_KINDS.values()) {
    // A backup that a scan has found has its owner and its age from elsewhere.
    if (kind === 'dataBackup') continue

    for (const { meta } of state.table(kind).values()) {
      const { createdAt, tenant = '' }: ObjectMeta = meta
      if (createdAt >= (oldest.get(tenant) ?? Infinity)) continue

      for (const name of tenantAncestry(tenant)) {
        oldest.set(name, Math.min(createdAt, oldest.get(name) ?? Infinity))
      }
    }
  }

  return oldest
}

/**
 * The tenants that should have a record but do not: the root tenant, the owners of stored
 * resources, and their ancestors. Parents come before their children.
 */
export function missingTenants(state: StateView): readonly string[] {
  const names = new Set([ROOT_TENANT, ...oldestResources(state).keys()])
  const depth = (name: string): number => tenantAncestry(name).length
  return [...names]
    .filter((name) => !state.table('tenant').has(name))
    .sort((a, b) => depth(a) - depth(b) || (a < b ? -1 : 1))
}

function hasUnknownOrigin({ meta, origin }: RecordTypes['tenant']): boolean {
  return origin === undefined && meta.name !== ROOT_TENANT && !meta.kubernetes
}

/** The unconfirmed tenants of which the stored data shows that no request created them. */
export function implicitTenants(state: StateView): readonly string[] {
  const table = state.table('tenant')
  const candidates = [...table.values()].filter(hasUnknownOrigin)
  if (candidates.length === 0) return []

  const oldest = oldestResources(state)
  const announcedAt = new Map<string, number>()
  for (const { message, subject, time } of state.table('event').values()) {
    if (message === IMPLICIT_TENANT_MESSAGE) announcedAt.set(subject, time)
  }

  // One transaction created an owner and its ancestors, whereas each request has its own.
  function isAsOldAsChild({ createdAt, name }: ObjectMeta): boolean {
    const children = [...state.tenancy.childrenOf(name)]
    return children.some((child) => table.get(child)?.meta.createdAt === createdAt)
  }

  return candidates
    .map(({ meta }) => meta)
    .filter(
      (meta) =>
        (oldest.get(meta.name) ?? Infinity) < meta.createdAt ||
        announcedAt.get(`tenant/${meta.name}`) === meta.createdAt ||
        isAsOldAsChild(meta),
    )
    .map(({ name }) => name)
    .sort()
}

/**
 * Creates a tenant. A request for the name of an implicit tenant is no repetition: whoever sends it
 * expects an empty tenant, and would give its tokens the resources of somebody else.
 */
export function decideCreateExplicitTenant(
  state: StateView,
  command: CommandOf<'CreateTenant'>,
): Decision {
  const { name } = command
  const existing = state.table('tenant').get(name)
  const isImplicit =
    existing?.origin === 'Confirmed' ||
    (existing && hasUnknownOrigin(existing) && implicitTenants(state).includes(name))
  if (!isImplicit) return decideCreateTenant(state, command)

  throw new KeelsonError(
    'ALREADY_EXISTS',
    `tenant "${name}" already exists: ${describeImplicitTenant(state, name)}`,
    { details: ['for a new customer, choose another name', `keelson tenant show ${name}`] },
  )
}

/** Says where an implicit tenant came from, and whose resources its tokens reach. */
export function describeImplicitTenant(state: StateView, name: string): string {
  const [child, ...others] = [...state.tenancy.childrenOf(name)].sort()
  if (child === undefined) return 'it was created because a resource named it as its owner'

  const more = others.length > 0 ? ` and ${others.length} more` : ''
  return `it was created implicitly, and its tokens reach the resources of "${child}"${more}`
}
