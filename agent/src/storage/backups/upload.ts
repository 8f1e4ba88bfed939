/** Uploads a volume snapshot to restic as a full or incremental qcow2 image (a layer). */
import { createHash } from 'node:crypto'
import { type BackupLayer, MAX_LAYERS } from '@keelson/shared/backup-format'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import type { BackupTask } from '@keelson/shared/node-items'
import {
  isFailure,
  type Repository,
  repairRepository,
  withoutCaching,
} from '@keelson/shared/restic'
import type { RangeSink, SnapshotSource } from '../../reconcile/index.ts'
import { type ClusterMap, clusterSizeFor, createClusterMap, writeQcow2 } from '../qcow2/index.ts'
import { openBlockDevice } from '../transfer/index.ts'
import { layerFile, tagsFor } from './catalog.ts'
import { type JobContext, type JobResult, startProgress } from './context.ts'
import { verifyLayer } from './download.ts'
import { healthOf, surveyRepository } from './health.ts'
import { discard, listSnapshots } from './manifests.ts'

type Upload = BackupTask<'Upload'>

interface LayerPlan {
  readonly map: ClusterMap
  /** The chain that the new layer builds on; empty for a full layer. */
  readonly below: readonly BackupLayer[]
  readonly canBeBase: boolean
}

/**
 * Uploads a volume snapshot as one layer: an incremental qcow2 image if the previous backup's
 * layers are intact, or else a full image. Returns the disk's new layer chain, which becomes a
 * backup only once a manifest names it.
 */
export async function uploadLayer(
  repository: Repository,
  task: Upload,
  context: JobContext,
): Promise<JobResult> {
  try {
    return await attemptUpload(repository, task, context)
  } catch (error) {
    if (!isFailure(error, 'Damaged')) throw error

    // restic does not store a chunk again that it believes it has, even if that copy is corrupt.
    // Reading all data finds such chunks and takes them out of the index.
    context.log.warn({ err: error }, 'the upload found damage; repairing the repository')
    return attemptUpload(repository, { ...task, readData: true }, context)
  }
}

async function attemptUpload(
  repository: Repository,
  task: Upload,
  context: JobContext,
): Promise<JobResult> {
  const source = context.storage.snapshot(task.snapshotUid)
  if (!source) throw new KeelsonError('NOT_FOUND', 'the snapshot to back up was deleted')

  await repository.ensure()
  context.onProgress('checking the target', 0, 0)

  // Find the stored layers that are intact, because an incremental layer may build only on those.
  // Each layer is a restic snapshot. A repair cannot restore lost data, so some may stay damaged.
  const hadDamage = await repairRepository(repository, task.readData ? 'All' : 'Sample')
  const intactIds = hadDamage ? await intactSnapshotIds(repository) : await repository.snapshotIds()

  let result: JobResult = {}
  await source.read(async (path) => {
    const plan =
      (await planIncremental(source, task, intactIds, context)) ??
      (await planFull(source, task, context))

    const layer = await withoutCaching(repository, () =>
      storeLayer(repository, task.backup, path, plan, context),
    )

    result = { layers: [...plan.below, layer], canBeBase: plan.canBeBase, isReadBack: true }
  })

  await readBack(repository, task, result.layers!, context)

  // An incremental upload has found all layers of the previous backup, while a full upload may be
  // due to their loss. Only `readData`, which reads everything, can clear a backup marked corrupt.
  const isIncremental = result.layers!.length > 1
  const skipsHealthReport = isIncremental && !hadDamage && !task.readData
  if (skipsHealthReport) return result

  // Report the health of earlier backups: they may be lost, or repaired by the chunks just stored.
  if (hadDamage) {
    const survey = await surveyRepository(repository, 'Sample')
    return { ...result, health: [healthOf(repository, survey)] }
  }

  // A repository that was empty before this upload has no earlier backups to list.
  const snapshots = intactIds.size > 0 ? await listSnapshots(repository) : []
  return { ...result, health: [healthOf(repository, { snapshots, defects: new Map() })] }
}

/** Reads the new layer as a restore would, including the chunks that it shares with older ones. */
async function readBack(
  repository: Repository,
  { sizeBytes }: Upload,
  layers: readonly BackupLayer[],
  context: JobContext,
): Promise<void> {
  const { id, lengthBytes } = layers.at(-1)!
  const addProgress = startProgress(context, 'reading back', lengthBytes)
  await verifyLayer(
    repository,
    { name: 'new', sizeBytes, layers },
    layers.length - 1,
    addProgress,
  ).catch((error) => discard(repository, id, error))
}

async function intactSnapshotIds(repository: Repository): Promise<ReadonlySet<string>> {
  const { defects, snapshots } = await surveyRepository(repository, 'Sample')
  return new Set(snapshots.map(({ id }) => id).filter((id) => !defects.has(id)))
}

