/**
 * Computes the findings: problems that need an administrator. The CLI, the console, metrics and
 * notifications all show this one list. Pure.
 */

import type { Finding } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import { appFindings, layerFindings } from './apps.ts'
import { archiveFindings } from './archive.ts'
import { backupFindings } from './backups.ts'
import { type ExplainedGroup, explainFindings } from './causes.ts'
import { type ControlPlaneStatus, clusterFindings } from './cluster.ts'
import { convergenceFindings } from './convergence.ts'
import { drbdVersionFinding } from './drbd-versions.ts'
import { holdFindings } from './hold.ts'
import { clockFinding, failedJobFinding, storeDiskFindings } from './hosts.ts'
import { sharedImageFinding } from './images.ts'
import { invalidRecords } from './invalid-records.ts'
import { kubernetesFindings } from './kubernetes.ts'
import { localAccessFindings } from './local-access.ts'
import { clusterShutdown, overdueMaintenance } from './maintenance.ts'
import { nobodyNotified } from './monitoring.ts'
import { networkFindings } from './networks.ts'
import { nodeFindings } from './nodes.ts'
import { oldAgentFindings } from './old-agents.ts'
import { stalledOperationFindings } from './operations.ts'
import { soleCopyFindings } from './sole-copies.ts'
import { poolFindings, storageFindings } from './storage.ts'
import { syncFinding } from './sync.ts'
import { tenantFindings } from './tenants.ts'
import { expiringTokens } from './tokens.ts'

const SHOWN = 10

export interface NodeFindingReason {
  readonly reason: string
  readonly message: string
}

/** The most urgent finding of each node that has one, including its pools. */
export function worstFindingByNode(state: StateView): ReadonlyMap<string, NodeFindingReason> {
  const found = new Map<string, NodeFindingReason>()
  // With no time elapsed, these are the problems that have no delay.
  const diverged = convergenceFindings(state, new Map(), 0).filter(({ cases }) =>
    /^(node|pool)\//.test(cases[0]!.subject),
  )

  const groups = [...diverged, ...nodeFindings(state), ...poolFindings(state)]
  for (const { cases, reason } of inOrder(groups)) {
    for (const { message = '', subject } of cases) {
      const [, node = ''] = subject.split('/')
      if (!found.has(node)) found.set(node, { reason, message })
    }
  }

  return found
}

/** All of them, the most urgent first. */
export function findingsOf(state: StateView, around: ControlPlaneStatus): readonly Finding[] {
  const diverged = convergenceFindings(state, around.divergenceTimes, around.now)
  const groups = [
    clusterShutdown(state, around.now),
    ...storeDiskFindings(state, around),
    ...diverged,
    ...nodeFindings(state),
    clockFinding(state, around),
    failedJobFinding(state, around),
    ...soleCopyFindings(state, around.now),
    ...localAccessFindings(state),
    ...storageFindings(state),
    ...stalledOperationFindings(state),
    ...networkFindings(state),
    ...clusterFindings(state, around),
    ...archiveFindings(around),
    ...kubernetesFindings(state, around),
    ...backupFindings(state, around.now),
    ...appFindings(around.troubledApps, around.now),
    layerFindings(around.layerFailures, around.now),
    ...tenantFindings(state),
    expiringTokens(state, around.now),
    ...oldAgentFindings(state),
    drbdVersionFinding(state),
    sharedImageFinding(state),
    ...holdFindings(state),
    overdueMaintenance(state, around.now),
    invalidRecords(state),
    syncFinding(around.syncFaults ?? []),
    nobodyNotified(state, around),
  ]

  const open = groups.filter(({ cases }) => cases.length > 0)
  return inOrder(explainFindings(state, open, diverged, around.now)).map(findingOf)
}

function inOrder(groups: readonly ExplainedGroup[]): readonly ExplainedGroup[] {
  const isNow = ({ urgency }: ExplainedGroup) => urgency === 'Now'
  return [...groups.filter(isNow), ...groups.filter((group) => !isNow(group))]
}

function findingOf(group: ExplainedGroup): Finding {
  const { cases, command, commandOfMany = command, effect, many, one, reason, urgency } = group
  const [first] = cases
  const name = first?.name ?? first?.subject.slice(first.subject.indexOf('/') + 1) ?? ''
  const isOne = cases.length === 1
  const times = cases.flatMap(({ since }) => since ?? [])
  return {
    reason,
    urgency,
    count: cases.length,
    summary: isOne ? one.replace('{}', () => name) : many.replace('{}', String(cases.length)),
    effect: effect?.() ?? first?.message ?? '',
    subjects: cases.slice(0, SHOWN).map(({ subject }) => subject),
    command: (isOne ? command : commandOfMany).replace('{}', () => name),
    ...(times.length > 0 && { since: times.reduce((a, b) => Math.min(a, b)) }),
    ...(group.causedBy !== undefined && { causedBy: group.causedBy }),
  }
}
