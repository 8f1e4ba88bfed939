/**
 * Derives the tenant hierarchy from namespace names: "tenant-a-b" belongs to b, whose parent has
 * "tenant-a". Names have no dashes for that reason.
 */
import {
  isTenantNamespace,
  namespaceOfTenant as namespaceOf,
  parentTenant,
  ROOT_TENANT,
  tenantOfNamespace,
} from '@keelson/shared/model'

export { isTenantNamespace, namespaceOf, tenantOfNamespace as tenantOf }

/** Name in the coordinator of the tenant that has a namespace. */
export function tenantNameOf(namespace: string): string {
  return namespace.slice(namespaceOf('').length)
}

/** Namespace of the tenant at the top. */
export const ROOT_NAMESPACE = namespaceOf(ROOT_TENANT)

/** Namespace for what a tenant owns, which is called `name` in the namespace of its parent. */
export function childNamespace(parent: string, name: string): string {
  if (parent !== ROOT_NAMESPACE) return `${parent}-${name}`
  return namespaceOf(name)
}

/** Namespace of the parent; undefined for the root. */
export function parentNamespace(namespace: string): string | undefined {
  const parent = parentTenant(tenantNameOf(namespace))
  return parent === '' ? undefined : namespaceOf(parent)
}

/** "namespace/name" of the Tenant that has a namespace. */
export function tenantObjectKey(namespace: string): string {
  return `${parentNamespace(namespace) ?? ROOT_NAMESPACE}/${namespace.slice(namespace.lastIndexOf('-') + 1)}`
}

/** Namespaces of all ancestors, the root first. */
export function ancestorNamespaces(namespace: string): readonly string[] {
  const parent = parentNamespace(namespace)
  return parent === undefined ? [] : [...ancestorNamespaces(parent), parent]
}