/**
 * Plans an incremental layer with the ranges that changed since the `base` backup. Returns
 * undefined if a full layer is needed: there is no base, the volume is smaller than the base, the
 * chain is too long or incomplete, or the pool cannot list the changes.
 *
 * A layer is one qcow2 image in a disk's backup chain. In the result, `map` marks the clusters to
 * upload, and `below` lists the earlier layers that the new layer builds on.
 */
async function planIncremental(
  snapshot: SnapshotSource,
  { base, sizeBytes }: Upload,
  intactIds: ReadonlySet<string>,
  context: JobContext,
): Promise<LayerPlan | undefined> {
  if (!base || base.sizeBytes > sizeBytes || base.layers.length >= MAX_LAYERS) return undefined
  if (!base.layers.every(({ id }) => intactIds.has(id))) return undefined

  const { signal } = context

  // Small clusters keep scattered changes from inflating the layer.
  const preferredClusterBytes = 4096
  const map = createClusterMap(sizeBytes, clusterSizeFor(sizeBytes, preferredClusterBytes))

  /** Marks only the part of a range that lies beyond the size of the base backup. */
  const markGrowth: RangeSink = (kind, offsetBytes, lengthBytes) => {
    const start = Math.max(offsetBytes, base.sizeBytes)
    map.mark(kind, start, offsetBytes + lengthBytes - start)
  }

  try {
    await snapshot.scan({ baseUid: base.snapshotUid, onRange: map.mark, signal })

    // If the volume has grown, also store everything allocated in the added part. It can hold
    // blocks that have not changed but are in no earlier layer, such as old DRBD metadata.
    if (sizeBytes > base.sizeBytes) await snapshot.scan({ onRange: markGrowth, signal })
    return { map, below: base.layers, canBeBase: true }
  } catch (error) {
    logFallback(error, 'cannot find the changed ranges; storing a full layer', context)
    return undefined
  }
}

/**
 * Plans a full layer with the snapshot's allocated ranges, or with all of it if the pool cannot
 * list them. `canBeBase` tells whether the next backup can be incremental to this one. In the
 * result, `map` marks the clusters to upload, and `below` is empty because a full layer builds on
 * no earlier layers.
 */
async function planFull(
  snapshot: SnapshotSource,
  { sizeBytes }: Upload,
  context: JobContext,
): Promise<LayerPlan> {
  const map = createClusterMap(sizeBytes)
  try {
    const { tracksChanges } = await snapshot.scan({ onRange: map.mark, signal: context.signal })
    return { map, below: [], canBeBase: tracksChanges }
  } catch (error) {
    logFallback(error, 'cannot find the allocated ranges; reading the whole snapshot', context)
    map.mark('Data', 0, sizeBytes)
    return { map, below: [], canBeBase: false }
  }
}

/** Logs why an upload falls back to reading more data. Throws instead if the job was cancelled. */
function logFallback(error: unknown, message: string, { log, signal }: JobContext): void {
  signal.throwIfAborted()

  // The pool cannot list ranges, or a snapshot that the scan needs is gone.
  const isExpected = isCode(error, 'UNIMPLEMENTED') || isCode(error, 'NOT_FOUND')
  log[isExpected ? 'debug' : 'warn']({ err: error }, message)
}

/**
 * Streams the planned clusters of the snapshot device at `path` to restic as a qcow2 image (a
 * layer), and returns its ID, length and checksum. Layers are named by their position in the chain:
 * a full layer is `0.qcow2`, and the incremental `1.qcow2` has that as its backing file.
 */
async function storeLayer(
  repository: Repository,
  backup: string,
  path: string,
  { below: earlierLayers, map: clustersToStore }: LayerPlan,
  context: JobContext,
): Promise<BackupLayer> {
  await using device = await openBlockDevice(path, 'read')

  if ((await device.sizeBytes()) < clustersToStore.sizeBytes) {
    throw new KeelsonError('FAILED_PRECONDITION', 'the snapshot is smaller than its volume')
  }

  const backingFile = earlierLayers.length === 0 ? undefined : layerFile(earlierLayers.length - 1)
  const { chunks, lengthBytes } = writeQcow2(clustersToStore, device, backingFile)
  const addProgress = startProgress(context, 'uploading', lengthBytes)
  const hash = createHash('sha256')

  async function* hashed(): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      hash.update(chunk)
      yield chunk
      addProgress(chunk.length)
    }
  }

  const id = await repository.store(
    layerFile(earlierLayers.length),
    hashed(),
    tagsFor(backup, earlierLayers),
  )

  return { id, lengthBytes, sha256: hash.digest('hex') }
}
