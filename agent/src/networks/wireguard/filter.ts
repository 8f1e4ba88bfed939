/**
 * Drops DRBD and Geneve packets outside the tunnel, once every node encrypts.
 *
 * Any firewall can flush nftables, so no direction depends on it alone. Routing rules keep what the
 * node sends in the tunnel, which also leaves a forged DRBD connection without replies. Geneve
 * needs no reply, so a tc filter drops it on the replication link as well.
 */
import type { CommandRunner } from '@keelson/shared/exec'
import { createTableKeeper } from '../../nftables/index.ts'
import { GENEVE_PORT } from '../ovn/index.ts'
import { findLink, listLinks, TIMEOUT_MS } from './ip.ts'
import { INTERFACE, type Replica } from './routing.ts'

/** The traffic that must not arrive or leave in plain text. */
export interface ProtectedTraffic {
  /** The node's replication address. */
  readonly address: string
  readonly replicas: readonly Replica[]
  /** Never dropped, because a node needs the coordinator to exchange keys. */
  readonly controlPorts: readonly number[]
}

/** All methods are idempotent. */
export interface PlainTextFilter {
  ensure(traffic: ProtectedTraffic): Promise<void>
  remove(): Promise<void>
  /** Removes the rules that a firewall saved while the cluster encrypted, and loaded at boot. */
  removeSavedRules(): Promise<void>
}

/** Classic BPF instructions for an IPv4 frame: an opcode, two jump offsets and an operand. */
const GATE_INSTRUCTIONS = [
  `48 0 0 ${headerOffset(9)}`, // Load the protocol.
  '21 0 6 17', // Pass unless it is UDP.
  `40 0 0 ${headerOffset(6)}`, // Load the fragment offset.
  '69 4 0 8191', // Pass a later fragment, which is useless without the first.
  `177 0 0 ${headerOffset(0)}`, // Load the length of the IP header.
  `72 0 0 ${headerOffset(2)}`, // Load the destination port behind it.
  `21 0 1 ${GENEVE_PORT}`, // Pass unless it is Geneve's.
  '6 0 0 2', // TC_ACT_SHOT
  '6 0 0 4294967295', // TC_ACT_UNSPEC, which leaves the frame to other filters.
]

const GATE_BYTECODE = [GATE_INSTRUCTIONS.length, ...GATE_INSTRUCTIONS].join(',')
const GATE = `ingress protocol ip pref ${GENEVE_PORT}`

/** Changes nothing until it is called. */
export function createPlainTextFilter(runner: CommandRunner): PlainTextFilter {
  const table = createTableKeeper(runner, INTERFACE)

  async function tc(commands: readonly string[], acceptExitCodes: number[]): Promise<void> {
    const input = `${commands.join('\n')}\n`
    const args = ['-force', '-batch', '-']
    await runner.run({ file: 'tc', args, input, acceptExitCodes, timeoutMs: TIMEOUT_MS })
  }

  async function closeGate(address: string): Promise<void> {
    const { ifname } = findLink(await listLinks(runner), address)

    // Another program's ingress qdisc cannot be replaced, but takes the filter too.
    await tc([`qdisc add dev ${ifname} clsact`], [0, 1])

    const program = `handle 1 bpf direct-action bytecode "${GATE_BYTECODE}"`
    await tc([`filter replace dev ${ifname} ${GATE} ${program}`], [0])
  }

  return {
    async ensure(traffic) {
      // Each half protects without the other, so a failure must not skip one.
      const halves = [table.ensure(renderChains(traffic)), closeGate(traffic.address)]
      await Promise.allSettled(halves)
      await Promise.all(halves)
    },
    removeSavedRules: table.remove,
    async remove() {
      await table.remove()

      // The address may have moved to another link, such as a bridge.
      const links = await listLinks(runner)
      const deletions = links.map(({ ifname }) => `filter delete dev ${ifname} ${GATE}`)
      await tc(deletions, [0, 1])
    },
  }
}

/** An offset from the IP header (SKF_NET_OFF), whatever the link puts before it. */
function headerOffset(bytes: number): number {
  return 0xff_f0_00_00 + bytes
}

/** Matches single DRBD endpoints, so that other services in DRBD's port range keep working. */
function renderChains({ address, controlPorts, replicas }: ProtectedTraffic): string {
  const endpoints = replicas
    .flatMap(({ drbdPort, replication }) => [
      ...(drbdPort === undefined ? [] : [{ address, port: drbdPort }]),
      ...(replication?.peers ?? []),
    ])
    .filter(({ port }) => !controlPorts.includes(port))

  const elements = [...new Set(endpoints.map((one) => `${one.address} . ${one.port}`))].sort()
  const chain = (hook: string, link: string): string => `
  chain ${hook} {
    type filter hook ${hook} priority filter - 10
    ${link} { "lo", "${INTERFACE}" } accept
    udp dport ${GENEVE_PORT} counter drop
    ip daddr . tcp dport @drbd counter drop
    ip saddr . tcp sport @drbd counter drop
  }`

  return `  set drbd {
    type ipv4_addr . inet_service
    ${elements.length > 0 ? `elements = { ${elements.join(', ')} }` : ''}
  }${chain('input', 'iifname')}${chain('output', 'oifname')}`
}
