/** Builders of desired and observed storage state, for tests. */
import type {
  DesiredPool,
  DesiredReplica,
  DesiredSnapshot,
  DesiredState,
} from '@keelson/shared/model'
import type { PoolState, SnapshotState, VolumeState } from '../pools/driver.ts'
import { planStorage, stepsOf } from './plan.ts'
import type { StorageCapabilities } from './plan-context.ts'
import type { NodeStorageView, PoolListing, PoolView } from './view.ts'

export const MIB = 2 ** 20

export const abilities: StorageCapabilities = {
  poolKinds: new Set(['FILE', 'FILE_THIN']),
  replication: false,
}

export function desiredPool(uid = 'p1', overrides: Partial<DesiredPool> = {}): DesiredPool {
  return { uid, name: uid, kind: 'FILE_THIN', path: `/srv/${uid}`, intent: 'Present', ...overrides }
}

export function desiredReplica(
  volumeUid: string,
  overrides: Partial<DesiredReplica> = {},
): DesiredReplica {
  return {
    volumeUid,
    volume: volumeUid,
    poolUid: 'p1',
    role: 'Diskful',
    sizeBytes: MIB,
    sourceSnapshotUid: '',
    intent: 'Present',
    provisioned: false,
    ...overrides,
  }
}

export function desiredSnapshot(
  uid: string,
  overrides: Partial<DesiredSnapshot> = {},
): DesiredSnapshot {
  return {
    uid,
    name: uid,
    volumeUid: 'v1',
    poolUid: 'p1',
    intent: 'Present',
    provisioned: false,
    ...overrides,
  }
}

export function desiredState(overrides: Partial<DesiredState> = {}): DesiredState {
  return {
    clusterId: 'c1',
    node: 'n1',
    generation: 1,
    pools: [desiredPool()],
    replicas: [],
    snapshots: [],
    ...overrides,
  }
}

export const poolWithFreeSpace: PoolState = {
  totalBytes: 1024 * MIB,
  freeBytes: 512 * MIB,
  trashBytes: 0,
  filesystem: 'fake',
  supportsReflink: true,
  warnings: [],
}

export function volume(uid: string, overrides: Partial<VolumeState> = {}): VolumeState {
  return {
    uid,
    name: uid,
    sizeBytes: MIB,
    allocatedBytes: 0,
    devicePath: `/dev/keelson/${uid}`,
    kernelDevice: '/dev/loop1',
    ready: true,
    warnings: [],
    ...overrides,
  }
}

export function snapshot(uid: string, overrides: Partial<SnapshotState> = {}): SnapshotState {
  return {
    uid,
    name: uid,
    volumeUid: 'v1',
    sizeBytes: MIB,
    allocatedBytes: 0,
    method: 'Reflink',
    createdAt: 0,
    ...overrides,
  }
}

/** Shorthand for a pool listing, with arrays instead of maps and sets. */
export interface ListingInput {
  readonly repair?: string
  readonly volumes?: readonly VolumeState[]
  readonly snapshots?: readonly SnapshotState[]
  readonly missing?: readonly string[]
  readonly orphans?: readonly string[]
  readonly everSeen?: readonly string[]
  readonly uncertain?: readonly string[]
}

export function listed(parts: ListingInput = {}): PoolView {
  const listing: PoolListing = {
    state: { ...poolWithFreeSpace, ...(parts.repair && { repair: parts.repair }) },
    volumes: new Map((parts.volumes ?? []).map((item) => [item.uid, item])),
    snapshots: new Map((parts.snapshots ?? []).map((item) => [item.uid, item])),
    missing: new Set(parts.missing ?? []),
    orphans: parts.orphans ?? [],
    everSeen: new Set(parts.everSeen ?? []),
    uncertain: new Set(parts.uncertain ?? []) as PoolListing['uncertain'],
  }

  return { kind: 'Listed', listing }
}

export function storageView(pools: Readonly<Record<string, PoolView>>): NodeStorageView {
  return new Map(Object.entries(pools))
}

/** A plan as text: a line per step, then a line per item. */
export function showPlan(
  desired: DesiredState,
  view: NodeStorageView,
  capabilities = abilities,
): string[] {
  const planned = planStorage(desired, view, capabilities)
  const items = [...planned.pools, ...planned.replicas, ...planned.snapshots]
  return [
    ...stepsOf(planned).map(({ type, item, reason }) => `${type} ${item}: ${reason}`),
    ...items.map(({ item, observed, uncertain }) =>
      [item, uncertain ? '?' : '', observed.phase, observed.message].filter(Boolean).join(' '),
    ),
  ]
}
