/** Creates and deletes storage pools. */

import { KeelsonError } from '@keelson/shared/errors'
import {
  isFile,
  LUKS_CAPABILITY,
  POOL_ADOPTED,
  type StoragePool,
  type StoragePoolKind,
  type StoragePoolSpec,
  setCondition,
} from '@keelson/shared/model'
import { createDraft, poolId, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision, DiskPlan } from '../../common/command.ts'
import {
  describeDifferences,
  findNode,
  findPool,
  newMeta,
  refuseConflictingSpec,
  refuseStillDeleting,
} from '../../common/lookup.ts'
import { refuseInvalid, refusePrecondition } from '../../common/refuse.ts'
import { planDisks } from '../disk/plan.ts'
import { requirePoolLost } from './lost.ts'
import { finishPoolReplacement, recordReplacedPool } from './replacement.ts'

const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/
const ADOPTED = {
  type: POOL_ADOPTED,
  status: 'True',
  reason: 'Adopted',
  message: 'taken over with its data',
} as const

/** Creates a pool's record. The node sets the pool up when it next reconciles. */
export function decideCreatePool(state: StateView, command: CommandOf<'CreatePool'>): Decision {
  const { name, labels, stamp } = command
  if (findNode(state, command.spec.node).spec.witness) {
    refusePrecondition(
      `node "${command.spec.node}" is a witness, which stores no data`,
      `keelson node update ${command.spec.node} --role regular`,
    )
  }

  const id = poolId(command.spec.node, name)
  const draft = createDraft(state, stamp)
  const { adoptUid } = command
  if (adoptUid !== undefined) checkAdoption(state, id, adoptUid, command.spec)

  // The disks of an adopted pool are in use by that pool, and are not written.
  const diskPlans = adoptUid === undefined ? planDisks(state, name, command.spec) : []
  const spec = adoptUid === undefined ? withStablePaths(command.spec, diskPlans) : command.spec
  const existing = state.pools.get(id)
  if (existing) {
    if (existing.status.phase === 'Deleting') refuseStillDeleting('pool', id)

    // Listed so that the comparison also covers the fields that the request omits.
    const optionalFields = { disks: undefined, encryption: undefined, wipe: undefined }
    const { overcommitPercent } = command.hasDefaultOvercommit ? existing.spec : spec
    const requested = { ...optionalFields, ...spec, overcommitPercent }
    const changed = describeDifferences<object>(existing.spec, requested)
    if (changed.length > 0) refuseConflictingSpec('pool', id, changed)
    return draft.decision({ name: id })
  }

  refuseOverlappingPath(state, spec)

  if (
    spec.encryption &&
    !state.nodes.get(spec.node)?.status.capabilities.includes(LUKS_CAPABILITY)
  ) {
    refusePrecondition(
      `node ${spec.node} cannot encrypt pools: it is simulated, or has never connected`,
    )
  }

  // A dry run shows the unusable disks in its `diskPlans` instead of failing.
  if (!command.dryRun) requireUsableDisks(id, diskPlans)

  // If this pool replaces a deleted, encrypted pool, it must not lose the encryption by accident.
  finishPoolReplacement(draft, command)

  const pool: StoragePool = {
    meta: newMeta(name, labels, { ...stamp, uid: adoptUid ?? stamp.uid }),
    spec,
    status: {
      phase: 'Pending',
      conditions: adoptUid === undefined ? [] : setCondition([], ADOPTED, stamp.now),
      totalBytes: 0,
      freeBytes: 0,
      promisedBytes: 0,
      replicaCount: 0,
      reflink: false,
      foreignFiles: [],
      ...(spec.overcommitPercent > 100 && { overcommitChosen: true }),
    },
  }

  draft.put('pool', id, pool)
  draft.touchNode(spec.node)

  const diskList = spec.disks ? ` of ${spec.disks.join(', ')}` : ''
  draft.event('Normal', 'PoolCreated', `pool/${id}`, `${spec.kind} at ${spec.path}${diskList}`)
  return draft.decision({ name: id, diskPlans })
}

