// Made of keelson/v1/network.proto by `make gen`.
import { type Condition, type ObjectMeta } from './common.ts'
import { type PortReading } from './hardware.ts'

/** Network type. */
export type NetworkKind = 'Vxlan' | 'Geneve' | 'Vlan' | 'Flat'

/** Lifecycle phase of a network. */
export type NetworkPhase = 'Pending' | 'Ready' | 'Degraded' | 'Deleting'

/** Maps a physical network to a bridge on selected nodes. */
export interface BridgeMapping {
  /** Nodes whose labels match this Kubernetes selector; empty matches all. */
  readonly nodeSelector: string
  /**
   * Open vSwitch bridge on these nodes, such as "br-public". It must exist and is never changed,
   * unless Keelson made it.
   */
  readonly bridge: string
}

/** A route to a destination through a next hop. */
export interface Route {
  /** Destination, such as "10.30.0.0/16". */
  readonly destination: string
  /** Address of the next hop, within the subnet. */
  readonly nextHop: string
}

/** DHCP options. Each node serves its own VMs, so there is no central DHCP server. */
export interface DhcpOptions {
  /** How long a lease lasts, in seconds; 0 means 3600. */
  readonly leaseSeconds: number
  /** Addresses of name servers. */
  readonly dnsServers: readonly string[]
  /** Search domains. */
  readonly searchDomains: readonly string[]
  /** Addresses of NTP servers. */
  readonly ntpServers: readonly string[]
  /** Routes besides the default one. */
  readonly routes: readonly Route[]
}

/** An IPv4 or IPv6 subnet. */
export interface Subnet {
  /**
   * Network and prefix length, such as "10.20.0.0/24"; must not overlap another subnet of a network
   * the tenant can use.
   */
  readonly cidr: string
  /** Address of the gateway within cidr; empty for none. */
  readonly gateway: string
  /**
   * Ranges or addresses excluded from allocation, such as "10.20.0.1-10.20.0.9". The gateway is
   * always excluded.
   */
  readonly excludedRanges: readonly string[]
  /** DHCP options; absent disables DHCP. */
  readonly dhcp?: DhcpOptions
}

/** An upstream BGP router. */
export interface BgpPeer {
  /** IPv4 or IPv6 address. Either kind of session carries the routes of both families. */
  readonly address: string
  /** AS number. */
  readonly asn: number
}

/** BGP sessions from nodes to upstream routers. No route is imported. */
export interface BgpSettings {
  /** AS number of the nodes. */
  readonly asn: number
  /** Upstream routers; at least one. Every speaker connects to each. */
  readonly peers: readonly BgpPeer[]
  /**
   * Kubernetes label selector for the nodes that are speakers; empty selects the nodes that have
   * the network's bridge.
   */
  readonly nodeSelector: string
  /** Detects failed sessions with BFD. */
  readonly bfd: boolean
  /** The peers are not on a subnet of the speakers. Excludes bfd. */
  readonly multihop: boolean
}

/**
 * Desired state of a network. The kind, the segment and the IP families of the subnets are
 * immutable.
 */
export interface NetworkSpec {
  /** Network type. */
  readonly kind: NetworkKind
  /** GENEVE: 1 to 16777215, unique in the cluster; 0 lets the coordinator choose. */
  readonly vni: number
  /** VLAN: 1 to 4094, unique on the physical network; 0 lets the coordinator choose. */
  readonly vlanId: number
  /** VLAN and FLAT: name of the physical network, such as "public"; empty for tunnels. */
  readonly physicalNetwork: string
  /**
   * VLAN and FLAT: uplink bridges by node. The first matching entry applies, and a node without a
   * match cannot reach the network. Empty uses the nodes' hardware profiles.
   */
  readonly bridgeMappings: readonly BridgeMapping[]
  /** At most one IPv4 and one IPv6 subnet. Without subnets, Keelson does no IPAM. */
  readonly subnets: readonly Subnet[]
  /**
   * MTU in bytes, 1280 to 9216; 0 means 1442 for overlay and 1500 for external networks, which fits
   * a link MTU of 1500. With encryption in transit, overlays default to 1382.
   */
  readonly mtuBytes: number
  /** Whether ports may send from other MAC and IP addresses than their own. */
  readonly allowSpoofing: boolean
  /** Whether ports are kept from each other and reach only the gateway. */
  readonly isolatePorts: boolean
  /** Whether descendant tenants may attach VMs. */
  readonly sharedWithChildren: boolean
  /**
   * DNS domain for VM names, such as "shop.internal". Each node answers forward and reverse
   * queries. Empty for none.
   */
  readonly domain?: string
  /** Enables the metadata service at 169.254.169.254. */
  readonly metadata?: boolean
  /**
   * Publishes the VMs of all tenants in domain. By default, only the owner's VMs are published, and
   * each other tenant resolves its VMs in a private search domain.
   */
  readonly shareNames?: boolean
  /**
   * VLAN and FLAT: ranges that the upstream router forwards to Keelson's routers, such as
   * "2001:db8:100::/48". Overlay networks get a /64 from the IPv6 ranges. Floating IPs and load
   * balancers get their addresses from the IPv4 ranges, if there are any.
   */
  readonly routedRanges?: readonly string[]
  /** VLAN and FLAT: announces the allocated parts of routed_ranges; absent for static routing. */
  readonly bgp?: BgpSettings
  /**
   * GENEVE: external network whose routed ranges provide this network's IPv6 subnet. Without an
   * IPv6 entry in subnets, a free /64 is added there. An empty text releases the prefix. If the
   * field is absent, the network keeps the prefix as long as it has that subnet.
   */
  readonly ipv6From?: string
  /**
   * GENEVE: guests derive their IPv6 address from their MAC address (SLAAC with EUI-64) instead of
   * using DHCPv6. The IPv6 subnet must be a /64.
   */
  readonly slaac?: boolean
  /**
   * VLAN and FLAT: the tenants that share the network cannot attach VMs to it. They reach it only
   * through their routers, floating IPs and load balancers.
   */
  readonly routersOnly?: boolean
}

