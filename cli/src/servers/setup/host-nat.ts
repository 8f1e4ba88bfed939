/**
 * Lets VMs reach the outside through their gateway node's own address. Each node gets the same
 * private link, which acts as the upstream router of the external network `nat`. No physical
 * interface changes, so this cannot cut off SSH. The setup writes the rules; the agent loads them
 * and maintains the link.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import { HOST_NAT } from '@keelson/shared/node-items'
import { type NodeRepair, readSystemdFile, writeFiles } from '../host/index.ts'

/** The bridge of the NAT uplink. */
export const NAT_BRIDGE = 'br-nat'
/** The host's end of the link. */
export const NAT_INTERFACE = HOST_NAT.hostInterface
/** The end that joins the bridge. */
export const NAT_PORT = HOST_NAT.bridgePort
/** The address of the host's end. */
export const NAT_GATEWAY = HOST_NAT.address

const UNIT_FILE = '/etc/systemd/system/keelson-nat.service'
/** The unit of release 0.4.0 was wanted by other targets. */
const UNIT_LINK = '/etc/systemd/system/sysinit.target.wants/keelson-nat.service'
const RULES_FILE = HOST_NAT.rulesFile
/** The list of the nodes' subnets in the rules. */
const NODE_SUBNETS = /(?<=^\s*ip daddr \{)[^}]*(?=\} tcp dport \{ 2379)/m

/** The initial rules file. `isRouter` says that the server already forwards other traffic. */
export function renderNatRules(nodeSubnets: readonly string[], isRouter: boolean): string {
  return `# The Keelson agent loads this file when it changes, and when the rules disappear.
table inet keelson-nat
delete table inet keelson-nat
table inet keelson-nat {
  chain input {
    type filter hook input priority filter
    iifname "${NAT_INTERFACE}" drop
  }
  chain forward {
    # Use "policy accept" if this server also routes other traffic, such as that of containers.
    type filter hook forward priority filter; policy ${isRouter ? 'accept' : 'drop'}
    iifname "${NAT_INTERFACE}" goto outbound
    oifname "${NAT_INTERFACE}" ct state established,related accept
    oifname "${NAT_INTERFACE}" drop
    meta nfproto ipv6 accept
  }
  # VMs appear under this node's address, so they must not reach what trusts that address.
  chain outbound {
    meta nfproto ipv6 drop
    ct state invalid drop
    ip daddr 169.254.0.0/16 drop
    udp dport { 6091, 6094 } drop
    ip daddr { ${nodeSubnets.join(', ')} } tcp dport { 2379, 2380, 6092, 6093, 7000-7999, 49152-49215 } drop
    accept
  }
  chain postrouting {
    type nat hook postrouting priority srcnat
    # NFS servers trust source ports below 1024.
    iifname "${NAT_INTERFACE}" meta l4proto { tcp, udp } masquerade to :20000-65535
    iifname "${NAT_INTERFACE}" masquerade
  }
}
`
}

/** Prepares NAT, which starts once the node has the NAT bridge. Existing rules are kept. */
export async function installHostNat(
  host: RemoteHost,
  nodeSubnets: readonly string[],
): Promise<void> {
  const forwarding = await host.run(`[ -e ${RULES_FILE} ] || cat /proc/sys/net/ipv4/ip_forward`)
  if (forwarding !== '') {
    await writeRules(host, renderNatRules(nodeSubnets, forwarding.trim() === '1'))
  }

  await installUnit(host)
}

/** The unit of release 0.4.0 deleted the link whenever nftables.service stopped. */
export const natUnitRepair: NodeRepair = {
  summary: 'make NAT independent of nftables.service',
  // An older agent relies on the unit to set up the link.
  when: 'after-agent',
  async isNeeded(host) {
    return (await host.run(`[ ! -e ${RULES_FILE} ] || [ -L ${UNIT_LINK} ] || echo outdated`)) !== ''
  },
  apply: installUnit,
}

