/** What the store has of networks. */
import {
  isWithin,
  type LoadBalancer,
  type Network,
  type ObjectMeta,
  type Router,
  type SecurityGroup,
} from '@keelson/shared/model'

declare module '../../state/records.ts' {
  interface RecordTypes {
    readonly network: NetworkRecord
    readonly router: RouterRecord
    readonly loadBalancer: LoadBalancerRecord
    readonly securityGroup: SecurityGroup
  }
}

/** Bridge that tunnels of networks end in, on every host. */
export const OWN_BRIDGE = 'br-keelson'
/** Largest packet of a network that says nothing else. */
export const ETHERNET_BYTES = 1_500

/** A network; what its status adds up is not stored. */
export interface NetworkRecord extends Network {
  /** What packets are told apart by: nothing else in the cluster has it while a host may use it. */
  readonly key: number
  /** Given out last: numbers and addresses that come back rest until all others were used. */
  readonly last: {
    readonly portKey: number
    /** By the cidr of the subnet. */
    readonly addresses: Readonly<Record<string, string>>
  }
}

/** A router; whether hosts have it follows from theirs. */
export interface RouterRecord extends Router {
  /** Its own, as a network has one. */
  readonly key: number
  /** Of the network between it and its exit. */
  readonly joinKey: number
  /** Deleted routers that are still named as peers, with their owners. */
  readonly deletedPeers?: readonly { readonly name: string; readonly tenant: string }[]
  /** Its numbers in its networks, by their names. */
  readonly ports: Readonly<Record<string, number>>
  /** Where machines are asked from whether they answer, by network; absent if none is. */
  readonly probes?: Readonly<Record<string, readonly string[]>>
  /** Ends that did not answer, such as "10.1.0.2:80", by the host that has asked. */
  readonly silent?: Readonly<Record<string, readonly string[]>>
}

/** A load balancer; its machines follow from their labels. */
export interface LoadBalancerRecord extends LoadBalancer {
  /** Network that its address is in. */
  readonly place: string
}

/** Whether what a tenant shares with its children reaches another; the operator is above all. */
export function isBelow(tenant: string, owner: string): boolean {
  return owner === '' || isWithin(tenant, owner)
}

/** Whether machines of a tenant may be plugged in; the operator's may always. */
export function mayUse(
  tenant: string,
  { meta, spec }: { readonly meta: ObjectMeta; readonly spec: Network['spec'] },
): boolean {
  const owner = meta.tenant ?? ''
  if (tenant === '' || tenant === owner) return true
  return spec.sharedWithChildren && isBelow(tenant, owner)
}
