/**
 * The interface through which the storage reconciler copies volumes and snapshots between nodes.
 */
import type { DesiredTransfer } from '@keelson/shared/model'
import type { CallOptions } from '../pools/index.ts'

/** The source node's data. Both methods raise UNAVAILABLE until the pool has been listed. */
export interface TransferSource {
  /** Kernel device of a volume whose stable path has been removed. */
  volumeDevice(uid: string): string
  /** Calls `read` with the path of a snapshot's data. */
  readSnapshot(uid: string, read: (path: string) => Promise<void>): Promise<void>
}

/** One snapshot or volume to copy. */
export interface PullRequest {
  readonly transfer: DesiredTransfer
  /** UUID of the snapshot or volume. */
  readonly uid: string
  /** Local kernel device to fill. Blocks that already match are left alone. */
  readonly device: string
  /** Whether to discard ranges that the source has freed. */
  readonly isThin: boolean
  /** Grows the local device. Pool kinds round sizes differently. */
  readonly grow: (sizeBytes: number) => Promise<void>
}

/** One node's end of all its transfers. */
export interface TransferTransport {
  /** Serves exactly these transfers, each to its target node only. */
  serve(transfers: readonly DesiredTransfer[], source: TransferSource): void
  /**
   * Resolves when the device matches the source and is flushed. Raises UNAVAILABLE if a retry may
   * help, FAILED_PRECONDITION if the source volume is in use, and DATA_LOSS if verification fails.
   */
  pull(request: PullRequest, options: CallOptions): Promise<void>
  stop(): Promise<void>
}
