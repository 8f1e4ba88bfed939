/** Keeps pods from the nodes' services, and VMs from pods. */
import { addressOf, NAT_INTERFACE } from '../setup/index.ts'
import { CONTROL_PORTS, POD_BRIDGE, WORKER_PORTS } from './layout.ts'
import type { PlatformNode, PlatformPlan } from './survey.ts'

/** The nftables rules of every Kubernetes node. `nodes` includes a witness. */
export function renderFirewall(
  { podSubnet }: PlatformPlan,
  nodes: readonly PlatformNode[],
): string {
  const links = nodes
    .flatMap(({ survey }) => survey.links)
    .filter(({ name }) => name !== POD_BRIDGE)
  const addresses = new Set(links.flatMap((link) => link.addresses.map(addressOf)))
  const { api, ...internal } = { ...WORKER_PORTS, ...CONTROL_PORTS }

  return `# Written by keelson platform install.
table inet keelson-kubernetes
delete table inet keelson-kubernetes
table inet keelson-kubernetes {
  set nodes {
    type ipv4_addr
    elements = { ${[...addresses].join(', ')} }
  }
  chain input {
    type filter hook input priority filter - 1
    iifname "${POD_BRIDGE}" goto pod_to_node
    iifname != "lo" ip saddr ${podSubnet} goto pod_to_node
  }
  chain forward {
    type filter hook forward priority filter - 1
    # NetworkPolicies cover only the pods' IPv4 addresses.
    iifname "${POD_BRIDGE}" meta nfproto ipv6 drop
    iifname "${POD_BRIDGE}" ip saddr != ${podSubnet} drop
    iifname "${POD_BRIDGE}" ip daddr 169.254.0.0/16 drop
    iifname "${POD_BRIDGE}" ip daddr @nodes goto pod_to_node
    # VMs of all tenants appear under this node's address.
    iifname "${NAT_INTERFACE}" ip daddr ${podSubnet} drop
    iifname "${NAT_INTERFACE}" ip daddr @nodes tcp dport { ${Object.values(internal).join(', ')} } drop
  }
  chain postrouting {
    type nat hook postrouting priority srcnat + 1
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
