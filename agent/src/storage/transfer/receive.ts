/**
 * Receives a volume or snapshot from another node: fills a local volume, then snapshots it if a
 * snapshot was sent.
 */
import { errorChain, isCode, KeelsonError } from '@keelson/shared/errors'
import { type DesiredTransfer, isThin, TRANSFER_TIMEOUT_MS } from '@keelson/shared/model'
import { type Clock, sleep } from '@keelson/shared/runtime'
import type {
  CallOptions,
  CopyProgress,
  PoolConfig,
  SnapshotConfig,
  SnapshotState,
  StorageDriver,
  VolumeConfig,
  VolumeState,
} from '../pools/index.ts'
import type { TransferTransport } from './transport.ts'

const RETRY_MS = 1_000
/** A copy that is interrupted more often than this is unlikely to finish. */
const MAXIMUM_INTERRUPTIONS = 20

/** One snapshot or volume to receive. */
export interface ReceiveRequest {
  readonly transfer: DesiredTransfer
  readonly pool: PoolConfig
  /** The volume to fill: the one that moves, or a scratch volume. */
  readonly volume: VolumeConfig
  /** Absent when the volume's own data is received. */
  readonly snapshot?: SnapshotConfig
}

export interface ReceiveTools {
  readonly driver: StorageDriver
  readonly transport: TransferTransport
  readonly clock: Clock
}

/**
 * Copies a volume or snapshot from another node into a local volume. For a snapshot, that volume is
 * then snapshotted, but only after its data is verified, so a snapshot is never partial.
 */
export async function receiveTransfer(
  { clock, driver, transport }: ReceiveTools,
  { pool, snapshot, transfer, volume: config }: ReceiveRequest,
  options: CallOptions,
): Promise<{ readonly volume: VolumeState; readonly snapshot?: SnapshotState }> {
  const { signal } = options
  let volume = await driver.ensureVolume(pool, config, { signal })
  if (volume.kernelDevice === undefined) {
    throw new KeelsonError('UNAVAILABLE', `volume ${config.name} has no device`)
  }

  const request = {
    transfer,
    uid: snapshot?.uid ?? config.uid,
    device: volume.kernelDevice,
    isThin: isThin(pool.kind),
    async grow(sizeBytes: number) {
      volume = await driver.ensureVolume(pool, { ...config, sizeBytes }, { signal })
    },
  }

  await withReconnects(clock, options, (call) => transport.pull(request, call))
  if (!snapshot) return { volume }
  return { volume, snapshot: await driver.createSnapshot(pool, snapshot, { signal }) }
}

/**
 * Runs `pull`, and retries while the source is UNAVAILABLE, with the error as a progress note.
 * Gives up after `TRANSFER_TIMEOUT_MS` without progress, or after too many interrupted attempts.
 */
async function withReconnects(
  clock: Clock,
  { onProgress, signal }: CallOptions,
  pull: (options: CallOptions) => Promise<void>,
): Promise<void> {
  let progress: CopyProgress = { copiedBytes: 0, totalBytes: 0 }
  let progressAt = clock.now()
  let interruptions = 0

  const report = (next: CopyProgress) => {
    progress = next
    progressAt = clock.now()
    onProgress?.(next)
  }

  for (;;) {
    const progressBefore = progress
    try {
      return await pull({ signal, onProgress: report })
    } catch (error) {
      // Only an attempt that had made progress counts as interrupted.
      if (progress !== progressBefore) interruptions++

      const hasTimedOut = clock.now() - progressAt >= TRANSFER_TIMEOUT_MS
      if (hasTimedOut || interruptions > MAXIMUM_INTERRUPTIONS) throw error
      if (!isCode(error, 'UNAVAILABLE')) throw error

      onProgress?.({ ...progress, note: `retrying: ${errorChain(error)}` })
    }

    await sleep(clock, RETRY_MS, signal)
  }
}
