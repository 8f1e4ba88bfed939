/** Finds which networks of a VMInstance are Keelson's, and so need a port. */
import type { VirtualMachine } from '@keelson/shared/api'
import { ifFound } from '@keelson/shared/errors'
import { isWithin, qualifiedName, tenantAncestry } from '@keelson/shared/model'
import { tenantOf } from '../../cluster/index.ts'
import type { ControllerContext } from '../context.ts'
import { keelsonNetworkPorts, NETWORK_ATTACHMENTS } from '../kubevirt/index.ts'
import type { VmInstance } from './definition.ts'

/** Names of all networks of an object, by their present field or the old one. */
export function instanceNetworkNames({
  networks = [],
  subnets = [],
}: VmInstance['spec']): readonly string[] {
  return (networks.length > 0 ? networks : subnets).map(({ name }) => name)
}

/**
 * Returns a function that selects the Keelson networks among the networks of a VMInstance. A
 * network attachment in the namespace hides a Keelson network of the same name, unless the VM
 * already has a port there: a new attachment must not move an interface to another network.
 */
export function createKeelsonNetworkFinder({
  api,
  cluster,
}: Pick<ControllerContext, 'api' | 'cluster'>) {
  return async (
    { metadata: { namespace }, spec }: VmInstance,
    vm: VirtualMachine | undefined,
  ): Promise<readonly string[]> => {
    const ports = new Set(vm ? keelsonNetworkPorts(vm).map(({ name }) => name) : [])
    const connected = new Set(
      vm?.spec?.interfaces.flatMap(({ name, network }) => (ports.has(name) ? network : [])),
    )

    const own: string[] = []
    for (const name of instanceNetworkNames(spec)) {
      const isOwn =
        connected.has(name) ||
        (!(await api.get(NETWORK_ATTACHMENTS, `${namespace}/${name}`)) &&
          (await canUse(cluster, tenantOf(namespace!), name)))
      if (isOwn) own.push(name)
    }

    return own
  }
}

/** Whether the tenant owns a network of this name, or one is shared with it. */
async function canUse(
  { api }: ControllerContext['cluster'],
  tenant: string,
  name: string,
): Promise<boolean> {
  for (const owner of [...tenantAncestry(tenant), '']) {
    const request = { name: qualifiedName(owner, name) }
    const { meta, spec } = (await ifFound(api.networks.getNetwork(request)))?.network ?? {}
    const isShared = spec?.sharedWithChildren && isWithin(tenant, meta?.tenant ?? '')
    if (meta && (tenant === '' || meta.tenant === tenant || isShared)) return true
  }

  return false
}