/** An adopted pool keeps its UID, which marks its storage, volumes and encrypted disks. */
function checkAdoption(state: StateView, id: string, uid: string, spec: StoragePoolSpec): void {
  if (!UUID.test(uid)) refuseInvalid(`"${uid}" is not the UID of a pool`)
  if (spec.wipe) refuseInvalid('an adopted pool keeps its data, and cannot be wiped')

  for (const { meta, spec: other } of state.pools.values()) {
    const otherId = poolId(other.node, meta.name)
    if ((meta.uid === uid) === (otherId === id)) continue

    throw new KeelsonError('ALREADY_EXISTS', `pool "${otherId}" exists with the UID ${meta.uid}`, {
      details: [`if it has failed: keelson pool delete ${otherId}`],
    })
  }
}

/** Uses disk paths that are stable across reboots, so that the node finds the same disks again. */
function withStablePaths(spec: StoragePoolSpec, plans: readonly DiskPlan[]): StoragePoolSpec {
  return spec.disks ? { ...spec, disks: plans.map(({ path }) => path) } : spec
}

/** Raises FAILED_PRECONDITION if any disk cannot be used, and lists all such disks. */
function requireUsableDisks(id: string, plans: readonly DiskPlan[]): void {
  const unusable = plans.filter(({ problem }) => problem !== '')
  if (unusable.length === 0) return
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `pool "${id}" cannot be created: ${unusable.length} of ${plans.length} disks cannot be used`,
    { details: unusable.map(({ disk, problem }) => `${disk} ${problem}`) },
  )
}

/**
 * Raises INVALID_ARGUMENT if the path equals, contains or is inside that of another pool on the
 * node. The two pools would count the same space twice.
 */
function refuseOverlappingPath(state: StateView, { kind, node, path }: StoragePoolSpec): void {
  for (const id of state.nodeIndex.poolsOn(node)) {
    const other = state.pools.get(id)
    if (!other || backendOf(other.spec.kind) !== backendOf(kind)) continue

    const isInsideOther = `${path}/`.startsWith(`${other.spec.path}/`)
    const containsOther = `${other.spec.path}/`.startsWith(`${path}/`)
    const prefix = isFile(kind) ? 'directory ' : ''
    if (isInsideOther || containsOther) {
      throw new KeelsonError(
        'INVALID_ARGUMENT',
        `${prefix}${path} overlaps pool "${id}" at ${other.spec.path}`,
      )
    }
  }
}

/** The backend of a pool kind (FILE, LVM or ZFS), whether it is thin or thick. */
function backendOf(kind: StoragePoolKind): string {
  return kind.replace('_THIN', '')
}

/** Marks a pool for deletion. It must be empty, unless it is declared lost with its contents. */
export function decideDeletePool(state: StateView, command: CommandOf<'DeletePool'>): Decision {
  const pool = findPool(state, command.name, command.node)
  const id = poolId(pool.spec.node, pool.meta.name)
  const draft = createDraft(state, command.stamp)
  if (pool.status.phase === 'Deleting') return draft.decision({ name: id })

  if (command.lost) requirePoolLost(state, pool, command)
  else requireEmpty(state, pool)

  // The deletion may be part of a disk replacement. Remember the pool's encryption settings, so
  // that a new pool with the same name is not left unencrypted by accident.
  recordReplacedPool(draft, pool, command.lost ?? false)

  draft.put('pool', id, {
    ...pool,
    meta: { ...pool.meta, deletionRequestedAt: command.stamp.now },
    status: { ...pool.status, phase: 'Deleting' },
  })
  draft.touchNode(pool.spec.node)

  const message = command.lost ? 'it is lost' : 'deletion requested'
  draft.event(command.lost ? 'Warning' : 'Normal', 'PoolDeleting', `pool/${id}`, message)
  return draft.decision({ name: id })
}

/** Raises FAILED_PRECONDITION if the pool still holds any replica or snapshot. */
function requireEmpty(state: StateView, pool: StoragePool): void {
  const id = poolId(pool.spec.node, pool.meta.name)
  const poolUsage = state.nodeIndex.candidate(id)
  const replicaCount = poolUsage?.replicaCount ?? 0
  const snapshots = [...state.nodeIndex.snapshotsOn(pool.spec.node)].filter((name) =>
    state.snapshots
      .get(name)
      ?.status.replicas.some(
        (copy) => copy.node === pool.spec.node && copy.pool === pool.meta.name,
      ),
  )
  if (replicaCount + snapshots.length > 0) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `pool "${id}" holds ${replicaCount} replicas and ${snapshots.length} snapshots`,
      { reason: 'in-use', details: ['delete or move them first'] },
    )
  }
}
