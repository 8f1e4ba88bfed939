/** The preflight checks of `platform install`. */
import { size } from '../../output/index.ts'
import type { Report } from '../host/index.ts'
import {
  addressOf,
  checkEndpoints,
  isCovered,
  isHostRange,
  NAT_INTERFACE,
  overlaps,
} from '../setup/index.ts'
import { CONTROL_PORTS, WORKER_PORTS } from './layout.ts'
import { establishedMember, isControlNode, recordedPlatform, withoutWitness } from './plan.ts'
import type { PlatformNode, PlatformPlan, PlatformServer } from './survey.ts'

/** What the checks need to know besides the surveys. */
export interface PlatformContext {
  readonly cliVersion: string
  /** Whether a Kubernetes layer is connected to the coordinator. */
  readonly hasLayer: boolean
  /** The IPv4 subnets of the cluster's own networks. */
  readonly subnets: readonly {
    readonly network: string
    readonly cidr: string
    readonly excludedRanges: readonly string[]
  }[]
  /** Memory reserved for VMs, by node. */
  readonly vmMemoryBytes: ReadonlyMap<string, number>
}

const GIB = 2 ** 30
const CONTROL_MEMORY_BYTES = 4 * GIB
const WORKER_MEMORY_BYTES = 2 * GIB
const DISK_BYTES = 10 * GIB
/** Each node gets a subnet of this length for its pods. */
const NODE_PREFIX_LENGTH = 24

/** Adds every obstacle to the report. */
export function checkPlatform(
  plan: PlatformPlan,
  all: readonly PlatformNode[],
  context: PlatformContext,
  report: Report,
): void {
  const nodes = withoutWitness(all)
  checkMembers(plan, nodes, report)
  checkSubnets(plan, nodes, report)
  if (plan.addresses) checkAppAddresses(plan, all, context, report)

  if (!recordedPlatform(nodes)) {
    if (context.hasLayer) {
      report.fail(
        '',
        'another Kubernetes cluster is connected to the coordinator; stop its Kubernetes layer first',
      )
    }

    for (const { cidr, network } of context.subnets) {
      checkOverlap(plan, `network/${network}`, cidr, report)
    }
  }

  for (const node of nodes) {
    const { record, releaseVersion } = node.survey
    if (record?.phase === 'removing') {
      report.fail(node.name, 'a removal was interrupted; finish it with keelson platform remove')
    }

    if (isControlNode(plan, node) && releaseVersion !== context.cliVersion) {
      report.fail(
        node.name,
        `runs ${releaseVersion}, but this CLI is ${context.cliVersion}; first run keelson cluster upgrade`,
      )
    }

    // Pods would write to the node's root file system instead of their volumes, and lose the data.
    if (!node.survey.sharesAgentMounts) {
      report.fail(
        node.name,
        'keelson-agent is stopped or has its own mount namespace; start it without settings such as PrivateTmp=',
      )
    }

    // A recorded node has passed the checks of its role, and now has the ports and routes itself.
    const ports = newPorts(plan, node)
    for (const port of ports) {
      if (node.survey.listening.includes(`tcp/${port}`)) {
        report.fail(node.name, `TCP port ${port} is in use; stop the program that listens on it`)
      }
    }

    if (ports.length > 0) checkCapacity(plan, node, context, report)
    if (!record) checkUnused(plan, node, report)
  }
}

/** Tests the ports that the nodes will use between each other. */
export function checkPlatformPorts(
  plan: PlatformPlan,
  servers: readonly PlatformServer[],
  report: Report,
): Promise<void> {
  const { bgp, kubelet, speakers } = WORKER_PORTS
  const remote: readonly number[] = [
    bgp,
    kubelet,
    speakers,
    CONTROL_PORTS.api,
    CONTROL_PORTS.etcdPeer,
  ]

  function endpointsOn(server: PlatformServer): string[] {
    return newPorts(plan, server)
      .filter((port) => remote.includes(port))
      .flatMap((port) => (port === speakers ? [`tcp/${port}`, `udp/${port}`] : `tcp/${port}`))
      .filter((port) => !server.survey.listening.includes(port))
      .map((port) => `${server.address}/${port}`)
  }

  return checkEndpoints(withoutWitness(servers), endpointsOn, report)
}

function newPorts(plan: PlatformPlan, node: PlatformNode): number[] {
  const { record } = node.survey
  const isPromoted = isControlNode(plan, node) && !(record && isControlNode(record.plan, node))
  return [
    ...(record ? [] : Object.values(WORKER_PORTS)),
    ...(isPromoted ? Object.values(CONTROL_PORTS) : []),
  ]
}

/** The nodes answer ARP for these addresses, which would cut off any other owner. */
function checkAppAddresses(
  plan: PlatformPlan,
  nodes: readonly PlatformNode[],
  { subnets }: PlatformContext,
  report: Report,
): void {
  const { addresses } = plan
  checkOverlap(plan, '--addresses', addresses, report)

  for (const { name, role, survey } of nodes) {
    const own = survey.links
      .filter((link) => link.name !== NAT_INTERFACE)
      .flatMap((link) => link.addresses)
    if (role !== 'witness' && !own.some((cidr) => isHostRange(addresses, cidr))) {
      report.fail(name, `has no subnet that contains ${addresses}; pass other --addresses`)
    }

    const gateways = survey.routes.flatMap(({ gateway }) => gateway ?? [])
    for (const used of [...own.map(addressOf), ...gateways, ...survey.dns]) {
      if (overlaps(addresses, used)) {
        report.fail('', `${used} is in use; pass --addresses without it`)
      }
    }
  }

  for (const { cidr, excludedRanges, network } of subnets) {
    if (overlaps(addresses, cidr) && !isCovered(addresses, excludedRanges)) {
      report.fail(
        `network/${network}`,
        `assigns addresses of ${addresses}; exclude them there, or pass other --addresses`,
      )
    }
  }
}

