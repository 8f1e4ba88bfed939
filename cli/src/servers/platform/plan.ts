/** Plans an installation from the answers and from what the nodes have recorded. */
import { type Column, describe, type Paint } from '../../output/index.ts'
import { type Check, problemLines, type Report } from '../host/index.ts'
import type { PlatformAnswers } from './answers.ts'
import { KUBERNETES_VERSION } from './pins.ts'
import type { PlatformMember, PlatformNode, PlatformPlan } from './survey.ts'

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

/** An answer that contradicts the recorded plan is a failure in the report. */
export function planPlatform(
  nodes: readonly PlatformNode[],
  answers: PlatformAnswers,
  report: Report,
): PlatformPlan {
  const recorded = recordedPlatform(nodes)

  if (recorded) {
    for (const key of ['podSubnet', 'serviceSubnet', 'storageClass'] as const) {
      if (answers[key] && answers[key] !== recorded[key])
        report.fail(
          '',
          `Kubernetes was set up with ${recorded[key]}; ${answers[key]} needs keelson platform remove first`,
        )
    }
    return { ...recorded, domain: answers.domain ?? recorded.domain }
  }

  const members = nodes.filter(({ role }) => role === 'coordinator').slice(0, 1)

  return {
    version: KUBERNETES_VERSION,
    domain: answers.domain ?? '',
    podSubnet: answers.podSubnet ?? '10.244.0.0/16',
    serviceSubnet: answers.serviceSubnet ?? '10.96.0.0/16',
    storageClass:
      answers.storageClass ?? (withoutWitness(nodes).length > 1 ? 'replicated' : 'local'),
    controlPlane: members.map(({ address, name }) => ({ name, address })),
  }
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
    ['Pods', `${plan.podSubnet}, with kube-router`],
    ['Services', plan.serviceSubnet],
    ['StorageClass', plan.storageClass],
    ['Domain', plan.domain],
  ])
  for (const line of problemLines(problems, 'warning')) to.line(`warning: ${line}`, 'warning')
  return to.text()
}
