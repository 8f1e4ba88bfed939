/**
 * A deterministic in-memory StorageDriver for simulated nodes and tests, which passes the
 * conformance suite. Two hooks inject faults: a call without effect, and a call whose reply is
 * lost.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { isThin } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import {
  checkPoolEmpty,
  checkSnapshot,
  checkSource,
  checkUid,
  checkVolume,
  isOwnedBy,
  lostVolumeError,
  missingSnapshotError,
  requireSameSnapshot,
  vanishedPoolError,
} from './checks.ts'
import type {
  CallOptions,
  PoolConfig,
  PoolInventory,
  PoolState,
  ReclaimOptions,
  ReclaimResult,
  RemovePoolOptions,
  SnapshotConfig,
  SnapshotState,
  StorageDriver,
  VolumeConfig,
  VolumeState,
} from './driver.ts'
import type { FakeContent, FakeDisk, FakePool, FakeVolume } from './fake-disk.ts'
import { contentBytes, emptyTrash, poolState, takeSpace, volumeState } from './fake-space.ts'
import { trashCutoff } from './space.ts'

/** One call, as fault hooks see it. */
export interface FakeCall {
  readonly method: keyof StorageDriver
  readonly poolUid: string
  /** UID of the volume or snapshot; empty for calls about the whole pool. */
  readonly uid: string
}

/** Settings of a fake driver. */
export interface FakeStorageOptions {
  readonly disk: FakeDisk
  readonly clock: Pick<Clock, 'now'>
  /** Default 30 s. */
  readonly trashHoldMs?: number
  /** Runs before each call; may wait, and fails the call by throwing. */
  readonly beforeCall?: (call: FakeCall) => Promise<void> | void
  /** Runs between a call's effect and its reply. Throwing simulates a crash at that point. */
  readonly afterCall?: (call: FakeCall) => Promise<void> | void
}

type Effect<A extends readonly unknown[], R> = (
  context: FakeContext,
  pool: PoolConfig,
  ...args: A
) => R

interface FakeContext {
  readonly disk: FakeDisk
  readonly now: () => number
  readonly trashHoldMs: number
}

/** A driver over `options.disk`. Every call takes effect in one instant. */
export function createFakeStorage(options: FakeStorageOptions): StorageDriver {
  const context: FakeContext = {
    disk: options.disk,
    now: () => options.clock.now(),
    trashHoldMs: options.trashHoldMs ?? 30_000,
  }

  async function call<R>(callInfo: FakeCall, signal: AbortSignal | undefined, effect: () => R) {
    signal?.throwIfAborted()
    await options.beforeCall?.(callInfo)
    signal?.throwIfAborted()

    const result = effect()
    await options.afterCall?.(callInfo)
    return result
  }

  const poolMethod =
    <O extends CallOptions, R>(method: keyof StorageDriver, effect: Effect<[O], R>) =>
    (pool: PoolConfig, callOptions = {} as O) =>
      call({ method, poolUid: pool.uid, uid: '' }, callOptions.signal, () =>
        effect(context, pool, callOptions),
      )

  const itemMethod =
    <T extends string | { uid: string }, R>(
      method: keyof StorageDriver,
      effect: Effect<[T, CallOptions], R>,
    ) =>
    (pool: PoolConfig, item: T, callOptions: CallOptions = {}) => {
      const uid = typeof item === 'string' ? item : item.uid
      return call({ method, poolUid: pool.uid, uid }, callOptions.signal, () =>
        effect(context, pool, item, callOptions),
      )
    }

  return {
    preparePool: poolMethod('preparePool', preparePool),
    removePool: poolMethod<RemovePoolOptions, void>('removePool', removePool),
    listPool: poolMethod('listPool', listPool),
    reclaim: poolMethod<ReclaimOptions, ReclaimResult>('reclaim', reclaim),
    ensureVolume: itemMethod('ensureVolume', ensureVolume),
    removeVolume: itemMethod('removeVolume', removeVolume),
    createSnapshot: itemMethod('createSnapshot', createSnapshot),
    async readSnapshot(pool, uid, read) {
      if (!openPool(context, pool).snapshots.has(uid)) throw missingSnapshotError(pool, uid)

      await read(`/dev/fake-${uid}`)
    },
    async scanSnapshot(pool) {
      throw new KeelsonError('UNIMPLEMENTED', `pool ${pool.name} tracks no changes`)
    },
    removeSnapshot: itemMethod('removeSnapshot', removeSnapshot),
  }
}