/** Never stops the unit, so VMs keep their connections. */
async function installUnit(host: RemoteHost): Promise<void> {
  const content = await readSystemdFile('keelson-nat.service')
  await writeFiles(host, [{ path: UNIT_FILE, content, mode: '644' }])
  await host.run(`systemctl daemon-reload
    systemctl start keelson-nat
    systemctl reenable -q keelson-nat`)
}

function writeRules(host: RemoteHost, content: string): Promise<void> {
  return writeFiles(host, [{ path: RULES_FILE, content, mode: '600' }])
}

/** Keeps VMs from the cluster's ports in further subnets. Does nothing on a node without NAT. */
export async function protectSubnets(host: RemoteHost, subnets: readonly string[]): Promise<void> {
  const rules = await host.run(`[ ! -e ${RULES_FILE} ] || cat ${RULES_FILE}`)
  if (rules === '') return

  const listed = NODE_SUBNETS.exec(rules)?.[0]
    .trim()
    .split(/\s*,\s*/)
  if (!listed) {
    throw new KeelsonError('FAILED_PRECONDITION', `${RULES_FILE} has no list of the nodes' subnets`)
  }

  if (subnets.every((subnet) => listed.includes(subnet))) return

  const extended = rules.replace(
    NODE_SUBNETS,
    ` ${[...new Set([...listed, ...subnets])].join(', ')} `,
  )

  // The kernel comes first, so that the file always loads and an interrupted change is repeated.
  await host.run('PATH=$PATH:/usr/sbin nft -f -', { input: extended })
  await writeRules(host, extended)
}

/** Pairs each Linux bridge with itself, because nftables cannot compare two interfaces. */
const BRIDGE_SET = 'set bridges { type ifname . ifname; flags dynamic; comment "pods"; }'

function podRules(bridge: string): string[] {
  return [
    `iifname "${bridge}" accept`,
    `oifname "${bridge}" accept`,
    // For Services whose pod is on another node.
    'ct status dnat accept',
    // Kubernetes sends the frames of every Linux bridge here, also those of the operator's guests.
    'meta iifkind "bridge" add @bridges { iifname . iifname }',
    'iifname . oifname @bridges accept',
  ]
}

/** Lets the NAT rules forward the traffic of the pods' bridge, or without one, no longer. */
export async function forwardPodTraffic(
  host: RemoteHost,
  bridge: string | undefined,
): Promise<void> {
  const rules = await host.run(`[ ! -e ${RULES_FILE} ] || cat ${RULES_FILE}`)
  const anchor = `oifname "${NAT_INTERFACE}" drop\n`
  if (bridge && rules.includes('policy drop') && !rules.includes(anchor)) {
    throw new KeelsonError('FAILED_PRECONDITION', `${RULES_FILE} would drop the traffic of pods`, {
      details: [`restore this line in its forward chain: ${anchor.trim()}`],
    })
  }

  let changed = rules.replace(/^.* comment "pods"(; \})?\n/gm, '')
  if (bridge && changed.includes(anchor)) {
    const added = podRules(bridge).map((rule) => `    ${rule} comment "pods"\n`)
    changed = changed
      .replace(anchor, anchor + added.join(''))
      .replace(/^table inet keelson-nat \{\n/m, (start) => `${start}  ${BRIDGE_SET}\n`)
  }

  if (changed === rules) return

  await host.run('PATH=$PATH:/usr/sbin nft -f -', { input: changed })
  await writeRules(host, changed)
}

/** Removes the link and its rules, and turns forwarding off if only they needed it. */
export async function removeHostNat(host: RemoteHost): Promise<void> {
  await host.run(`[ -e ${RULES_FILE} ] || exit 0
    ! grep -q 'policy drop' ${RULES_FILE} || echo 0 >/proc/sys/net/ipv4/ip_forward
    systemctl disable -q --now keelson-nat
    for table in 'netdev keelson-nat' 'inet keelson-nat' 'inet keelson-nat-limit'; do
      nft "add table $table; delete table $table"
    done
    ip link delete ${NAT_INTERFACE} 2>/dev/null || true
    rm -f ${UNIT_FILE} ${RULES_FILE}`)
}
