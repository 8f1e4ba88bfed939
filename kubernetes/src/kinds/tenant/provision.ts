/** Creates a tenant's Kubernetes objects, and restores deleted ones. */
import { ifFound } from '@keelson/shared/errors'
import { digestOf, type KubeObject, NAMESPACES } from '../../api-server/index.ts'
import type { ConditionInput } from '../apps-group/index.ts'
import type { ControllerContext } from '../context.ts'
import { isManagedByKeelson } from '../published/index.ts'
import { namespaceTakenCondition } from './conditions.ts'
import type { ResolvedTenant } from './hierarchy.ts'
import { namespaceObject, tenantLabel } from './namespace.ts'
import { tenantNamespaceObjects } from './namespace-objects.ts'
import { EGRESS_POLICIES, egressPolicies, NETWORK_POLICIES } from './network.ts'
import type { GrantQuota } from './quota.ts'

/** How often it is looked whether something was taken away. */
const PERIOD_MS = 600_000
/**
 * Marks a namespace as fully set up, so that a restart need not repeat the setup for every tenant.
 */
const SETTLED = 'keelson.io/settled'

/** Remembers what was made, so that a change of a status does not make all of it again. */
export interface TenantProvisioner {
  /**
   * Returns the obstacle, or undefined if the setup is complete. Calls `moved` if the
   * `ResolvedTenant` changed.
   */
  settle(seat: ResolvedTenant, moved: () => void): Promise<ConditionInput | undefined>
  /** When it is to be looked at again, in milliseconds. */
  dueMs(namespace: string): number
  forget(namespace: string): void
}

/** One that has made nothing yet. */
export function createTenantProvisioner(
  { api, now }: Pick<ControllerContext, 'api' | 'now'>,
  grant: GrantQuota,
): TenantProvisioner {
  const made = new Map<string, { readonly seat: string; readonly at: number }>()
  return {
    async settle(seat, moved) {
      const { namespace } = seat
      const before = made.get(namespace)
      const text = JSON.stringify(seat)
      if (before?.seat === text && now() - before.at < PERIOD_MS) return undefined

      const there = await api.get(NAMESPACES, namespace)
      const isMine =
        !there ||
        isManagedByKeelson(there) ||
        tenantLabel(namespace) in (there.metadata.labels ?? {})
      if (!isMine) return namespaceTakenCondition(namespace)

      const digest = digestOfAll(seat, there?.metadata.uid)
      if (!before && there?.metadata.annotations?.[SETTLED] === digest) {
        // Not all of them come back at the same time.
        const ageMs = Number.parseInt(digest.slice(0, 8), 16) % PERIOD_MS
        made.set(namespace, { seat: text, at: now() - ageMs })
        return undefined
      }

      const { metadata } = await api.apply<KubeObject>(NAMESPACES, namespaceObject(seat))

      // No permissions are granted before the quota exists.
      await grant(namespace)

      for (const { isOptional, kind, object } of tenantNamespaceObjects(seat, metadata.uid!)) {
        const applied = api.apply(kind, object)
        await (isOptional ? ifFound(applied) : applied)
      }

      if (there) await removeSparePolicies(api, seat)

      const annotations = { [SETTLED]: digestOfAll(seat, metadata.uid) }
      await api.patch(NAMESPACES, namespace, { metadata: { annotations } })
      made.set(namespace, { seat: text, at: now() })
      if (before && before.seat !== text) moved()
      return undefined
    },
    dueMs: (namespace) => (made.get(namespace)?.at ?? now()) + PERIOD_MS - now(),
    forget: (namespace) => void made.delete(namespace),
  }
}

async function removeSparePolicies(
  api: ControllerContext['api'],
  seat: ResolvedTenant,
): Promise<void> {
  const wanted = egressPolicies(seat).map(({ object }) => object.metadata.name)
  for (const name of EGRESS_POLICIES.filter((one) => !wanted.includes(one))) {
    const spare = await api.get(NETWORK_POLICIES, `${seat.namespace}/${name}`)
    if (spare && isManagedByKeelson(spare)) await api.remove(NETWORK_POLICIES, spare)
  }
}

/** Stands for everything that is made, by this version or by one that makes the same. */
function digestOfAll(seat: ResolvedTenant, uid = ''): string {
  return digestOf([namespaceObject(seat), tenantNamespaceObjects(seat, uid)])
}
