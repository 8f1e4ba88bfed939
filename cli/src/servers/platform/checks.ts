/** The preflight checks of `platform install`. */
import { size } from '../../output/index.ts'
import type { Report } from '../host/index.ts'
import { addressOf, overlaps } from '../setup/index.ts'
import { CONTROL_PORTS, WORKER_PORTS } from './layout.ts'
import { KUBERNETES_VERSION } from './pins.ts'
import { isControlNode, recordedPlatform, withoutWitness } from './plan.ts'
import type { PlatformNode, PlatformPlan } from './survey.ts'

/** What the checks need to know besides the surveys. */
export interface PlatformContext {
  readonly cliVersion: string
  /** Whether a Kubernetes layer is connected to the coordinator. */
  readonly hasLayer: boolean
  /** The IPv4 subnets of the cluster's own networks. */
  readonly subnets: readonly { readonly network: string; readonly cidr: string }[]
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

  if (!recordedPlatform(nodes)) {
    if (context.hasLayer)
      report.fail(
        '',
        'another Kubernetes cluster is connected to the coordinator; stop its Kubernetes layer first',
      )
    for (const { cidr, network } of context.subnets)
      checkOverlap(plan, `network/${network}`, cidr, report)
  }

  for (const node of nodes) {
    const { record, releaseVersion } = node.survey
    if (record?.phase === 'removing')
      report.fail(node.name, 'a removal was interrupted; finish it with keelson platform remove')
    if (isControlNode(plan, node) && releaseVersion !== context.cliVersion)
      report.fail(
        node.name,
        `runs ${releaseVersion}, but this CLI is ${context.cliVersion}; first run keelson cluster upgrade`,
      )

    // Pods would write to the node's root file system instead of their volumes, and lose the data.
    if (!node.survey.sharesAgentMounts)
      report.fail(
        node.name,
        'keelson-agent is stopped or has its own mount namespace; start it without settings such as PrivateTmp=',
      )

    // A recorded node has passed these checks, and now has the ports and routes itself.
    if (record) continue
    checkUnused(plan, node, report)
    checkCapacity(plan, node, context, report)
  }
}

function checkMembers(plan: PlatformPlan, nodes: readonly PlatformNode[], report: Report): void {
  const { controlPlane, version } = plan
  if (version !== KUBERNETES_VERSION)
    report.fail(
      '',
      `Kubernetes is ${version}, but this CLI installs ${KUBERNETES_VERSION}; use the CLI that installed it`,
    )
  if (controlPlane.length === 0)
    report.fail(
      '',
      'no node has a coordinator from keelson cluster init; use the Helm chart instead',
    )
  if (controlPlane.length === 1 && nodes.length > 1)
    report.warn(
      controlPlane[0]!.name,
      'is the only control plane node, so no pod is rescheduled while it is down',
    )

  // An empty etcd member or a new CA would damage the existing cluster.
  const exists = nodes.some(({ survey }) => survey.hasJoined)
  for (const { name } of controlPlane) {
    const node = nodes.find((one) => one.name === name)
    if (!node || (exists && !node.survey.record))
      report.fail(
        name,
        'has lost its part of the Kubernetes control plane, which this command cannot replace',
      )
  }
}

function checkSubnets(plan: PlatformPlan, nodes: readonly PlatformNode[], report: Report): void {
  const { podSubnet, serviceSubnet } = plan
  if (overlaps(podSubnet, serviceSubnet))
    report.fail('', `the pod subnet ${podSubnet} overlaps the service subnet ${serviceSubnet}`)
  if (2 ** (NODE_PREFIX_LENGTH - Number(podSubnet.split('/')[1])) < nodes.length)
    report.fail(
      '',
      `${podSubnet} has no /${NODE_PREFIX_LENGTH} for each of ${nodes.length} nodes; pass a larger --pod-subnet`,
    )

  // Tenants' NetworkPolicies admit every public address, so they would admit each other's pods.
  const isPrivate = ['10.0.0.0/8', '100.64.0.0/10', '172.16.0.0/12', '192.168.0.0/16'].some(
    (range) =>
      overlaps(range, podSubnet) && Number(range.split('/')[1]) <= Number(podSubnet.split('/')[1]),
  )
  if (!isPrivate)
    report.fail(
      '',
      `the pod subnet ${podSubnet} is not private, which the isolation of tenants needs`,
    )

  for (const { address, name, survey } of nodes) {
    const own = survey.links
      .flatMap((link) => link.addresses)
      .find((cidr) => addressOf(cidr) === address)
    if (!own || !plan.controlPlane.every((member) => overlaps(own, member.address)))
      report.fail(
        name,
        `${address} is not in one IPv4 subnet with the control plane, which routing between pods needs`,
      )
  }
}

function checkOverlap(plan: PlatformPlan, owner: string, cidr: string, report: Report): void {
  const subnets = { '--pod-subnet': plan.podSubnet, '--service-subnet': plan.serviceSubnet }
  for (const [flag, subnet] of Object.entries(subnets)) {
    if (overlaps(subnet, cidr))
      report.fail(owner, `${cidr} overlaps ${subnet}; pass another ${flag}`)
  }
}

function checkUnused(plan: PlatformPlan, node: PlatformNode, report: Report): void {
  const { name, survey } = node
  if (survey.traces.length > 0)
    report.fail(
      name,
      `already has Kubernetes or containerd (${survey.traces.join(', ')}); remove it first`,
    )

  const ports = Object.values(
    isControlNode(plan, node) ? { ...WORKER_PORTS, ...CONTROL_PORTS } : WORKER_PORTS,
  )
  for (const port of ports) {
    if (survey.listening.includes(`tcp/${port}`))
      report.fail(name, `TCP port ${port} is in use; stop the program that listens on it`)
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
  if (survey.machine !== 'x86_64' || !survey.isDebian)
    report.fail(name, `runs ${survey.os} on ${survey.machine}; Debian on x86_64 is required`)
  if (!survey.hasManagedAgent)
    report.fail(name, 'its agent was not installed by keelson cluster init or node add')
  if (isControl && survey.cpus < 2) report.fail(name, 'has one CPU; kubeadm needs two')

  const neededBytes = isControl ? CONTROL_MEMORY_BYTES : WORKER_MEMORY_BYTES
  const leftBytes = Math.max(0, survey.memoryBytes - (context.vmMemoryBytes.get(name) ?? 0))
  if (leftBytes < neededBytes)
    report.fail(
      name,
      `has ${size(leftBytes)} of memory beside its VMs, and needs ${size(neededBytes)}; move or stop VMs`,
    )

  if (survey.freeBytes < DISK_BYTES || survey.freeOptBytes < GIB)
    report.fail(name, `needs ${size(DISK_BYTES)} free in /var/lib, and ${size(GIB)} in /opt`)
}