function checkMembers(plan: PlatformPlan, nodes: readonly PlatformNode[], report: Report): void {
  const { controlPlane } = plan
  if (controlPlane.length === 0) {
    report.fail(
      '',
      'no node has a coordinator from keelson cluster init; use the Helm chart instead',
    )
  }

  if (controlPlane.length < 3 && nodes.length > 1) {
    report.warn(
      '',
      'with fewer than three coordinators, one failed node can stop the Kubernetes control plane',
    )
  }

  // An empty etcd or a new CA would damage the existing cluster.
  if (nodes.some(({ survey }) => survey.hasJoined) && !establishedMember(nodes)) {
    report.fail(
      '',
      "no node has the data of Kubernetes' etcd; run keelson platform remove, then install with --restore",
    )
  }
}

function checkSubnets(plan: PlatformPlan, nodes: readonly PlatformNode[], report: Report): void {
  const { podSubnet, serviceSubnet } = plan
  if (overlaps(podSubnet, serviceSubnet)) {
    report.fail('', `the pod subnet ${podSubnet} overlaps the service subnet ${serviceSubnet}`)
  }

  if (2 ** (NODE_PREFIX_LENGTH - Number(podSubnet.split('/')[1])) < nodes.length) {
    report.fail(
      '',
      `${podSubnet} has no /${NODE_PREFIX_LENGTH} for each of ${nodes.length} nodes; pass a larger --pod-subnet`,
    )
  }

  // Tenants' NetworkPolicies admit every public address, so they would admit each other's pods.
  const isPrivate = ['10.0.0.0/8', '100.64.0.0/10', '172.16.0.0/12', '192.168.0.0/16'].some(
    (range) =>
      overlaps(range, podSubnet) && Number(range.split('/')[1]) <= Number(podSubnet.split('/')[1]),
  )
  if (!isPrivate) {
    report.fail(
      '',
      `the pod subnet ${podSubnet} is not private, which the isolation of tenants needs`,
    )
  }

  for (const { address, name, survey } of nodes) {
    const own = survey.links
      .flatMap((link) => link.addresses)
      .find((cidr) => addressOf(cidr) === address)
    if (!own || !plan.controlPlane.every((member) => overlaps(own, member.address))) {
      report.fail(
        name,
        `${address} is not in one IPv4 subnet with the control plane, which routing between pods needs`,
      )
    }
  }
}

function checkOverlap(plan: PlatformPlan, owner: string, cidr: string, report: Report): void {
  const subnets = { '--pod-subnet': plan.podSubnet, '--service-subnet': plan.serviceSubnet }
  for (const [flag, subnet] of Object.entries(subnets)) {
    if (overlaps(subnet, cidr)) {
      report.fail(owner, `${cidr} overlaps ${subnet}; pass another ${flag}`)
    }
  }
}

function checkUnused(plan: PlatformPlan, node: PlatformNode, report: Report): void {
  const { name, survey } = node
  if (survey.traces.length > 0) {
    report.fail(
      name,
      `already has Kubernetes or containerd (${survey.traces.join(', ')}); remove it first`,
    )
  }

  for (const { dst } of survey.routes) {
    if (dst !== 'default') checkOverlap(plan, name, dst, report)
  }
}

function checkCapacity(
  plan: PlatformPlan,
  node: PlatformNode,
  context: PlatformContext,
  report: Report,
): void {
  const { name, survey } = node
  const isControl = isControlNode(plan, node)
  if (survey.machine !== 'x86_64' || !survey.isDebian) {
    report.fail(name, `runs ${survey.os} on ${survey.machine}; Debian on x86_64 is required`)
  }

  if (!survey.hasManagedAgent) {
    report.fail(name, 'its agent was not installed by keelson cluster init or node add')
  }

  // An upgrade would stop the pods, and the new kubelet would then refuse to start.
  if (!survey.hasCgroupV2) {
    report.fail(name, 'uses cgroup v1; boot it without systemd.unified_cgroup_hierarchy=0')
  }

  if (isControl && survey.cpus < 2) report.fail(name, 'has one CPU; kubeadm needs two')

  const neededBytes = isControl ? CONTROL_MEMORY_BYTES : WORKER_MEMORY_BYTES
  const leftBytes = Math.max(0, survey.memoryBytes - (context.vmMemoryBytes.get(name) ?? 0))
  if (leftBytes < neededBytes) {
    report.fail(
      name,
      `has ${size(leftBytes)} of memory beside its VMs, and needs ${size(neededBytes)}; move or stop VMs`,
    )
  }

  if (survey.freeBytes < DISK_BYTES || survey.freeOptBytes < GIB) {
    report.fail(name, `needs ${size(DISK_BYTES)} free in /var/lib, and ${size(GIB)} in /opt`)
  }
}
