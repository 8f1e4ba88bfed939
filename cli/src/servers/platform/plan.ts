/** Plans an installation from the answers and from what the nodes have recorded. */
import { type Column, describe, type Paint } from '../../output/index.ts'
import { type Check, problemLines, type Report } from '../host/index.ts'
import type { PlatformAnswers } from './answers.ts'
import { PROGRAMS } from './layout.ts'
import { KUBERNETES } from './pins.ts'
import type { PlatformMember, PlatformNode, PlatformPlan } from './survey.ts'

const HIGHLY_AVAILABLE = 3

const CHANGES = [
  `install packages, and the programs of Kubernetes in ${PROGRAMS}`,
  'restart the agent once; VMs keep running',
  'forward IPv4, filter bridged frames, and add a firewall for pods',
  'set vm.overcommit_memory=1, and reboot 10 s after a kernel panic or oops',
  'give VMs and pods equal shares of busy CPUs',
]

/** The plan of an earlier run, if any node has one. */
export function recordedPlatform(nodes: readonly PlatformNode[]): PlatformPlan | undefined {
  return nodes.find(({ survey }) => survey.record)?.survey.record?.plan
}

/** The nodes that run Kubernetes: all but a witness. */
export function withoutWitness<N extends PlatformNode>(nodes: readonly N[]): N[] {
  return nodes.filter(({ role }) => role !== 'witness')
}

/** Whether a node runs the API server, its etcd and the Kubernetes layer. */
export function isControlNode(plan: PlatformPlan, node: PlatformMember): boolean {
  return plan.controlPlane.some(({ name }) => name === node.name)
}

/** A control plane node through which the existing cluster can be changed. */
export function establishedMember<N extends PlatformNode>(nodes: readonly N[]): N | undefined {
  return nodes.find(({ survey }) => survey.hasControlPlane && survey.hasStore)
}

/** An answer that contradicts the recorded plan is a failure in the report. */
export function planPlatform(
  nodes: readonly PlatformNode[],
  answers: PlatformAnswers,
  report: Report,
): PlatformPlan {
  const base: PlatformPlan = recordedPlatform(nodes) ?? {
    version: KUBERNETES.version,
    domain: '',
    addresses: '',
    podNetwork: answers.podNetwork ?? 'kube-router',
    podSubnet: answers.podSubnet ?? '10.244.0.0/16',
    serviceSubnet: answers.serviceSubnet ?? '10.96.0.0/16',
    storageClass:
      answers.storageClass ?? (withoutWitness(nodes).length > 1 ? 'replicated' : 'local'),
    sources: {},
    controlPlane: [],
  }

  for (const key of ['podNetwork', 'podSubnet', 'serviceSubnet', 'storageClass'] as const) {
    if (answers[key] && answers[key] !== base[key]) {
      report.fail(
        '',
        `Kubernetes was set up with ${base[key]}; ${answers[key]} needs keelson platform remove first`,
      )
    }
  }

  if (answers.skipBundle && (answers.addresses || answers.podNetwork === 'cilium')) {
    report.fail('', '--addresses and Cilium need the bundle; omit --skip-bundle')
  }

  const { checksums, from, mirror } = answers
  const hasSources = (checksums ?? from ?? mirror) !== undefined
  return {
    ...base,
    domain: answers.domain ?? base.domain,
    addresses: answers.addresses ?? base.addresses,
    sources: hasSources ? { checksums, from, mirror } : base.sources,
    controlPlane: planControlPlane(base, nodes).map(({ address, name }) => ({ name, address })),
  }
}

/** Keeps the members that still exist, and fills up with coordinators. */
function planControlPlane(
  { controlPlane }: PlatformPlan,
  nodes: readonly PlatformNode[],
): PlatformMember[] {
  const kept = controlPlane.filter(({ name }) =>
    nodes.some((node) => node.name === name && node.survey.record),
  )

  const spare = nodes.filter(
    ({ name, role }) => role === 'coordinator' && !kept.some((one) => one.name === name),
  )

  const all = [...kept, ...spare]

  // A second etcd member alone would double the ways to lose the quorum.
  return all.slice(0, all.length < HIGHLY_AVAILABLE ? Math.max(1, kept.length) : HIGHLY_AVAILABLE)
}

/** The plan and its warnings, as the operator confirms them. */
export function describePlatform(
  plan: PlatformPlan,
  nodes: readonly PlatformNode[],
  problems: readonly Check[],
  paint: Paint,
): string {
  const columns: readonly Column<PlatformNode>[] = [
    { title: 'NODE', cell: ({ name }) => name },
    { title: 'ADDRESS', cell: ({ address }) => address },
    { title: 'ROLE', cell: (node) => (isControlNode(plan, node) ? 'control plane' : 'worker') },
    { title: 'SETUP', cell: ({ survey }) => survey.record?.phase ?? 'new' },
  ]

  const to = describe(paint)
  to.table(columns, withoutWitness(nodes))
  to.fields([
    ['Kubernetes', plan.version],
    ['Pods', `${plan.podSubnet}, with ${plan.podNetwork}`],
    ['Services', plan.serviceSubnet],
    ['StorageClass', plan.storageClass],
    ['Domain', plan.domain],
    ['Addresses', plan.addresses],
  ])

  if (withoutWitness(nodes).some(({ survey }) => !survey.record)) {
    to.line('On each new node:')
    for (const change of CHANGES) to.line(`  - ${change}`)
  }

  for (const line of problemLines(problems, 'warning')) to.line(`warning: ${line}`, 'warning')
  return to.text()
}
