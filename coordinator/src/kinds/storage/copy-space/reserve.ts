/**
 * Reserves physical pool space for every new volume that starts with data, whatever the request:
 * clones, restores, imports, volumes from images, and snapshots that are full copies. Moves and
 * storage migrations reserve theirs when they choose a target.
 */
import { KeelsonError } from '@keelson/shared/errors'
import {
  hasSnapshotCopy,
  type Image,
  isDiskful,
  isRestoring,
  type Replica,
  type Snapshot,
  type Volume,
} from '@keelson/shared/model'
import {
  demandOfVolume,
  effectivePolicy,
  type PoolLocation,
  whyCopyDoesNotFit,
} from '../../../placement/index.ts'
import {
  createTrialState,
  dataBytesOf,
  incomingSnapshotBytes,
  poolId,
  type SnapshotRecord,
  type StateView,
  snapshotDataBytes,
  type Write,
} from '../../../state/index.ts'
import { backupDataBytes } from '../../backups/backup/data-bytes.ts'
import type { Decision } from '../../common/command.ts'
import { imageCacheVolumeIn } from '../image-copy/index.ts'
import { requireSnapshotSpace } from './snapshot-space.ts'

/** Placements that are tried before a request is refused. */
const MAX_ATTEMPTS = 8

interface Shortage {
  readonly pool: string
  /** Such as 'volume "data"'. */
  readonly subject: string
  readonly why: string
}

/** Decides with reservations, and again without any pool that is too full for its copies. */
export function decideWithCopySpace(
  state: StateView,
  decide: (state: StateView) => Decision,
): Decision {
  const shortages: Shortage[] = []
  let decision = decide(state)

  while (shortages.length < MAX_ATTEMPTS) {
    const writes = withReservations(state, decision.writes)
    const shortage = findShortage(state, writes)
    if (!shortage) {
      requireSnapshotSpace(state, writes)
      return { writes, outcome: withVerdicts(decision.outcome, shortages) }
    }

    // A clone has to start in the pool of its source.
    if (shortages.some(({ pool }) => pool === shortage.pool)) break

    shortages.push(shortage)

    try {
      decision = decide(withPoolsCordoned(state, shortages))
    } catch (error) {
      if (!(error instanceof KeelsonError)) throw error
      break
    }
  }

  const { pool, subject, why } = shortages[0]!
  throw new KeelsonError('RESOURCE_EXHAUSTED', `${subject} does not fit in pool ${pool}: ${why}`, {
    reason: 'not-placeable',
    details: ['free space in the pool, extend it, or wait for other copies to end'],
  })
}

function withPoolsCordoned(state: StateView, shortages: readonly Shortage[]): StateView {
  const writes = shortages.map(({ pool: id }): Write => {
    const pool = state.pools.get(id)!
    return { kind: 'pool', id, value: { ...pool, spec: { ...pool.spec, cordoned: true } } }
  })

  const trial = createTrialState(state)
  trial.apply(writes, state.revision)
  return trial
}

/** Gives the real reason for the pools that the placement saw as cordoned. */
function withVerdicts(
  outcome: Decision['outcome'],
  shortages: readonly Shortage[],
): Decision['outcome'] {
  if (!outcome.report || shortages.length === 0) return outcome

  const nodes = outcome.report.nodes.map((verdict) => {
    const reason = shortages.find(({ pool }) => pool === poolId(verdict.node, verdict.pool))?.why
    return reason ? { ...verdict, rejectedBy: 'copy-space', reason } : verdict
  })

  return { ...outcome, report: { ...outcome.report, nodes } }
}

function withReservations(state: StateView, decided: readonly Write[]): readonly Write[] {
  // Snapshots come first, because a clone reads one from the same transaction.
  const writes = decided.map((write): Write => {
    if (write.kind !== 'snapshot' || !write.value || state.snapshots.has(write.id)) return write
    return { ...write, value: withDataBytes(state, write.value) }
  })

  return writes.map((write): Write => {
    if (write.kind !== 'volume' || !write.value || state.volumes.has(write.id)) return write

    const { status } = write.value
    const estimate = estimatorFor(state, writes, write.value)
    if (!estimate || !status.replicas.some((one) => isDiskful(one) && estimate(one) > 0)) {
      return write
    }

    const replicas = status.replicas.map((one) =>
      isDiskful(one) ? { ...one, expectedBytes: estimate(one) } : one,
    )

    return { ...write, value: { ...write.value, status: { ...status, replicas } } }
  })
}

