/** Reconciles the Secrets and the Service of a VMInstance. */

import { isCode } from '@keelson/shared/errors'
import { type ObjectKind, SECRETS, SERVICES } from '../../api-server/index.ts'
import { cachedRequest } from '../app/index.ts'
import type { ControllerContext } from '../context.ts'
import { createApplier } from '../kubevirt/index.ts'
import { isManagedByKeelson } from '../published/index.ts'
import { VM_INSTANCES } from '../vm-disk/index.ts'
import type { VmInstance } from './definition.ts'
import { buildSecrets, buildService, type Service } from './objects.ts'

const DAEMON_SETS: ObjectKind = {
  apiVersion: 'apps/v1',
  kind: 'DaemonSet',
  plural: 'daemonsets',
  namespaced: true,
}

/** Whether the cluster runs cozy-proxy, which maps an external address to a VM with 1:1 NAT. */
function hasProxy(world: Pick<ControllerContext, 'api' | 'now'>): Promise<boolean> {
  const query = { labelSelector: 'app.kubernetes.io/name=cozy-proxy' }
  return cachedRequest(world, 'cozy-proxy', async () => {
    try {
      return (await world.api.list(DAEMON_SETS, { query })).length > 0
    } catch (error) {
      // The RBAC of earlier releases does not allow the request; their Services stay as they are.
      if (isCode(error, 'PERMISSION_DENIED')) return true
      throw error
    }
  })
}

/** Makes the function that keeps them. */
export function createCompanionReconciler(world: Pick<ControllerContext, 'api' | 'now' | 'tell'>) {
  const { api } = world
  const apply = createApplier(world)

  return async (instance: VmInstance): Promise<void> => {
    for (const secret of buildSecrets(instance)) await apply(SECRETS, secret)
    const { external, externalMethod } = instance.spec
    const isProxied = external === true && (await hasProxy(world))
    if (external && externalMethod === 'WholeIP' && !isProxied) {
      world.tell({
        object: { ...VM_INSTANCES, metadata: instance.metadata },
        type: 'Warning',
        reason: 'NoProxy',
        message: 'only externalPorts are reachable: install cozy-proxy to use WholeIP',
      })
    }

    const service = buildService(instance, isProxied)
    try {
      await apply(SERVICES, service)
    } catch (error) {
      if (!isCode(error, 'INVALID_ARGUMENT')) throw error

      // A Service cannot change between an in-cluster name and an external address, so it is
      // recreated.
      const { name, namespace } = service.metadata
      const seen = await api.get<Service>(SERVICES, `${namespace}/${name}`)
      if (!seen || !isManagedByKeelson(seen) || seen.spec.type === service.spec.type) throw error

      await api.remove(SERVICES, seen)
      await apply(SERVICES, service)
    }
  }
}
