/** Builds the parts of an agent's messages, with defaults for what a test leaves out. */

import {
  type Hello,
  type ObservedPool,
  type ObservedReplica,
  type ObservedSnapshot,
  type ObservedState,
  PREVIOUS_RELEASE,
  type ReplicationState,
} from '@keelson/shared/model'

/** The first message of a node. */
export function helloOf(node: string, changes: Partial<Hello> = {}): Hello {
  return {
    node,
    agentVersion: PREVIOUS_RELEASE.version,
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
