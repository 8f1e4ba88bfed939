/** Builds agent reports for tests without an agent. */

import type {
  DesiredItem,
  DesiredState,
  Hello,
  ItemPhase,
  ObservedPool,
  ObservedReplica,
  ObservedSnapshot,
  ObservedState,
  ReplicationState,
} from '@keelson/shared/model'
import { validFields } from '@keelson/shared/node-items'
import { deriveDesiredState } from '../nodes/dispatch/index.ts'
import type { StateView } from '../state/index.ts'
import { replicationState } from './replicated.ts'

/** The first message of a node. */
export function helloOf(node: string, changes: Partial<Hello> = {}): Hello {
  return {
    node,
    agentVersion: '0.1.0',
    ledgerGeneration: 0,
    clusterId: '',
    capabilities: ['file', 'drbd', 'kvm', 'network'],
    bootId: 'boot-1',
    os: 'Test 1',
    simulated: true,
    cpuCount: 4,
    memoryBytes: 8 * 2 ** 30,
    ...changes,
  }
}

/** A report with the items given and nothing else. */
export function reportOf(items: Partial<ObservedState>): ObservedState {
  return {
    appliedGeneration: 0,
    full: false,
    pools: [],
    replicas: [],
    snapshots: [],
    observedAt: 0,
    ...items,
  }
}

/** A pool as its node sees it. */
export function observedPool(uid: string, changes: Partial<ObservedPool> = {}): ObservedPool {
  const empty = { message: '', totalBytes: 0, freeBytes: 0, reflink: true, orphans: [] }
  return { uid, phase: 'Ready', ...empty, ...changes }
}

/** A replica as its node sees it; it has no size by default. */
export function observedReplica(
  volumeUid: string,
  changes: Partial<ObservedReplica> = {},
): ObservedReplica {
  const empty = { message: '', devicePath: '', kernelDevice: '', sizeBytes: 0, allocatedBytes: 0 }
  return { volumeUid, phase: 'Ready', ...empty, ...changes }
}

/** A snapshot as its node sees it. */
export function observedSnapshot(
  uid: string,
  changes: Partial<ObservedSnapshot> = {},
): ObservedSnapshot {
  const empty = { message: '', sizeBytes: 0, allocatedBytes: 0, copiedBytes: 0 }
  return { uid, phase: 'Ready', ...empty, ...changes }
}

/** The part of an item that only replicated devices have. */
export function replicationItem(replication: ReplicationState | undefined) {
  return replication ? { replication } : {}
}

/** Size of a pool that nothing was reported of before. */
const NEW_POOL_BYTES = 8 * 2 ** 30

/** How long a node that reacts immediately suspends writes. */
const HELD_MS = 40

/**
 * The report of a node that has reached its desired state: wanted items are Ready, and the rest are
 * gone.
 */
export function convergedReport(
  state: StateView,
  node: string,
  desired = deriveDesiredState(state, node),
): ObservedState {
  const phase = (item: { readonly intent: 'Present' | 'Absent' }): ItemPhase =>
    item.intent === 'Present' ? 'Ready' : 'Absent'
  return reportOf({
    appliedGeneration: desired.generation,
    full: true,
    pools: desired.pools.map((pool) => {
      const status = state.pools.get(`${node}/${pool.name}`)?.status
      const totalBytes = status?.totalBytes || NEW_POOL_BYTES
      const freeBytes = status?.freeBytes || NEW_POOL_BYTES
      return observedPool(pool.uid, { phase: phase(pool), totalBytes, freeBytes })
    }),
    replicas: desired.replicas.map((replica) =>
      observedReplica(replica.volumeUid, {
        phase: phase(replica),
        ...(replica.intent === 'Present' &&
          replica.role === 'Diskful' && {
            sizeBytes: replica.sizeBytes,
            devicePath: `/dev/keelson/${replica.volume}`,
            kernelDevice: '/dev/loop0',
          }),
        ...(replica.intent === 'Present' && replicationItem(replicationState(replica))),
        ...receivedBy(desired, replica.volumeUid),
        ...(replica.replication?.verifyToken && {
          verifiedToken: replica.replication.verifyToken,
        }),
      }),
    ),
    snapshots: desired.snapshots.map((snapshot) =>
      observedSnapshot(snapshot.uid, {
        phase: phase(snapshot),
        ...(snapshot.intent === 'Present' && { method: 'Reflink' as const }),
      }),
    ),
    ...(desired.items && {
      items: desired.items.map((item) => ({
        kind: item.kind,
        uid: item.uid,
        phase: phase(item),
        message: '',
        status: item.kind === 'machine' ? fareOfVm(item) : {},
      })),
    }),
    ...(desired.holds && {
      holds: desired.holds.map((hold) => ({
        uid: hold.uid,
        phase: phase(hold),
        message: '',
        heldMs: hold.intent === 'Present' ? 0 : HELD_MS,
        confirmed: true,
      })),
    }),
  })
}

function receivedBy({ node, transfers }: DesiredState, uid: string) {
  const transfer = transfers?.find((one) => one.volumeUid === uid && one.target.node === node)
  // Like the agent: the target stays Pending until the move has switched over.
  return transfer && { receivedTransfer: transfer.id, phase: 'Pending' as const }
}

function fareOfVm({ intent, spec }: DesiredItem): object {
  const { isRunning, move } = validFields('machine', 'spec', spec)
  const isOn = intent === 'Present' && (isRunning || move?.role === 'Arrives')
  return { state: isOn ? 'Running' : 'Stopped' }
}
