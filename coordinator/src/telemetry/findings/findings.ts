/**
 * Computes the findings: problems that need an administrator. The CLI, metrics and alerts all show
 * this one list. Pure.
 */

import type { Finding } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import { backupFindings } from './backups.ts'
import { type ControlPlaneStatus, clusterFindings } from './cluster.ts'
import type { FindingGroup } from './finding-group.ts'
import { invalidRecords } from './invalid-records.ts'
import { isolationFindings } from './isolation.ts'
import { clusterShutdown, overdueMaintenance } from './maintenance.ts'
import { networkFindings } from './networks.ts'
import { nodeFindings } from './nodes.ts'
import { failingNotifications } from './notifications.ts'
import { stalledOperationFindings } from './operations.ts'
import { recoveryFindings } from './recovery.ts'
import { poolFindings, storageFindings } from './storage.ts'
import { syncFinding } from './sync.ts'
import { tenantFindings } from './tenants.ts'
import { vmFindings } from './vms.ts'

const SHOWN = 10

/** The reason of a node's finding. */
export interface NodeFindingReason {
  readonly reason: string
  readonly message: string
}

/** The most urgent finding of each node that has one, including its pools. */
export function worstFindingByNode(state: StateView): ReadonlyMap<string, NodeFindingReason> {
  const found = new Map<string, NodeFindingReason>()
  const troubles = [...nodeFindings(state), ...poolFindings(state)]
  for (const { cases, reason } of inOrder(troubles))
    for (const { message = '', subject } of cases) {
      const [, node = ''] = subject.split('/')
      if (!found.has(node)) found.set(node, { reason, message })
    }
  return found
}

/** All of them, the most urgent first. */
export function findingsOf(state: StateView, around: ControlPlaneStatus): readonly Finding[] {
  const troubles = [
    clusterShutdown(state),
    ...nodeFindings(state),
    ...storageFindings(state),
    ...vmFindings(state),
    ...stalledOperationFindings(state),
    ...networkFindings(state),
    ...clusterFindings(state, around),
    ...backupFindings(state, around.now),
    ...tenantFindings(state),
    ...isolationFindings(state),
    ...recoveryFindings(state),
    overdueMaintenance(state, around.now),
    failingNotifications(state),
    invalidRecords(state),
    syncFinding(around.syncFaults ?? []),
  ]
  return inOrder(troubles.filter(({ cases }) => cases.length > 0)).map((group) => ({
    ...findingOf(group),
    ...(isOnOfflineNodes(state, group) && { causedBy: 'HostOffline' }),
  }))
}

function isOnOfflineNodes({ nodes }: StateView, { cases }: FindingGroup): boolean {
  return cases.every(({ node }) => node && nodes.get(node)?.status.phase === 'Offline')
}

function inOrder(troubles: readonly FindingGroup[]): readonly FindingGroup[] {
  const isNow = ({ urgency }: FindingGroup) => urgency === 'Now'
  return [...troubles.filter(isNow), ...troubles.filter((trouble) => !isNow(trouble))]
}

function findingOf(trouble: FindingGroup): Finding {
  const { cases, command, commandOfMany = command, effect, many, one, reason, urgency } = trouble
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
    ...(times.length > 0 && { since: Math.min(...times) }),
  }
}