function preparePool(context: FakeContext, config: PoolConfig): PoolState {
  const { disk } = context
  checkUid('pool', config.uid)

  const existing = disk.pools.get(config.path)
  if (existing === undefined) {
    if (config.provisioned || disk.prepared.has(config.uid)) throw vanishedPoolError(config)

    disk.pools.set(config.path, {
      config,
      volumes: new Map(),
      snapshots: new Map(),
      records: new Set(),
      trash: [],
    })
  }

  const pool = openPool(context, config)
  disk.prepared.add(config.uid)
  return poolState(context.disk, pool)
}

function removePool(context: FakeContext, config: PoolConfig, options: RemovePoolOptions): void {
  const { disk } = context
  if (!disk.pools.has(config.path)) {
    if (disk.prepared.has(config.uid) && !options.lost) throw vanishedPoolError(config)

    disk.prepared.delete(config.uid)
    return
  }

  const pool = openPool(context, config)
  checkPoolEmpty(config, pool.records.size, pool.snapshots.size)
  disk.pools.delete(config.path)
  disk.prepared.delete(config.uid)
}

function listPool(context: FakeContext, config: PoolConfig): PoolInventory {
  const pool = openPool(context, config)
  return {
    state: poolState(context.disk, pool),
    volumes: [...pool.volumes.values()].map((volume) => volumeState(pool, volume)),
    snapshots: [...pool.snapshots.values()].map((snapshot) => snapshot.state),
    missingVolumes: [...pool.records].filter((uid) => !pool.volumes.has(uid)),
    orphans: orphansOf(context.disk, config.path),
  }
}

function orphansOf(disk: FakeDisk, path: string): string[] {
  const inside = [...disk.foreign].filter((foreign) => foreign.startsWith(`${path}/`))
  return inside.map((foreign) => foreign.slice(path.length + 1)).sort()
}

function ensureVolume(
  context: FakeContext,
  config: PoolConfig,
  requested: VolumeConfig,
  options: CallOptions,
): VolumeState {
  const volumeConfig = checkVolume(requested)
  const pool = openPool(context, config)
  const volume =
    pool.volumes.get(volumeConfig.uid) ?? createVolume(context, pool, volumeConfig, options)
  if (volume.name !== volumeConfig.name) {
    throw new KeelsonError('ALREADY_EXISTS', `volume ${volume.uid} is called ${volume.name}`)
  }

  if (volumeConfig.sizeBytes > volume.sizeBytes) {
    const addedBytes = isThin(pool.config.kind) ? 0 : volumeConfig.sizeBytes - volume.sizeBytes
    takeSpace(context.disk, pool, `growing volume ${volume.name}`, addedBytes)
    volume.sizeBytes = volumeConfig.sizeBytes
  }

  volume.attached = true
  volume.unlinked = volumeConfig.unlinked ?? false
  volume.backing = volumeConfig.backing ?? false
  return volumeState(pool, volume)
}

