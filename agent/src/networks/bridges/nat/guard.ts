/**
 * The rules that keep VMs away from their gateway node.
 *
 * Any firewall can flush nftables, so the link fails closed: a tc filter, which a flush does not
 * touch, drops every frame without a mark. Only the table that guards the node sets that mark.
 */
import { HOST_NAT, WIREGUARD_PORT } from '@keelson/shared/node-items'
import { GENEVE_PORT } from '../../ovn/index.ts'

const { bridgePort, hostInterface, table } = HOST_NAT

/** Apart from the rules file's table, so that nodes with an older file have the limit too. */
export const LIMIT_TABLE = `${table}-limit`
const LIMIT_PARTS = 64

/** Exists only while a frame crosses the link, so it cannot collide with other users of marks. */
const MARK = 0x6b_6e_61_74

/** Classic BPF instructions. Each is an opcode, two jump offsets and an operand. */
const GATE_INSTRUCTIONS = [
  '32 0 0 4294963220', // Load the mark (SKF_AD_OFF + SKF_AD_MARK).
  `21 0 1 ${MARK}`, // Skip the next instruction unless it is ours.
  '6 0 0 0', // TC_ACT_OK
  '6 0 0 2', // TC_ACT_SHOT
]

/** The tc filter, in the form that tc both reads and prints. */
export const GATE_BYTECODE: string = [GATE_INSTRUCTIONS.length, ...GATE_INSTRUCTIONS].join(',')

/** Both directions are filtered on the host's end: Open vSwitch resets the qdiscs of its ports. */
export const GATE_DIRECTIONS = ['ingress', 'egress'] as const

/**
 * One nftables transaction with the guard and the node's rules file, so an error in the file
 * changes nothing. The file comes last and can insert exceptions.
 */
export function renderRuleset(rulesFile: string, connectionLimit: number): string {
  return `table netdev ${table}
delete table netdev ${table}
table netdev ${table} {
  chain open_link {
    type filter hook egress devices = { ${hostInterface}, ${bridgePort} } priority 0
    meta mark set ${MARK}
  }
  chain clear_mark {
    type filter hook ingress devices = { ${hostInterface}, ${bridgePort} } priority -1
    meta mark set 0
  }
  chain from_vms {
    type filter hook ingress device "${hostInterface}" priority 0; policy drop
    meta protocol arp accept
    udp dport { ${GENEVE_PORT}, ${WIREGUARD_PORT} } drop
    # The node's own addresses have the type "local".
    meta protocol ip fib daddr type unicast accept
  }
}
table inet ${LIMIT_TABLE}
delete table inet ${LIMIT_TABLE}
table inet ${LIMIT_TABLE} {
${renderLimit(connectionLimit)}
}
include "${rulesFile}"
`
}

/**
 * The kernel walks all connections that a counter holds when one is added, which takes milliseconds
 * from 10,000 on. A hash therefore spreads each router's connections over several counters.
 */
function renderLimit(connectionLimit: number): string {
  const parts = Array.from({ length: LIMIT_PARTS }, (_, index) => index)
  const share = Math.ceil(connectionLimit / LIMIT_PARTS)

  // A router has one MAC address, whichever source addresses it sends from.
  const counters = parts.map(
    (part) => `  set routers_${part} { type ether_addr; flags dynamic; }
  chain count_${part} {
    add @routers_${part} { ether saddr ct count over ${share} } counter drop
  }`,
  )

  const hash = `jhash ip saddr . ip daddr . th sport . th dport mod ${LIMIT_PARTS}`
  const chains = parts.map((part) => `${part} : goto count_${part}`).join(', ')
  return `${counters.join('\n')}
  chain forward {
    type filter hook forward priority filter + 1
    iifname "${hostInterface}" ct state new ${hash} vmap { ${chains} }
  }`
}
