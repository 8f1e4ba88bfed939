/**
 * Reconciles the node's VM images: plans their download and copying into volumes, and expires
 * cached files.
 */
import { join } from 'node:path'
import { isCode } from '@keelson/shared/errors'
import { findTool } from '@keelson/shared/exec'
import type { DesiredItem } from '@keelson/shared/model'
import { decodeItem, type ImageVolume } from '@keelson/shared/node-items'
import {
  type Environment,
  type FoundItem,
  type ItemDriver,
  type NodeDriverDeps,
  stepOrReport,
} from '../../reconcile/index.ts'
import { type CachedImageRecord, openImageFileCache } from './cache.ts'
import { sizeLimit } from './inspect.ts'
import { fetchImage, type ImageSource, type ImageStepDeps, writeImage } from './steps.ts'

interface CachedImage extends FoundItem<'image'> {
  readonly record: CachedImageRecord
  readonly hasFile: boolean
}

type ImageStep =
  | { readonly type: 'Fetch'; readonly uid: string; readonly source: ImageSource }
  | { readonly type: 'Write'; readonly uid: string; readonly volume: ImageVolume }
  | { readonly type: 'Remove'; readonly uid: string }

/** The age at which a cached file is removed, unless the desired state still names its image. */
const CACHE_TTL_MS = 3_600_000
/** The delay before a rejected file, which can be gigabytes, is downloaded again. */
const REJECTED_RETRY_MS = 3_600_000
/** How often to look for expired files and for qemu-img. */
const SWEEP_MS = 60_000

/**
 * Creates the driver that downloads VM images into the node's file cache, writes them to volumes,
 * and removes cached files that are no longer needed.
 */
export function createImageDriver(
  node: Pick<NodeDriverDeps, 'dataDirectory' | 'deviceDirectory' | 'readUpload' | 'runner'>,
  { clock, log, storage }: Environment,
): ItemDriver<'image', ImageStep> {
  const cache = openImageFileCache(join(node.dataDirectory, 'images'))
  const promisedBytesAt = async (directory: string): Promise<number> =>
    (await storage?.promisedBytesAt(directory)) ?? 0

  const deps: ImageStepDeps = { ...node, clock, cache, promisedBytesAt }
  let hasQemuImg = false
  let desiredUids: ReadonlySet<string> = new Set()
  const running = new Map<string, { readonly cancel: AbortController; readonly step: ImageStep }>()
  let sweptAt = Number.NEGATIVE_INFINITY

  return {
    mode: 'Item',
    kind: 'image',
    capabilities: () => (hasQemuImg ? ['image'] : []),
    accept(items) {
      desiredUids = new Set(items.keys())

      // Abort the work on a deleted image, so that it does not delay other images, and the write to
      // a deleted volume, whose pool may be full.
      for (const [uid, { cancel, step }] of running) {
        const isTargetGone =
          step.type === 'Write' && storage !== undefined && !storage.writableDevice(step.volume.uid)
        if (!items.has(uid) || isTargetGone) cancel.abort()
      }
    },
    async scan() {
      // The absolute value keeps a clock that was set back from suspending the sweeps.
      if (Math.abs(clock.now() - sweptAt) < SWEEP_MS) return

      sweptAt = clock.now()
      hasQemuImg = (await findTool('qemu-img')) !== undefined
      await cache
        .sweep(clock.now() - CACHE_TTL_MS, desiredUids)
        .catch((err) => log.warn({ err }, 'old images cannot be removed'))
    },
    async plan(item) {
      const cached = await findCached(deps, item.uid)
      const step = nextStep(item, cached)

      // Return the step if there is one, and otherwise report the image's status.
      return stepOrReport<'image', ImageStep>(item, cached ?? { status: {} }, step)
    },
    async perform(step, context) {
      if (step.type === 'Remove') return cache.remove(step.uid)

      const cancel = new AbortController()
      running.set(step.uid, { cancel, step })
      const stepContext = { ...context, signal: AbortSignal.any([context.signal, cancel.signal]) }
      try {
        if (step.type === 'Fetch') await fetchImage(deps, step.uid, step.source, stepContext)
        else await writeImage(deps, step.uid, step.volume, stepContext)
      } catch (error) {
        // If the disk is full, free space for the retry by dropping images that are not desired.
        if (isCode(error, 'RESOURCE_EXHAUSTED')) await cache.evict(desiredUids)
        throw error
      } finally {
        running.delete(step.uid)
      }
    },
  }
}

/**
 * Looks up an image in the node's cache; undefined if it has no record. If its download was
 * recently rejected as invalid, the result has a `finding` that reports the image as failed.
 */
async function findCached(
  { clock, cache }: ImageStepDeps,
  uid: string,
): Promise<CachedImage | undefined> {
  const record = (await cache.read()).get(uid)
  if (!record) return undefined

  const { facts: verifiedFormatAndSize, refusal, written: writtenVolumeUids } = record
  const wasRecentlyRejected = refusal && clock.now() < refusal.at + REJECTED_RETRY_MS
  return {
    record,
    hasFile: await cache.hasFile(uid),
    // The format and size stay empty until the image has been verified.
    status: { format: '', sizeBytes: 0, ...verifiedFormatAndSize, written: writtenVolumeUids },
    ...(wasRecentlyRejected && { finding: { phase: 'Failed', message: refusal.message } }),
  }
}

/**
 * Plans an image's next step: to download it, to write it to the next volume that lacks it, or to
 * remove it from the cache. Returns undefined if there is nothing to do now.
 */
function nextStep(
  { intent, spec, uid }: DesiredItem,
  cached: CachedImage | undefined,
): ImageStep | undefined {
  if (intent === 'Absent') return cached && { type: 'Remove', uid }

  const {
    maxSizeBytes,
    quotaBytes,
    sha256 = '',
    sha512,
    url,
    volumes,
  } = decodeItem('image', 'spec', spec)

  const checksum = sha512 || sha256
  const limit = sizeLimit(maxSizeBytes, quotaBytes)
  const fetchStep: ImageStep = { type: 'Fetch', uid, source: { url, checksum, limit } }
  if (cached?.record.checksum !== checksum) return fetchStep

  // A verified image is downloaded again only if a volume still needs it and its file was evicted.
  const { facts: verifiedFormatAndSize, written: writtenUids } = cached.record
  const unwrittenVolume = volumes.find((candidate) => !writtenUids.includes(candidate.uid))
  const needsDownload = !verifiedFormatAndSize || (unwrittenVolume && !cached.hasFile)

  // A recently rejected file is not fetched, because it would be rejected again.
  const wasRecentlyRejected = cached.finding !== undefined
  if (needsDownload) return wasRecentlyRejected ? undefined : fetchStep
  return unwrittenVolume && { type: 'Write', uid, volume: unwrittenVolume }
}
