/** Plans the default network, its uplink and its encryption. Pure. */
import { sameData } from '@keelson/shared/model'
import { mtuInsideWireguard } from '@keelson/shared/node-items'
import type { Report } from '../host/index.ts'
import type { Answers } from './answers.ts'
import { NAT_GATEWAY, NAT_INTERFACE } from './host-nat.ts'
import { addressOf, isHostRange, overlaps, subnetOf } from './ipv4.ts'
import { containsGateway } from './ipv6.ts'
import { linkWith, type Planned } from './plan-server.ts'
import type { BridgedUplink, ClusterPlan, NetworkPlan, Uplink } from './record.ts'
import type { SurveyedServer } from './survey.ts'

/** The bridge of a bridged uplink. */
export const UPLINK_BRIDGE = 'br-uplink'

const SUBNETS = ['10.100.0.0/22', '10.213.0.0/22', '172.29.0.0/22', '192.168.216.0/22']
const GENEVE_OVERHEAD_BYTES = 58
const SMALLEST_MTU_BYTES = 1_280

/** The plan that an earlier run confirmed, or the one that it completed. */
export function recordedPlan(
  servers: readonly SurveyedServer[],
  which: 'cluster' | 'completedCluster',
): ClusterPlan | undefined {
  return servers.map(({ survey }) => survey.record?.[which]).find(Boolean)
}

/** The default gateway behind an interface, with its prefix length. */
export function detectGateway(
  servers: readonly SurveyedServer[],
  name: string,
): string | undefined {
  for (const { survey } of servers) {
    const gateway = survey.routes.find(({ dev, dst }) => dst === 'default' && dev === name)?.gateway
    const own = survey.links.find((link) => link.name === name)?.addresses ?? []
    const cidr = own.find((one) => gateway && overlaps(one, gateway))
    if (cidr) return `${gateway}/${cidr.split('/')[1]}`
  }

  return undefined
}

/** Plans the network for the servers that run VMs. */
export function planNetwork(
  servers: readonly Planned[],
  answers: Answers,
  report: Report,
): NetworkPlan {
  const recorded = recordedPlan(servers, 'cluster')
  const uplink = planUplink(servers, answers, report)
  const routed = servers
    .flatMap(({ survey }) => survey.routes)
    .filter(({ dev, dst }) => dst !== 'default' && dev !== NAT_INTERFACE)
    .map(({ dst }) => dst)
  if (uplink.kind === 'nat' && routed.some((one) => overlaps(one, NAT_GATEWAY))) {
    report.fail(
      '',
      `NAT needs ${subnetOf(NAT_GATEWAY)}, which the servers route; pass another --uplink`,
    )
  }

  const transport = planTransport(servers, answers, report)
  if (recorded) {
    const { dns, subnet } = recorded
    if (
      (answers.subnet ?? subnet) !== subnet ||
      (answers.dns.length > 0 && !sameData(answers.dns, dns))
    ) {
      report.fail(
        '',
        '--subnet and --dns were set by an earlier run; use keelson network update default',
      )
    }

    return { subnet, dns, uplink, ...transport }
  }

  const dns =
    answers.dns.length > 0
      ? answers.dns
      : (servers.find(({ survey }) => survey.dns.length > 0)?.survey.dns ?? [])
  if (dns.length === 0 && uplink.kind !== 'none') {
    report.warn('', 'the servers use no DNS server that VMs can reach; pass --dns')
  }

  const used = [...routed, uplink.kind === 'bridge' ? uplink.gateway : NAT_GATEWAY]
  const isUnused = (cidr: string): boolean => ![...used, ...dns].some((one) => overlaps(one, cidr))
  const subnet = answers.subnet ?? SUBNETS.find(isUnused) ?? SUBNETS[0]!
  const conflict = used.find((one) => overlaps(one, subnet))
  if (conflict) report.fail('', `the subnet ${subnet} overlaps ${conflict}; pass another --subnet`)

  return { subnet, dns, uplink, ...transport }
}

/** Chooses encryption, and the MTU that fits inside it. A finished cluster keeps both. */
function planTransport(
  servers: readonly Planned[],
  answers: Answers,
  report: Report,
): Pick<NetworkPlan, 'mtuBytes' | 'transitEncryption'> {
  const completed = recordedPlan(servers, 'completedCluster')
  if (completed) {
    const { mtuBytes, transitEncryption } = completed
    if (answers.transitEncryption && answers.transitEncryption !== transitEncryption) {
      report.fail(
        '',
        `--transit-encryption applies only to a new cluster; use keelson cluster settings set network.transit-encryption=${answers.transitEncryption}`,
      )
    }

    return { mtuBytes, ...(transitEncryption && { transitEncryption }) }
  }

  const transitEncryption =
    answers.transitEncryption ?? recordedPlan(servers, 'cluster')?.transitEncryption ?? 'on'

  const linkMtu = Math.min(
    ...servers.map((one) => linkWith(one, one.plan.replicationAddress)?.mtuBytes ?? 1500),
  )

  const tunnelMtu = transitEncryption === 'on' ? mtuInsideWireguard(linkMtu) : linkMtu
  const mtuBytes = linkMtu < 1500 ? tunnelMtu - GENEVE_OVERHEAD_BYTES : 0
  if (mtuBytes !== 0 && mtuBytes < SMALLEST_MTU_BYTES) {
    const remedy = transitEncryption === 'on' ? ', or pass --transit-encryption off' : ''
    report.fail(
      '',
      `a link MTU of ${linkMtu} leaves VMs ${mtuBytes} bytes, and they need ${SMALLEST_MTU_BYTES}; raise it${remedy}`,
    )
  }

  return { mtuBytes, transitEncryption }
}

