/** Plans `cluster init` from the surveyed servers and the operator's answers. Pure. */
import { sameData } from '@keelson/shared/model'
import type { Report } from '../host/index.ts'
import type { Answers } from './answers.ts'
import { checkDistinct } from './checks.ts'
import { drbdSourceOf } from './plan-drbd.ts'
import { planNetwork, recordedPlan } from './plan-network.ts'
import { checkDiskAnswers, type Planned, planServer } from './plan-server.ts'
import type { ClusterPlan, DrbdSource, Role } from './record.ts'
import type { SurveyedServer } from './survey.ts'

/** The plan of `node add`, and a part of that of `cluster init`. */
export interface SetupPlan<S extends SurveyedServer = SurveyedServer> {
  readonly servers: readonly Planned<S>[]
  /** Undefined until the operator has chosen. */
  readonly drbd: DrbdSource | undefined
  readonly cluster?: ClusterPlan
  readonly previous?: ClusterPlan | undefined
}

/** The plan of `cluster init`. */
export interface InitPlan<S extends SurveyedServer = SurveyedServer> extends SetupPlan<S> {
  readonly cluster: ClusterPlan
  /** The plan of the last run that finished. */
  readonly previous: ClusterPlan | undefined
  /** Whether there is nothing to do. */
  readonly isComplete: boolean
}

const ETCD_MEMBERS = 3

/** `answers.witness` must be in the form of `SurveyedServer.ssh`. */
export function planInit<S extends SurveyedServer>(
  surveyed: readonly S[],
  answers: Answers,
  report: Report,
): InitPlan<S> {
  const previous = recordedPlan(surveyed, 'completedCluster')
  const areComplete = surveyed.every(({ survey }) => survey.record?.isComplete)

  // Other commands add and remove the nodes of a full cluster, so its member list can be outdated.
  const isFull = previous !== undefined && previous.members.length >= ETCD_MEMBERS
  const isSettled = isFull && areComplete
  const members = isSettled ? previous.members : surveyed.map(({ name }) => name).sort()
  const roles = assignRoles(surveyed, answers.witness, !isFull)
  const servers = surveyed.map((server, index) => {
    const role = roles[index]!
    return { ...server, plan: planServer(server, role, role !== 'witness', answers, report) }
  })

  const storage = servers.filter(({ plan }) => plan.role !== 'witness')
  checkDistinct(servers, report)
  checkMembership(servers, members, previous, report)
  checkDiskAnswers(servers, answers, report)

  const voters = servers.filter(({ plan }) => plan.role !== 'node')
  if (!isFull && new Set(voters.map(({ survey }) => survey.release)).size > 1) {
    report.fail('', 'the etcd members need the same Debian release, and thus the same etcd version')
  }

  if (isFull && voters.some(({ survey }) => !survey.record)) {
    report.fail('', 'the control plane is complete; change it with keelson cluster coordinator')
  }

  const drbd = drbdSourceOf(servers, answers)
  if (members.length === 2) {
    report.warn(
      '',
      'two servers have one coordinator, and replicated volumes stop when its server fails; add a third, or a small --witness',
    )
  }

  const replicas = isSettled ? previous.replicas : Math.min(storage.length, drbd === '8.4' ? 2 : 3)
  const cluster = { members, replicas, ...planNetwork(storage, answers, report) }
  const isComplete = sameData(cluster, previous) && areComplete
  if (isSettled && !isComplete) {
    report.warn('', 'nodes that are not listed do not get the new uplink')
  }

  return { servers, drbd, cluster, previous, isComplete }
}

/** Existing roles stay, whatever the order of the servers. Two etcd members are worse than one. */
function assignRoles(
  servers: readonly SurveyedServer[],
  witness: string | undefined,
  mayPromote: boolean,
): Role[] {
  const roles = servers.map(({ ssh, survey: { controlPlane, record } }): Role => {
    if (ssh === witness || record?.server.role === 'witness') return 'witness'
    if (controlPlane.isManaged) return 'coordinator'
    return record && !record.isComplete ? record.server.role : 'node'
  })

  const wanted = servers.length < ETCD_MEMBERS ? 1 : ETCD_MEMBERS
  while (
    mayPromote &&
    roles.includes('node') &&
    roles.filter((role) => role !== 'node').length < wanted
  ) {
    roles[roles.indexOf('node')] = 'coordinator'
  }

  return roles
}

function clusterIdsOf({ survey }: SurveyedServer): string[] {
  return [survey.controlPlane.clusterId, survey.agent.clusterId].filter(Boolean)
}

function checkMembership(
  servers: readonly Planned[],
  members: readonly string[],
  previous: ClusterPlan | undefined,
  report: Report,
): void {
  const [clusterId] = servers.filter(({ survey }) => survey.record?.cluster).flatMap(clusterIdsOf)
  for (const server of servers) {
    const { name, plan, survey } = server
    const foreign = clusterIdsOf(server).find((id) => id !== clusterId)
    const absent = (survey.record?.cluster?.members ?? []).filter(
      (member) => !members.includes(member),
    )
    if (foreign) {
      report.fail(
        name,
        `belongs to another cluster, ${foreign}; to extend that cluster, use keelson node add`,
      )
    } else if (absent.length > 0) {
      report.fail(
        name,
        `belongs to a cluster with ${absent.join(', ')}; list all its servers, or use keelson node add`,
      )
    } else if (!survey.record && previous?.members.includes(name)) {
      report.fail(name, 'has been reinstalled; use keelson node add --reinstalled')
    } else if (
      plan.role === 'witness' &&
      survey.record &&
      survey.record.server.role !== 'witness'
    ) {
      report.fail(name, 'is already a storage node, so it cannot be the witness')
    }
  }
}
