/** Drives the volume `v` of a model cluster one report at a time. Nodes are one letter each. */
import type { DesiredReplica, VolumeStatus } from '@keelson/shared/model'
import { deriveDesiredState } from '../../nodes/dispatch/index.ts'
import { convergedReport } from '../agent-model.ts'
import type { ReplicationFaults } from '../replicated.ts'
import type { ModelCluster } from './cluster.ts'

/** How a report differs from that of a healthy node in its latest desired state. */
export interface ReportFlaws extends ReplicationFaults {
  /** The peers that are not reached. */
  readonly without?: string
  /** The kernel does not have the configuration yet. */
  readonly isUnconfigured?: boolean
  /** The agent is that of 0.5.0, which reports neither `configured` nor `copies`. */
  readonly isOldAgent?: boolean
}

/** Prepares a node's report now. The result delivers it, which may be after other changes. */
export function delayedReport(
  { run, state }: ModelCluster,
  node: string,
  { isOldAgent, isUnconfigured, without = '', ...faults }: ReportFlaws = {},
): () => void {
  const apart = new Map([...without].map((peer) => [peer, 0]))
  const replication = (): ReplicationFaults => ({ apart, ...faults })
  const observed = convergedReport(state, node, deriveDesiredState(state, node), { replication })

  const replicas = observed.replicas.map(({ configured = false, copies = 0, ...replica }) =>
    isOldAgent ? replica : { ...replica, configured: configured && !isUnconfigured, copies },
  )

  return () => void run('RecordObserved', node, { node, observed: { ...observed, replicas } })
}

/** The nodes report, in this order. */
export function report(cluster: ModelCluster, nodes: string, flaws?: ReportFlaws): void {
  for (const node of nodes) delayedReport(cluster, node, flaws)()
}

/** The coordinator loses the agents of the nodes. Their peers have not reported that yet. */
export function takeOffline({ run }: ModelCluster, nodes: string): void {
  for (const node of nodes) run('SetNodePhase', node, { node, phase: 'Offline', reason: 'test' })
  run('RefreshVolumes', 'v', { volumes: ['v'] })
}

/** The record of the volume. */
export function statusOf({ state }: ModelCluster): VolumeStatus {
  return state.volumes.get('v')!.status
}

/** What the node is told about the volume. */
export function desiredOn({ state }: ModelCluster, node: string): DesiredReplica | undefined {
  return deriveDesiredState(state, node).replicas.find(({ volume }) => volume === 'v')
}

/** The writers, such as "a Attached". */
export function writersOf(cluster: ModelCluster): readonly string[] {
  return (statusOf(cluster).writers ?? []).map(
    ({ isUnconfirmed, node, stage }) => `${node} ${stage}${isUnconfirmed ? ' unconfirmed' : ''}`,
  )
}

/** The sole copies, such as "a Alone". */
export function soleCopiesOf(cluster: ModelCluster): readonly string[] {
  return (statusOf(cluster).soleCopies ?? []).map(
    ({ node, remote, stage }) => `${node || 'unknown'} ${stage}${remote ? ' remote' : ''}`,
  )
}
