/**
 * Computes the findings: problems that need an administrator. The CLI, metrics and alerts all show
 * this one list. Pure.
 */

import type { Finding } from '@keelson/shared/model'
import type { StateView } from '../state/index.ts'
import { backupTroubles } from './backups.ts'
import { clusterTroubles, type Surroundings } from './cluster.ts'
import { invalidRecords } from './invalid-records.ts'
import { overdueMaintenance } from './maintenance.ts'
import { networkTroubles } from './networks.ts'
import { hostTroubles } from './nodes.ts'
import { operationTroubles } from './operations.ts'
import { recoveryTroubles } from './recovery.ts'
import { poolTroubles, storageTroubles } from './storage.ts'
import { syncTrouble } from './sync.ts'
import { tenantTroubles } from './tenants.ts'
import type { Trouble } from './trouble.ts'
import { machineTroubles } from './vms.ts'

const SHOWN = 10

/** The reason of a node's finding. */
export interface HostTrouble {
  readonly reason: string
  readonly message: string
}

/** The most urgent finding of each node that has one, including its pools. */
export function hostsInTrouble(state: StateView): ReadonlyMap<string, HostTrouble> {
  const found = new Map<string, HostTrouble>()
  const troubles = [...hostTroubles(state), ...poolTroubles(state)]
  for (const { cases, reason } of inOrder(troubles))
    for (const { message = '', subject } of cases) {
      const [, node = ''] = subject.split('/')
      if (!found.has(node)) found.set(node, { reason, message })
    }
  return found
}

/** All of them, the most urgent first. */
export function findingsOf(state: StateView, around: Surroundings): readonly Finding[] {
  const troubles = [
    ...hostTroubles(state),
    ...storageTroubles(state),
    ...machineTroubles(state),
    ...operationTroubles(state),
    ...networkTroubles(state),
    ...clusterTroubles(state, around),
    ...backupTroubles(state, around.now),
    ...tenantTroubles(state),
    ...recoveryTroubles(state),
    overdueMaintenance(state, around.now),
    invalidRecords(state),
    syncTrouble(around.syncFaults ?? []),
  ]
  return inOrder(troubles.filter(({ cases }) => cases.length > 0)).map(findingOf)
}

function inOrder(troubles: readonly Trouble[]): readonly Trouble[] {
  const isNow = ({ urgency }: Trouble) => urgency === 'Now'
  return [...troubles.filter(isNow), ...troubles.filter((trouble) => !isNow(trouble))]
}

function findingOf(trouble: Trouble): Finding {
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
