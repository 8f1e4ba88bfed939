/**
 * Each coordinator copies the image files that it lacks from the others, so that images survive a
 * change of leader. An image from a volume may exist nowhere else.
 */
import { CoordinatorServiceService } from '@keelson/shared/api'
import { isCode } from '@keelson/shared/errors'
import { callUnary, createChannel } from '@keelson/shared/grpc'
import { type ReconcileLoop, startReconcileLoop } from '@keelson/shared/runtime'
import { checksumsInUse, type ImageFile, imageFiles } from '../kinds/index.ts'
import type { StateView } from '../state/index.ts'
import { UNUSED_FILE_MS, type UploadStore, type Uploads } from '../store/uploads/index.ts'
import type { MetricsReplicationDeps } from './metrics-replication.ts'

/** What copying needs. */
export interface ImageFileCopiesDeps extends Omit<MetricsReplicationDeps, 'readings'> {
  readonly uploads: UploadStore
  /** On a standby, the last known state. */
  state(): StateView
}

const PERIOD_MS = 10_000
/** The other coordinator lacks the file too, or is down. */
const EXPECTED = ['NOT_FOUND', 'UNAVAILABLE'] as const

/** Copies missing files, and removes those of deleted images. */
export function startImageFileCopies(deps: ImageFileCopiesDeps): ReconcileLoop {
  const { clock, log, rng, uploads } = deps
  const warned = new Set<string>()

  async function copyFromAny(file: ImageFile, signal: AbortSignal): Promise<void> {
    const { owner, sha256 } = file
    for (const address of await deps.others()) {
      const channel = createChannel({
        servers: [address],
        certificates: await deps.certificates(),
      })

      try {
        return await copyFile(channel, file, uploads.of(owner), signal)
      } catch (err) {
        signal.throwIfAborted()
        if (warned.has(sha256) || EXPECTED.some((code) => isCode(err, code))) continue

        warned.add(sha256)
        log.warn({ address, sha256, err }, 'cannot copy an image file from another coordinator')
      } finally {
        channel.close()
      }
    }
  }

  return startReconcileLoop({
    name: 'image-file-copies',
    clock,
    rng,
    periodMs: PERIOD_MS,
    async pass(signal) {
      for (const owner of await uploads.owners()) {
        await uploads
          .of(owner)
          .sweep(clock.now() - UNUSED_FILE_MS, checksumsInUse(deps.state(), owner))
      }

      for (const file of imageFiles(deps.state())) {
        if (!(await uploads.of(file.owner).has(file.sha256))) await copyFromAny(file, signal)
      }
    },
  })
}

async function copyFile(
  channel: ReturnType<typeof createChannel>,
  file: ImageFile,
  target: Uploads,
  signal: AbortSignal,
): Promise<void> {
  for (let offsetBytes = 0, sizeBytes = 1; offsetBytes < sizeBytes;) {
    const request = { ...file, offsetBytes: BigInt(offsetBytes) }
    const piece = await callUnary(channel, CoordinatorServiceService.readUploadedFile, request, {
      signal,
    })

    sizeBytes = Number(piece.sizeBytes)
    offsetBytes = await target.write({
      sha256: file.sha256,
      data: piece.data,
      offsetBytes,
      sizeBytes,
    })
  }
}
