/** Finds the suspensions that apply to a namespace. */
import { isDeepStrictEqual } from 'node:util'
import type { TenantSuspension } from '@keelson/shared/api'
import type { Cluster } from './cluster.ts'
import { ancestorNamespaces, isTenantNamespace, tenantNameOf } from './tenant-tree.ts'

/** The suspensions of the namespace's tenant and of its ancestors, the topmost first. */
export function suspensionsOf({ tenants }: Cluster, namespace: string): TenantSuspension[] {
  if (!isTenantNamespace(namespace)) return []

  return [...ancestorNamespaces(namespace), namespace].map(tenantNameOf).flatMap((name) => {
    const suspension = tenants.all().get(name)?.status?.suspension

    // A descendant's record does not change when an ancestor resumes, so its copy can be stale.
    return suspension?.tenant === name ? [suspension] : []
  })
}

/** Whether a suspension keeps the VMs in the namespace stopped. */
export async function areVmsSuspended(cluster: Cluster, namespace: string): Promise<boolean> {
  const nearest = suspensionsOf(cluster, namespace).findLast(({ stopVms }) => stopVms)
  if (!nearest) return false

  // The cached flag may have come from an ancestor that was resumed since.
  const { tenant } = await cluster.api.tenants.getTenant({ name: nearest.tenant })
  return tenant?.status?.suspension?.stopVms ?? false
}

/** Calls the listener when any suspension begins, changes or ends. */
export function onSuspensionChange({ tenants }: Cluster, listener: () => void): void {
  const known = new Map([...tenants.all()].map(([name, one]) => [name, one.status?.suspension]))

  tenants.onChange((name) => {
    const suspension = tenants.all().get(name)?.status?.suspension
    if (isDeepStrictEqual(suspension, known.get(name))) return

    known.set(name, suspension)
    listener()
  })
}
