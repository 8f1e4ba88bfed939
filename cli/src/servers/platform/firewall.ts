/** Keeps pods from the nodes' services, and VMs from pods. */
import { addressOf, NAT_INTERFACE, subnetOf } from '../setup/index.ts'
import { CONTROL_PORTS, POD_INTERFACES, WORKER_PORTS } from './layout.ts'
import type { PlatformNode, PlatformPlan } from './survey.ts'

const MAX_POD_CONNECTIONS = 65_536
const PRIVATE = ['10.0.0.0/8', '100.64.0.0/10', '172.16.0.0/12', '192.168.0.0/16', '198.18.0.0/15']

/** The nftables rules of every Kubernetes node. `nodes` includes a witness. */
export function renderFirewall(
  { podNetwork, podSubnet, serviceSubnet }: PlatformPlan,
  nodes: readonly PlatformNode[],
): string {
  const pods = POD_INTERFACES[podNetwork]
  const subnets = `{ ${podSubnet}, ${serviceSubnet} }`
  const links = nodes.flatMap(({ survey }) => survey.links).filter(({ name }) => name !== pods)
  const addresses = new Set(links.flatMap((link) => link.addresses.map(addressOf)))
  const lan = new Set([...PRIVATE, ...links.flatMap((link) => link.addresses.map(subnetOf))])
  const { api, ...internal } = { ...WORKER_PORTS, ...CONTROL_PORTS }

  return `# Written by keelson platform install.
table inet keelson-kubernetes
delete table inet keelson-kubernetes
table inet keelson-kubernetes {
  set nodes {
    type ipv4_addr
    elements = { ${[...addresses].join(', ')} }
  }
  set lan {
    type ipv4_addr
    flags interval
    auto-merge
    elements = { ${[...lan].join(', ')} }
  }
  set connections {
    type ipv4_addr
    flags dynamic
  }
  chain input {
    type filter hook input priority filter - 1
    iifname "${pods}" goto pod_to_node
    iifname != "lo" ip saddr ${podSubnet} goto pod_to_node
  }
  chain forward {
    type filter hook forward priority filter - 1
    # NetworkPolicies cover only the pods' IPv4 addresses.
    iifname "${pods}" meta nfproto ipv6 drop
    iifname "${pods}" ip saddr != ${podSubnet} drop
    # One pod must not fill the node's conntrack table.
    iifname "${pods}" ct state new add @connections { ip saddr ct count over ${MAX_POD_CONNECTIONS} } drop
    iifname "${pods}" ip daddr 169.254.0.0/16 drop
    iifname "${pods}" ip daddr @nodes goto pod_to_node
    # kube-router applies no policy to pings, so tenants could map the servers' network.
    iifname "${POD_INTERFACES['kube-router']}" icmp type echo-request ip daddr @lan drop
    # Others reach pods only through a load balancer, which checks their address before SNAT hides it.
    ip saddr != ${podSubnet} ip saddr != @nodes ct original ip daddr ${subnets} drop
    iifname "${NAT_INTERFACE}" ct original ip daddr ${subnets} drop
    # VMs of all tenants appear under this node's address.
    iifname "${NAT_INTERFACE}" ip daddr @nodes tcp dport { ${Object.values(internal).join(', ')} } drop
  }
  chain postrouting {
    type nat hook postrouting priority srcnat + 1
    # NFS servers trust source ports below 1024.
    ip saddr ${podSubnet} ip daddr != ${podSubnet} meta l4proto { tcp, udp } masquerade to :20000-65535 fully-random
    ip saddr ${podSubnet} ip daddr != ${podSubnet} masquerade fully-random
  }
  chain pod_to_node {
    ct state established,related accept
    tcp dport ${api} accept
    drop
  }
}
`
}

/** kube-router sets this bit on packets that the NetworkPolicies allow. */
const ALLOWED_MARK = '0x20000'

/**
 * Rules that keep pods isolated while all others are missing. `nft flush ruleset` skips a table
 * with the flag `owner`, which lasts as long as the process that has loaded it.
 */
export function renderFirewallGuard({ podNetwork, podSubnet }: PlatformPlan): string {
  const pods = POD_INTERFACES[podNetwork]

  // Cilium enforces its policies outside nftables.
  const policyChains = `
  chain forward {
    type filter hook forward priority filter + 1
    ct state established,related accept
    meta mark & ${ALLOWED_MARK} != 0 accept
    # kube-router lets any ping pass unmarked, even between tenants.
    oifname "${pods}" drop
    icmp type echo-request accept
    iifname "${pods}" drop
  }`

  return `# Written by keelson platform install.
table inet keelson-kubernetes-guard {
  flags owner
  chain input {
    type filter hook input priority filter - 1
    ct state established,related accept
    tcp dport ${CONTROL_PORTS.api} accept
    iifname "${pods}" drop
    iifname != "lo" ip saddr ${podSubnet} drop
  }${podNetwork === 'kube-router' ? policyChains : ''}
}
`
}