/** A network on one node. */
export interface NetworkNode {
  /** Node. */
  readonly node: string
  /** Bridge it is on. */
  readonly bridge: string
  /** Whether it works. */
  readonly ready: boolean
  /** Problem reported by the node, if any. */
  readonly message: string
}

/** How many addresses of a subnet are taken. */
export interface SubnetUsage {
  /** The subnet. */
  readonly cidr: string
  /** Allocatable addresses, capped at 9007199254740991 (2^53-1). */
  readonly totalAddresses: number
  /** Allocated addresses. */
  readonly usedAddresses: number
}

/** A node that announces routes by BGP. */
export interface BgpSpeaker {
  /** Node. */
  readonly node: string
  /** Whether at least one of its sessions is established. */
  readonly announcing: boolean
  /** Which sessions are down, and why; empty if all are established. */
  readonly message: string
  /** Addresses from which it connects to directly connected peers. */
  readonly addresses?: readonly string[]
}

/** Observed state of a network. */
export interface NetworkStatus {
  /** Lifecycle phase of the network. */
  readonly phase: NetworkPhase
  /** "Ready" and its reason. */
  readonly conditions: readonly Condition[]
  /** VNI in use; 0 if it has none. */
  readonly vni: number
  /** VLAN in use; 0 if it has none. */
  readonly vlanId: number
  /** MTU in bytes. */
  readonly mtuBytes: number
  /** Nodes with an attached VM, sorted by name. */
  readonly nodes: readonly NetworkNode[]
  /** Number of nodes that can carry the network. */
  readonly reachableNodeCount: number
  /** Ports of VMs. */
  readonly portCount: number
  /** Addresses in each subnet, in the order of the spec. */
  readonly subnets: readonly SubnetUsage[]
  /** Usage of each routed range: addresses for IPv4, and /64 prefixes for IPv6. */
  readonly routedRanges?: readonly SubnetUsage[]
  /** Nodes that announce the routed ranges, sorted by name. Empty for tenants. */
  readonly bgpSpeakers?: readonly BgpSpeaker[]
  /** Whether a BGP password is stored. */
  readonly hasBgpPassword?: boolean
}

/** A layer 2 network with the addresses on it. */
export interface Network {
  /** Resource metadata. */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: NetworkSpec
  /** Observed state. */
  readonly status: NetworkStatus
}

/** A VM's interface, seen from the network. */
export interface NetworkPort {
  /** VM. */
  readonly virtualMachine: string
  /** Name of the interface in the VM. */
  readonly interface: string
  /** Node it is on; empty while the VM is not placed. */
  readonly node: string
  /** MAC address, unique in the network. */
  readonly macAddress: string
  /** Addresses, unique in the network; kept while the interface exists, wherever the VM moves. */
  readonly ipAddresses: readonly string[]
  /** Value for `external_ids:iface-id` that binds an Open vSwitch interface to this port. */
  readonly id?: string
  /** Latest traffic counters; absent until the node reports them. */
  readonly reading?: PortReading
}

/** One step of a trace. */
export interface TraceStep {
  /** Resource, such as "security-group/web" or "node/n1". */
  readonly subject: string
  /** Whether the traffic passes this step. */
  readonly passes: boolean
  /** Human-readable reason. */
  readonly message: string
}