function createVolume(
  context: FakeContext,
  pool: FakePool,
  requested: VolumeConfig,
  options: CallOptions,
): FakeVolume {
  if (requested.provisioned || pool.records.has(requested.uid)) {
    throw lostVolumeError(pool.config, requested.uid, [])
  }

  const sourceUid = requested.sourceSnapshotUid
  const source = sourceUid === undefined ? undefined : pool.snapshots.get(sourceUid)
  if (sourceUid !== undefined && source === undefined) {
    const problem = `volume ${requested.name} starts from snapshot ${sourceUid}, which is not in pool ${pool.config.name}`
    throw new KeelsonError('NOT_FOUND', problem)
  }

  if (source !== undefined) checkSource(requested, source.state)

  const content: FakeContent = source?.content ?? new Map()
  const copiedBytes = context.disk.supportsReflink ? 0 : contentBytes(content)
  takeSpace(
    context.disk,
    pool,
    `volume ${requested.name}`,
    isThin(pool.config.kind) ? copiedBytes : requested.sizeBytes,
  )

  const totalBytes = contentBytes(content)
  if (copiedBytes > 0) options.onProgress?.({ copiedBytes: totalBytes, totalBytes })

  const volume: FakeVolume = {
    uid: requested.uid,
    name: requested.name,
    sizeBytes: requested.sizeBytes,
    content,
    attached: false,
    inUse: false,
    beingWritten: false,
  }

  pool.volumes.set(volume.uid, volume)
  pool.records.add(volume.uid)
  return volume
}

function removeVolume(context: FakeContext, config: PoolConfig, uid: string): void {
  checkUid('volume', uid)
  const pool = openPool(context, config)
  const volume = pool.volumes.get(uid)
  if (volume?.inUse || volume?.beingWritten) {
    throw new KeelsonError('FAILED_PRECONDITION', `volume ${volume.name} is in use`, {
      reason: 'in-use',
      details: ['held by the simulation'],
    })
  }

  if (volume !== undefined) {
    const { allocatedBytes } = volumeState(pool, volume)
    pool.trash.push({ removedAt: context.now(), allocatedBytes })
  }

  pool.volumes.delete(uid)
  pool.records.delete(uid)
}

function createSnapshot(
  context: FakeContext,
  config: PoolConfig,
  requested: SnapshotConfig,
): SnapshotState {
  checkSnapshot(requested)
  const pool = openPool(context, config)
  const existing = pool.snapshots.get(requested.uid)?.state
  if (existing !== undefined) return requireSameSnapshot(existing, requested)

  const volume = pool.volumes.get(requested.volumeUid)
  if (volume === undefined) {
    const problem = `volume ${requested.volumeUid} is not in pool ${config.name}`
    throw new KeelsonError('NOT_FOUND', problem)
  }

  const sharesBlocks = context.disk.supportsReflink
  if (!sharesBlocks && volume.beingWritten) {
    throw new KeelsonError('FAILED_PRECONDITION', `volume ${volume.name} is being written`, {
      reason: 'in-use',
    })
  }

  const allocatedBytes = contentBytes(volume.content)
  takeSpace(
    context.disk,
    pool,
    `snapshot ${requested.name}`,
    sharesBlocks && isThin(pool.config.kind) ? 0 : allocatedBytes,
  )

  const { uid, name, volumeUid } = requested
  const { sizeBytes } = volume
  const method = sharesBlocks ? 'Reflink' : 'Copy'
  const createdAt = context.now()
  const state = { uid, name, volumeUid, sizeBytes, allocatedBytes, method, createdAt } as const
  pool.snapshots.set(uid, { state, content: volume.content })
  return state
}

function removeSnapshot(context: FakeContext, config: PoolConfig, uid: string): void {
  checkUid('snapshot', uid)
  const pool = openPool(context, config)
  const snapshot = pool.snapshots.get(uid)
  if (snapshot === undefined) return

  pool.trash.push({ removedAt: context.now(), allocatedBytes: snapshot.state.allocatedBytes })
  pool.snapshots.delete(uid)
}

function reclaim(context: FakeContext, config: PoolConfig, options: ReclaimOptions): ReclaimResult {
  const removedUntil = trashCutoff(context.now(), context.trashHoldMs, options)
  return emptyTrash(openPool(context, config), removedUntil)
}

function openPool(context: FakeContext, config: PoolConfig): FakePool {
  const pool = context.disk.pools.get(config.path)
  if (pool === undefined) throw vanishedPoolError(config)

  const { uid, clusterId, name, kind } = pool.config
  if (isOwnedBy(config, uid, clusterId) && kind === config.kind) return pool

  const problem = `pool directory ${config.path} belongs to pool ${name} (${uid}) of cluster ${clusterId}`
  throw new KeelsonError('FAILED_PRECONDITION', problem)
}