function planUplink(servers: readonly Planned[], answers: Answers, report: Report): Uplink {
  const ipv4 = chooseUplink(servers, answers, report)
  const uplink = withIpv6(ipv4, recordedPlan(servers, 'cluster')?.uplink, answers, report)
  const completed = recordedPlan(servers, 'completedCluster')?.uplink
  const isUpgrade =
    completed?.kind === 'none' ||
    (completed?.kind === 'nat' && uplink.kind === 'bridge') ||
    sameData(completed, ipv4)
  if (completed && !isUpgrade && !sameData(completed, uplink)) {
    report.fail('', 'the uplink is already set up; change it with keelson router update default')
  }

  if (uplink.kind !== 'bridge') return uplink

  checkUplinkRange(servers, uplink, report)

  // An agent repeats its test after each boot, also while another server is down.
  const isTestable = servers.filter(({ plan }) => plan.role === 'coordinator').length >= 3
  for (const server of servers) checkUplinkInterface(server, uplink.interface, isTestable, report)
  return uplink
}

function chooseUplink(servers: readonly Planned[], answers: Answers, report: Report): Uplink {
  const recorded = recordedPlan(servers, 'cluster')?.uplink
  const bridged = recorded?.kind === 'bridge' ? recorded : undefined
  const name = answers.uplink ?? bridged?.interface ?? recorded?.kind ?? 'nat'
  if (name === 'nat' || name === 'none') {
    if (answers.uplinkRange || answers.uplinkGateway) {
      report.fail('', '--uplink-range and --uplink-gateway need --uplink INTERFACE')
    }

    return { kind: name }
  }

  const earlier = bridged?.interface === name ? bridged : undefined
  const gateway = answers.uplinkGateway ?? earlier?.gateway ?? detectGateway(servers, name)
  const range = answers.uplinkRange ?? earlier?.range
  if (gateway && range) return { kind: 'bridge', interface: name, gateway, range }
  if (!gateway) report.fail('', `${name} has no default route; pass --uplink-gateway`)
  if (!range) report.fail('', `pass --uplink-range with unused addresses on the network of ${name}`)
  return recorded ?? { kind: 'none' }
}

function withIpv6(
  uplink: Uplink,
  recorded: Uplink | undefined,
  answers: Answers,
  report: Report,
): Uplink {
  const earlier =
    recorded?.kind === 'bridge' && uplink.kind === 'bridge' ? recorded.ipv6 : undefined

  const gateway = answers.uplinkIpv6Gateway ?? earlier?.gateway
  const range = answers.ipv6Range ?? earlier?.range
  if (!gateway && !range) return uplink

  if (uplink.kind !== 'bridge' || !gateway || !range) {
    report.fail('', 'IPv6 needs --ipv6-range, --uplink-ipv6-gateway and --uplink INTERFACE')
    return uplink
  }

  if (containsGateway(range, gateway)) {
    report.fail('', `the routed range ${range} overlaps the uplink's own subnet ${gateway}`)
  }

  return { ...uplink, ipv6: { gateway, range } }
}

function checkUplinkRange(
  servers: readonly Planned[],
  { gateway, range }: BridgedUplink,
  report: Report,
): void {
  if (!isHostRange(range, gateway)) {
    report.fail('', `the uplink range ${range} is not inside ${subnetOf(gateway)}`)
  }

  const own = servers.flatMap(({ survey }) => [
    ...survey.dns,
    ...survey.links.flatMap((link) => link.addresses),
  ])

  const taken = [...new Set([gateway, ...own].map(addressOf))].filter((one) => overlaps(one, range))
  if (taken.length > 0) {
    report.fail('', `the uplink range has addresses in use: ${taken.join(', ')}`)
  }
}

/** Checks that bridging an interface is harmless, or that the agent can roll it back. */
export function checkUplinkInterface(
  server: Planned,
  name: string,
  hasRemoteCoordinator: boolean,
  report: Report,
): void {
  const { links } = server.survey
  if (links.some((link) => link.name === UPLINK_BRIDGE) && server.survey.record) return

  const link = links.find((one) => one.name === name)
  if (!link) {
    report.fail(server.name, `has no interface ${name}`)
  } else if (link.addresses.length === 0) {
    return
  } else if (link !== linkWith(server, server.plan.address)) {
    report.fail(server.name, `bridging ${name} would cut off ${link.addresses.join(', ')}`)
  } else if (!hasRemoteCoordinator) {
    report.fail(
      server.name,
      `bridging its management interface ${name} needs three coordinators; use another interface, or --uplink nat`,
    )
  }
}