function withDataBytes(state: StateView, snapshot: Snapshot): SnapshotRecord {
  const volume = state.volumes.get(snapshot.spec.volume)
  const dataBytes = volume ? dataBytesOf(volume) : 0
  if (dataBytes === 0) return snapshot

  const fullCopies = snapshot.status.replicas.filter((copy) => !sharesBlocks(state, copy))
  return { ...snapshot, dataBytes, fullCopyNodes: fullCopies.map(({ node }) => node) }
}

/** The bytes that each replica of a new volume will receive; undefined for a blank volume. */
function estimatorFor(
  state: StateView,
  writes: readonly Write[],
  volume: Volume,
): ((replica: Replica) => number) | undefined {
  const { image, sizeBytes, sourceSnapshot } = volume.spec

  if (image !== undefined) {
    const record = state.table('image').get(image)
    return record && ((one) => imageCopyBytes(state, record, volume, one))
  }

  if (sourceSnapshot !== '') {
    const written = writes.filter((write) => write.kind === 'snapshot')
    const source =
      written.find(({ id }) => id === sourceSnapshot)?.value ?? state.snapshots.get(sourceSnapshot)
    if (!source) return undefined
    return (one) =>
      hasSnapshotCopy(source, one) && sharesBlocks(state, one) ? 0 : snapshotDataBytes(source)
  }

  if (!isRestoring(volume)) return undefined

  const restore = writes.find((write) => write.kind === 'dataBackupRestore')?.value
  const disk = restore?.volumes.find(({ name }) => name === volume.meta.name)?.disk
  if (restore && disk !== undefined) {
    const bytes = backupDataBytes(state.table('dataBackup').get(restore.backup)!, disk)
    return () => bytes
  }

  // An import cannot know how sparse its disks are.
  return () => sizeBytes
}

/**
 * The most that a replica's pool receives for a volume from an image. The size of the file says
 * nothing, because it may be compressed, so the disk's size counts until the pool has cached it.
 */
function imageCopyBytes(state: StateView, image: Image, volume: Volume, replica: Replica): number {
  const first = volume.status.replicas[0]!
  const cacheName = imageCacheVolumeIn(state, image, first)
  const isCached = image.status.copies.some((one) => one.volume === cacheName && one.written)
  const cache = isCached ? state.volumes.get(cacheName) : undefined

  // The report of the cache's size can arrive after that of its completion.
  const dataBytes = (cache && dataBytesOf(cache)) || image.status.sizeBytes
  if (replica !== first) return dataBytes

  // The first replica is cloned from a snapshot of the cache.
  const copyCount = (cache ? 0 : 1) + (sharesBlocks(state, first) ? 0 : 2)
  return copyCount * dataBytes
}

function sharesBlocks(state: StateView, { node, pool }: PoolLocation): boolean {
  return state.pools.get(poolId(node, pool))?.status.reflink === true
}

function findShortage(state: StateView, writes: readonly Write[]): Shortage | undefined {
  const neededBytes = new Map<string, number>()
  const receivers = new Map<string, Volume>()

  const add = (id: string, bytes: number): void => {
    neededBytes.set(id, (neededBytes.get(id) ?? 0) + bytes)
  }

  for (const { id, kind, value } of writes) {
    if (kind === 'snapshot' && value && !state.snapshots.has(id)) {
      for (const copy of value.status.replicas) {
        const bytes = incomingSnapshotBytes(value, copy)
        const id = poolId(copy.node, copy.pool)
        const source = state.volumes.get(value.spec.volume)
        add(id, bytes)
        if (bytes > 0 && source && !receivers.has(id)) receivers.set(id, source)
      }
    }

    if (kind !== 'volume' || !value || state.volumes.has(id) || value.status.temporaryFor) continue

    for (const { expectedBytes, node, pool } of value.status.replicas) {
      if (!expectedBytes) continue

      add(poolId(node, pool), expectedBytes)
      receivers.set(poolId(node, pool), value)
    }
  }

  for (const [pool, volume] of receivers) {
    const policy = effectivePolicy(state, demandOfVolume(volume))
    const why = whyCopyDoesNotFit(state.nodeIndex.candidate(pool)!, policy, neededBytes.get(pool)!)
    if (why === null) continue

    const { name } = volume.meta
    const subject = `${state.volumes.has(name) ? 'a snapshot of ' : ''}volume "${name}"`
    return { pool, subject, why }
  }

  return undefined
}
