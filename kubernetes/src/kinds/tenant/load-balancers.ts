/**
 * Opens tenants' Services to clients outside the pod network: to everyone for an ordinary load
 * balancer, and only to the tenant's own VMs for a Service with the label `keelson.io/vm-access`.
 */
import { sameData } from '@keelson/shared/model'
import { type KubeObject, SERVICES } from '../../api-server/index.ts'
import { type Cluster, tenantNameOf } from '../../cluster/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { isManagedByKeelson, MANAGED_BY_LABEL } from '../published/index.ts'
import { readSettings } from '../settings/index.ts'
import type { Direction } from './group-limits.ts'
import { watchGroupLimits } from './group-limits.ts'
import { NETWORK_POLICIES, unrestrictedPods } from './network.ts'

const VM_ACCESS = 'keelson.io/vm-access'
const POLL_MS = 5_000
/** An empty list of ranges would admit everyone. */
const DENY_ALL_RANGES = ['255.255.255.255/32']

interface Service extends KubeObject {
  readonly spec: {
    readonly type?: string
    readonly selector?: Readonly<Record<string, string>>
    readonly ports?: readonly { readonly protocol: string; readonly targetPort: number | string }[]
    readonly loadBalancerSourceRanges?: readonly string[]
  }
}

/** Keeps the source ranges of Services for VMs equal to the addresses of the tenant's routers. */
export function createVmAccessController({ api, cluster, objects }: ControllerContext): Controller {
  const services = objects<Service>(SERVICES)

  return {
    name: 'vm-access',
    follow: (look) => services.onChange(look),
    async reconcile(key) {
      const service = services.all().get(key)
      if (!service || !isOfTenant(service) || service.metadata.labels?.[VM_ACCESS] !== 'true') {
        return undefined
      }

      const ranges = await sourceRanges(cluster, tenantNameOf(service.metadata.namespace!))
      if (!sameData(ranges, service.spec.loadBalancerSourceRanges)) {
        // One write, so it is never an open load balancer. A node port would ignore the ranges.
        const spec = {
          type: 'LoadBalancer',
          loadBalancerSourceRanges: ranges,
          allocateLoadBalancerNodePorts: false,
        }

        await api.patch(SERVICES, key, { spec })
      }

      return POLL_MS
    },
  }
}

async function sourceRanges({ api }: Cluster, tenant: string): Promise<readonly string[]> {
  const { routers } = await api.routers.listRouters({ tenant, pageSize: 1_000 })
  const addresses = routers
    .filter(({ meta }) => meta!.tenant === tenant)
    .flatMap(({ status }) => [
      status!.exitAddress,
      ...status!.floatingAddresses.map(({ address }) => address),
    ])
    .filter((address) => address !== '')

  return addresses.length > 0 ? addresses.map((address) => `${address}/32`).sort() : DENY_ALL_RANGES
}

/**
 * Gives each load balancer a NetworkPolicy for clients with private addresses, which the tenant's
 * own policies take for pods. It needs the setting `podSubnet`, which `platform install` writes.
 */
export function createLoadBalancerPolicyController(world: ControllerContext): Controller {
  const { api, objects } = world
  const services = objects<Service>(SERVICES)
  const groupLimits = watchGroupLimits(world)

  return {
    name: 'load-balancer-policies',
    follow(look) {
      services.onChange(look)
      groupLimits.onChange((namespace) => {
        for (const [key, { metadata, spec }] of services.all()) {
          if (metadata.namespace === namespace && spec.type === 'LoadBalancer') look(key)
        }
      })
    },
    async reconcile(key) {
      const service = services.all().get(key)
      if (!service || !isOfTenant(service)) return undefined

      const podSubnet = service.spec.type === 'LoadBalancer' && (await readSettings(api)).podSubnet
      // Without a selector, the policy would open all of the tenant's pods.
      if (podSubnet && service.spec.selector) {
        const limits = await groupLimits.in(service.metadata.namespace!)
        await api.apply(NETWORK_POLICIES, policyOf(service, podSubnet, limits))
        return undefined
      }

      const former = await api.get(NETWORK_POLICIES, `${key}.load-balancer`)
      if (former && isManagedByKeelson(former)) await api.remove(NETWORK_POLICIES, former)
      return undefined
    },
  }
}

function isOfTenant({ metadata }: Service): boolean {
  return metadata.namespace!.startsWith('tenant-')
}

function policyOf(
  { metadata, spec }: Service,
  podSubnet: string,
  groupLimits: readonly Direction[],
): KubeObject & { spec: object } {
  const { name, namespace = '', uid = '' } = metadata
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Service', name, uid }]

  // A security group alone decides who reaches its members.
  const matchExpressions = unrestrictedPods('ingress', groupLimits)
  const from = [{ ipBlock: { cidr: '0.0.0.0/0', except: [podSubnet] } }]
  const ports = spec.ports?.map(({ protocol, targetPort }) => ({ protocol, port: targetPort }))

  return {
    metadata: {
      name: `${name}.load-balancer`,
      namespace,
      labels: MANAGED_BY_LABEL,
      ownerReferences,
    },
    spec: {
      podSelector: { matchLabels: spec.selector, matchExpressions },
      policyTypes: ['Ingress'],
      ingress: [{ from, ports }],
    },
  }
}
