/**
 * Creates or updates the coordinator's tenant for a Tenant object, so that the coordinator tracks
 * its usage.
 */
import type { KubernetesObject, Tenant as Record } from '@keelson/shared/api'
import { ifFound, KeelsonError } from '@keelson/shared/errors'
import { sameData } from '@keelson/shared/model'
import { type Cluster, parentNamespace, ROOT_NAMESPACE, tenantNameOf } from '../../cluster/index.ts'
import { isManagedByKeelson } from '../published/index.ts'
import { KIND } from './definition.ts'
import { namespaceOfTenant, type Tenant } from './hierarchy.ts'
import { toCoordinatorSpec } from './spec.ts'

/** How the coordinator refers to a Tenant. */
function referenceTo({ metadata }: Tenant): KubernetesObject {
  const { name, namespace = '', uid = '' } = metadata
  return { kind: KIND.kind, name, namespace, uid }
}

/**
 * Syncs a Tenant object to the coordinator. Raises the coordinator's errors, and ALREADY_EXISTS if
 * a tenant of this name was created there directly.
 */
export async function syncTenantRecord({ api }: Cluster, tenant: Tenant): Promise<void> {
  const namespace = namespaceOfTenant(tenant)
  const name = tenantNameOf(namespace)
  const kubernetes = referenceTo(tenant)
  const wanted = toCoordinatorSpec(tenant.spec)
  const { tenant: record } = (await ifFound(api.tenants.getTenant({ name }))) ?? {}
  if (!record) {
    const parent = tenantNameOf(parentNamespace(namespace) ?? '')
    await api.tenants.createTenant({ kubernetes, name, spec: { parent, ...wanted } })
    return
  }

  const { kubernetes: owner, resourceVersion: expectedResourceVersion } = record.meta!
  // An object that showed it, and no longer does, was handed over.
  if (!owner && namespace !== ROOT_NAMESPACE && !isManagedByKeelson(tenant)) {
    throw new KeelsonError('ALREADY_EXISTS', `tenant "${name}" was made in Keelson`, {
      details: ['change it there, or choose another name'],
    })
  }

  const spec = { ...record.spec, ...wanted }
  if (owner?.uid === kubernetes.uid && sameData(record.spec, spec)) return

  await api.tenants.updateTenant({ expectedResourceVersion, kubernetes, name, spec })
}

/** Whether a record of the coordinator is kept by this very object. */
export function isRecordManagedBy({ meta }: Record, { metadata }: Tenant): boolean {
  return meta?.kubernetes?.uid === metadata.uid
}
