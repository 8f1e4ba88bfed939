import { execFile } from 'node:child_process'
import { BlockList, isIPv4 } from 'node:net'
import { promisify } from 'node:util'
import { toolPath } from '@keelson/shared/exec'
import type { GroupRuleSpec } from '@keelson/shared/node-items'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { createTenant, createTestNodes, groupItem, routerItem } from './testing/index.ts'

const run = promisify(execFile)
const tenants = [createTenant('red', 51, 1), createTenant('blue', 52, 2)] as const
/** Two guests in each network: 11 and 12. */
const guests = tenants.flatMap((tenant, index) =>
  [11, 12].map((number) => ({
    tenant,
    number,
    uid: `${tenant.uid}-eth${number}`,
    part: index + 1,
    macAddress: `02:00:00:00:${51 + index}:${number}`,
  })),
)

type Guest = (typeof guests)[number]
type Protocol = 'Tcp' | 'Udp' | 'Icmp'

/** A first packet from one to another. */
interface Packet {
  readonly from: Guest
  readonly to: Guest
  readonly version: 4 | 6
  readonly protocol: Protocol
  readonly port: number
}

const ports = fc.constantFrom([0, 0], [80, 80], [79, 81], [81, 443])
const peers = fc.subarray(['10.1.0.0/24', '10.2.0.12', 'fd00:1::11', 'fd00:2::/64', '10.0.0.0/8'])
const rule: fc.Arbitrary<GroupRuleSpec> = fc
  .record({
    direction: fc.constantFrom('Ingress' as const, 'Egress' as const),
    protocol: fc.constantFrom('Any' as const, 'Tcp' as const, 'Udp' as const, 'Icmp' as const),
    ports,
    peers: fc.option(peers),
  })
  .map(({ peers: known, ports: [fromPort, toPort], ...rest }) => ({
    ...rest,
    fromPort: fromPort!,
    toPort: toPort!,
    ...(known && { peers: known }),
  }))

const group = fc.record({ members: fc.subarray(guests), rules: fc.array(rule, { maxLength: 3 }) })
type Group = typeof group extends fc.Arbitrary<infer G> ? G : never
const packet: fc.Arbitrary<Packet> = fc.record({
  from: fc.constantFrom(...guests),
  to: fc.constantFrom(...guests),
  version: fc.constantFrom(4 as const, 6 as const),
  port: fc.constantFrom(80, 443),
  protocol: fc.constantFrom<Protocol[]>('Tcp', 'Udp', 'Icmp'),
})

const addressOf = ({ number, part }: Guest, version: 4 | 6) =>
  version === 4 ? `10.${part}.0.${number}` : `fd00:${part}::${number}`

function isAmong(address: string, known: readonly string[]): boolean {
  const list = new BlockList()
  for (const one of known) {
    const [network, length] = one.split('/')
    const family = isIPv4(network!) ? 'ipv4' : 'ipv6'
    list.addSubnet(network!, Number(length ?? (family === 'ipv4' ? 32 : 128)), family)
  }

  return list.check(address, isIPv4(address) ? 'ipv4' : 'ipv6')
}

/** What the groups of one end say of a packet, as a person would read them. */
function passes(
  groups: readonly Group[],
  own: Guest,
  peer: Guest,
  side: GroupRuleSpec['direction'],
  { port, protocol, version }: Packet,
): boolean {
  const mine = groups.filter(({ members }) => members.includes(own))
  const rules = mine.flatMap((one) => one.rules).filter(({ direction }) => direction === side)
  if (mine.length === 0 || (side === 'Egress' && rules.length === 0)) return true
  return rules.some(
    (one) =>
      (one.protocol === 'Any' || one.protocol === protocol) &&
      (one.toPort === 0 ||
        ['Any', 'Icmp'].includes(one.protocol) ||
        (one.fromPort <= port && port <= one.toPort)) &&
      (one.peers === undefined || isAmong(addressOf(peer, version), one.peers)),
  )
}

it('packets pass exactly as the security groups of both ends allow, also when routed', async () => {
  const world = await createTestNodes(1)
  const [node] = world.hosts

  /** Whether the packet arrives by the flows that OVN has made. */
  async function arrives({ from, port, protocol, to, version }: Packet): Promise<boolean> {
    const isNear = from.tenant === to.tenant
    const kind =
      protocol === 'Icmp'
        ? `icmp${version}.type == ${version === 4 ? 8 : 128}`
        : `${protocol.toLowerCase()}.dst == ${port}`

    const flow = [
      `inport == "${from.uid}"`,
      `eth.src == ${from.macAddress}`,
      `eth.dst == ${isNear ? to.macAddress : '06:00:00:00:71:00'}`,
      `ip${version}.src == ${addressOf(from, version)}`,
      `ip${version}.dst == ${addressOf(to, version)}`,
      'ip.ttl == 64',
      kind,
    ].join(' && ')

    const database = `--db=unix:${node!.runDirectory}/sb.sock`
    const args = [database, '--minimal', ...Array(6).fill('--ct=new'), from.tenant.uid, flow]
    const { stdout } = await run('ovn-trace', args, { env: { ...process.env, PATH: toolPath() } })
    return stdout.includes(`output("${to.uid}")`)
  }

  try {
    const property = fc.asyncProperty(
      fc.array(group, { maxLength: 3 }),
      fc.array(packet, { minLength: 12, maxLength: 12 }),
      async (groups, packets) => {
        await world.want((one) => [
          ...tenants.flatMap(({ network, port }) => [network(one), port(11, one), port(12, one)]),
          routerItem(71, tenants, one),
          ...groups.map(({ members, rules }, index) => groupItem(index, members, rules)),
        ])

        const real = packets.filter(({ from, to }) => from !== to)
        const expected = real.map(
          (one) =>
            passes(groups, one.from, one.to, 'Egress', one) &&
            passes(groups, one.to, one.from, 'Ingress', one),
        )

        // Polls, because the removal of a group that is no longer desired is not reported.
        await expect.poll(() => Promise.all(real.map(arrives))).toEqual(expected)
      },
    )

    await fc.assert(property, { seed: 1, numRuns: 12 })
  } finally {
    await world.stop()
  }
})
