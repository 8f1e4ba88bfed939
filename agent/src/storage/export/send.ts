/**
 * Encodes a snapshot as qcow2. The file depends only on the snapshot's data, so a second attempt
 * can continue where the first one stopped.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { ExportChunk, SnapshotSource, StepContext } from '../../reconcile/index.ts'
import {
  batchStoredClusters,
  type ClusterMap,
  createClusterMap,
  type Extent,
  type ImageSource,
  writeQcow2,
} from '../qcow2/index.ts'
import { openBlockDevice } from '../transfer/index.ts'

/** Progress is coarse, because the coordinator stores each report. */
const STEP_PERCENT = 5

/**
 * Encodes a snapshot as a qcow2 file, and sends it in order through `write`. `write` returns how
 * many bytes of the file the receiver has, so a repeated export skips the part already received.
 */
export function sendSnapshot(
  snapshot: SnapshotSource,
  sizeBytes: number,
  write: (chunk: ExportChunk) => Promise<number>,
  context: StepContext,
): Promise<void> {
  return snapshot.read(async (path) => {
    await using device = await openBlockDevice(path, 'read')
    const allocated = createClusterMap(sizeBytes)

    // Not every kind of pool can list its allocated ranges.
    await snapshot
      .scan({ onRange: allocated.mark, signal: context.signal })
      .catch(() => allocated.mark('Data', 0, sizeBytes))

    const nonZero = await withoutZeros(allocated, device, context)
    const { chunks, lengthBytes: fileBytes } = writeQcow2(nonZero, device)

    // Both are positions in the qcow2 file: the start of the chunk, and the receiver's end.
    let offsetBytes = 0
    let receivedBytes = 0
    for await (const chunk of chunks) {
      reportProgress(context, 'copying', offsetBytes / fileBytes)
      const endBytes = offsetBytes + chunk.length

      // Send the part of this chunk that the receiver does not have yet.
      while (receivedBytes < endBytes) {
        const sentFrom = receivedBytes
        const data = chunk.subarray(sentFrom - offsetBytes)
        receivedBytes = await write({ data, offsetBytes: sentFrom, sizeBytes: fileBytes })

        // No progress means that the receiver has lost its partial file, as after a leader change.
        if (receivedBytes <= sentFrom) {
          throw new KeelsonError('UNAVAILABLE', 'the leader has changed; starting again')
        }
      }

      offsetBytes = endBytes
    }
  })
}

/**
 * Reads the `allocated` clusters from the device, and returns a map of those that are not zeros.
 */
async function withoutZeros(
  allocated: ClusterMap,
  device: ImageSource,
  context: StepContext,
): Promise<ClusterMap> {
  const { clusterBytes, sizeBytes } = allocated
  const map = createClusterMap(sizeBytes, clusterBytes)
  const zeros = Buffer.alloc(clusterBytes)
  for (const { data: buffer, offsetBytes } of extentsOf(allocated)) {
    reportProgress(context, 'scanning', offsetBytes / sizeBytes)
    await device.read(buffer, offsetBytes)

    for (let start = 0; start < buffer.length; start += clusterBytes) {
      const cluster = buffer.subarray(start, start + clusterBytes)
      if (!cluster.equals(zeros.subarray(0, cluster.length))) {
        map.mark('Data', offsetBytes + start, cluster.length)
      }
    }
  }

  return map
}

function* extentsOf(map: ClusterMap): Generator<Extent> {
  for (const { extents } of batchStoredClusters(map)) yield* extents
}

/**
 * Reports an export's progress, such as "copying the volume: 35 %", rounded down to a multiple of
 * `STEP_PERCENT`. Throws if the export was cancelled.
 */
function reportProgress(
  { onProgress, signal }: StepContext,
  activity: string,
  fraction: number,
): void {
  signal.throwIfAborted()

  const percent = Math.floor((100 * fraction) / STEP_PERCENT) * STEP_PERCENT
  onProgress(`${activity} the volume: ${percent} %`)
}
