/**
 * Mirrors tenants created in Keelson into Kubernetes as read-only Tenant objects, on which other
 * objects can build.
 */
import { ifFound } from '@keelson/shared/errors'
import { sameData } from '@keelson/shared/model'
import { NAMESPACES } from '../../api-server/index.ts'
import { namespaceOf, ROOT_NAMESPACE, tenantNameOf, tenantObjectKey } from '../../cluster/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { MANAGED_BY_LABEL } from '../published/index.ts'
import { KIND } from './definition.ts'
import type { Tenant } from './hierarchy.ts'
import { DELETION_ALLOWED, GUARDED_MARKER, READ_ONLY_MARKER } from './policies.ts'
import { toObjectSpec } from './spec.ts'

/** For what others have to do first. */
const SOON_MS = 2_000

/** Whether an object only shows what was made in Keelson. */
export function isReadOnly({ metadata }: Tenant): boolean {
  return metadata.labels?.[READ_ONLY_MARKER] !== undefined
}

/** Creates the controller; its keys are namespaces of tenants. */
export function createTenantPublisher({
  api,
  cluster,
  objects,
  tell,
}: ControllerContext): Controller {
  const tenants = objects<Tenant>(KIND)
  return {
    name: 'tenants of Keelson',
    follow: (look) => cluster.tenants.onChange((name) => look(namespaceOf(name))),
    async reconcile(namespace) {
      await tenants.listed
      const record = cluster.tenants.all().get(tenantNameOf(namespace))
      const seen = tenants.all().get(tenantObjectKey(namespace))
      if (seen && !isReadOnly(seen)) return undefined

      if (record && !record.meta!.kubernetes && namespace !== ROOT_NAMESPACE) {
        const [parent = '', name = ''] = tenantObjectKey(namespace).split('/')
        const spec = toObjectSpec(record.spec!)
        if (seen && sameData({ ...seen.spec, ...spec }, seen.spec)) return undefined

        const labels = { ...MANAGED_BY_LABEL, [READ_ONLY_MARKER]: 'true' }

        // Its parent's namespace comes first.
        const made = api.apply(KIND, {
          metadata: { name, namespace: parent, labels },
          spec,
        })

        return (await ifFound(made)) ? undefined : SOON_MS
      }

      if (!record && seen) {
        const label = (name: string, value: string | null) => ({
          metadata: { labels: { [name]: value } },
        })

        // Without the label it would be taken for one to keep here.
        await api.patch(KIND, tenantObjectKey(namespace), label(READ_ONLY_MARKER, DELETION_ALLOWED))
        await api.remove(KIND, seen)

        // Only who made it knows whether something in it is needed.
        await ifFound(api.patch(NAMESPACES, namespace, label(GUARDED_MARKER, null)))
        tell({
          object: { ...NAMESPACES, metadata: { name: namespace } },
          type: 'Normal',
          reason: 'TenantGone',
          message:
            'its tenant was deleted in Keelson: delete this namespace if it is no longer needed',
        })
      }

      return undefined
    },
  }
}
