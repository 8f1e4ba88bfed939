/** The stored records of networks, routers and load balancers. */
import {
  type FloatingIp,
  isWithin,
  type LoadBalancer,
  type Network,
  type ObjectMeta,
  type Router,
  type SecurityGroup,
} from '@keelson/shared/model'

declare module '../../../state/records.ts' {
  interface RecordTypes {
    readonly network: NetworkRecord
    /** By the ID of the network. */
    readonly networkSecret: { readonly bgpPassword: string }
    readonly router: RouterRecord
    readonly floatingIp: FloatingIp
    readonly loadBalancer: LoadBalancerRecord
    readonly securityGroup: SecurityGroup
  }
}

/** Bridge that tunnels of networks end in, on every node. */
export const INTEGRATION_BRIDGE = 'br-keelson'
/** The default MTU of a network. */
export const ETHERNET_MTU = 1_500

/** A network; what its status adds up is not stored. */
export interface NetworkRecord extends Network {
  /** The tunnel key, which stays unique in the cluster while any node may use it. */
  readonly key: number
  /** The addresses that are assigned to BGP speakers, by node; absent for none. */
  readonly speakerAddresses?: Readonly<Record<string, readonly string[]>>
  /** Given out last: numbers and addresses that come back rest until all others were used. */
  readonly last: {
    readonly portKey: number
    /** By the cidr of the subnet, and as "routed-4" and "routed-6" for the routed ranges. */
    readonly addresses: Readonly<Record<string, string>>
  }
}

/** A router; whether nodes have it follows from theirs. */
export interface RouterRecord extends Router {
  /** Its own, as a network has one. */
  readonly key: number
  /** Of the network between it and its exit. */
  readonly joinKey: number
  /** Deleted routers that are still named as peers, with their owners. */
  readonly deletedPeers?: readonly { readonly name: string; readonly tenant: string }[]
  /** Its numbers in its networks, by their names. */
  readonly ports: Readonly<Record<string, number>>
  /** Source addresses of VM health checks, by network; absent if there are no checks. */
  readonly probes?: Readonly<Record<string, readonly string[]>>
  /** Endpoints that failed their health check, such as "10.1.0.2:80", by the checking node. */
  readonly silent?: Readonly<Record<string, readonly string[]>>
}

/** A load balancer; its VMs follow from their labels. */
export interface LoadBalancerRecord extends LoadBalancer {
  /** Network that its address is in. */
  readonly place: string
}

/**
 * Whether a resource that a tenant shares with its descendants reaches another tenant. The
 * administrator is above all tenants.
 */
export function isInSharingScope(tenant: string, owner: string): boolean {
  return owner === '' || isWithin(tenant, owner)
}

/** Whether a tenant may use the network, if only through routers. The administrator always may. */
export function mayUseNetwork(
  tenant: string,
  { meta, spec }: { readonly meta: ObjectMeta; readonly spec: Network['spec'] },
): boolean {
  const owner = meta.tenant ?? ''
  if (tenant === '' || tenant === owner) return true
  return spec.sharedWithChildren && isInSharingScope(tenant, owner)
}

/** Whether a tenant's VMs may attach to the network. */
export function mayAttachVms(tenant: string, network: NetworkRecord): boolean {
  const isGuest = tenant !== '' && tenant !== (network.meta.tenant ?? '')
  return mayUseNetwork(tenant, network) && !(isGuest && network.spec.routersOnly)
}
