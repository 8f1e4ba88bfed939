/**
 * Resolves what a tenant gets from its position in the tree: its namespace, DNS domain (`host`) and
 * inherited services.
 */

import {
  ancestorNamespaces,
  childNamespace,
  isTenantNamespace,
  parentNamespace,
  tenantObjectKey,
} from '../../cluster/index.ts'
import type { AppObject } from '../apps-group/index.ts'
import type { Direction } from './group-limits.ts'
import type { EnforcedTenantSpec } from './spec.ts'
import type { Surroundings } from './surroundings.ts'

/** Services that one tenant runs for those below it. */
export const INHERITED_SERVICES = ['etcd', 'gateway', 'ingress', 'monitoring', 'seaweedfs'] as const
type Service = (typeof INHERITED_SERVICES)[number]

/** A Tenant; whatever else its spec has is for others. */
export interface Tenant extends AppObject {
  readonly spec: EnforcedTenantSpec &
    Readonly<Partial<Record<Service, boolean>>> & {
      readonly computeplane?: boolean
      readonly host?: string
      readonly isolated?: boolean
      readonly schedulingClass?: string
    }
}

/** A tenant's position in the tree, and what it inherits. */
export interface ResolvedTenant {
  readonly namespace: string
  /** Namespaces of its ancestors, the root first. */
  readonly ancestors: readonly string[]
  /** The DNS domain of its services; empty if no ancestor has one. */
  readonly host: string
  /** Namespaces of those whose services it uses. */
  readonly services: Readonly<Partial<Record<Service, string>>>
  readonly schedulingClass: string
  /** The namespace of the topmost suspended tenant, among this one and its ancestors. */
  readonly suspendedFrom?: string | undefined
  readonly surroundings?: Surroundings
  /** The directions that any of its security groups restricts. */
  readonly groupLimits?: readonly Direction[]
}

/** Tenants by "namespace/name". */
export type Tenants = ReadonlyMap<string, Tenant>

/** Namespace for what a tenant owns. */
export function namespaceOfTenant({ metadata }: Tenant): string {
  return childNamespace(metadata.namespace!, metadata.name)
}

/** Undefined while an ancestor is missing. */
export function resolveTenant(tenant: Tenant, tenants: Tenants): ResolvedTenant | undefined {
  const namespace = namespaceOfTenant(tenant)
  if (!isTenantNamespace(namespace)) return undefined

  const parent = parentNamespace(namespace)
  const above = parent === undefined ? undefined : tenants.get(tenantObjectKey(parent))
  const parentSeat = above && resolveTenant(above, tenants)
  if (parent !== undefined && !parentSeat) return undefined

  const { spec } = tenant
  const own = INHERITED_SERVICES.filter((name) => spec[name]).map((name) => [name, namespace])
  const derived = parentSeat?.host ? `${tenant.metadata.name}.${parentSeat.host}` : ''
  return {
    namespace,
    ancestors: ancestorNamespaces(namespace),
    host: spec.host || derived,
    services: { ...parentSeat?.services, ...Object.fromEntries(own) },
    // What the operator gave to a tenant holds for all below it.
    schedulingClass: parentSeat?.schedulingClass || spec.schedulingClass || '',
  }
}

/** A tenant whose domain equals or overlaps another's. */
export interface DomainConflict {
  readonly host: string
  readonly namespace: string
}

/**
 * The tenant that had an overlapping domain first. Ancestors do not count, because they delegate
 * subdomains.
 */
export function findDomainConflict(
  tenant: Tenant,
  seat: ResolvedTenant,
  tenants: Tenants,
): DomainConflict | undefined {
  if (seat.host === '') return undefined

  const touches = (host: string) => isWithin(host, seat.host) || isWithin(seat.host, host)

  /** By namespace: thousands share a parent, and each of them is compared with all others. */
  const hosts = new Map<string, string>()
  for (const other of tenants.values()) {
    const { name, namespace: parent = '' } = other.metadata
    const above = hosts.get(parent) ?? hostIn(parent, tenants)
    hosts.set(parent, above)
    if (!touches(other.spec.host || `${name}.${above}`)) continue

    const namespace = namespaceOfTenant(other)
    if (isInLine(namespace, seat.namespace) || !isOlder(other, tenant)) continue

    const host = resolveTenant(other, tenants)?.host
    if (host && touches(host)) return { host, namespace }
  }

  return undefined
}

/** The DNS domain of the tenant that owns a namespace; empty for none. */
function hostIn(namespace: string, tenants: Tenants): string {
  const tenant = isTenantNamespace(namespace) && tenants.get(tenantObjectKey(namespace))
  return (tenant && resolveTenant(tenant, tenants)?.host) || ''
}

function isInLine(one: string, other: string): boolean {
  return (
    one === other ||
    ancestorNamespaces(one).includes(other) ||
    ancestorNamespaces(other).includes(one)
  )
}

function isWithin(host: string, other: string): boolean {
  return host === other || host.endsWith(`.${other}`)
}

function isOlder(one: Tenant, other: Tenant): boolean {
  const [a, b] = [one, other].map(
    ({ metadata }) => `${metadata.creationTimestamp ?? ''} ${metadata.uid ?? ''}`,
  )

  return a! < b!
}
