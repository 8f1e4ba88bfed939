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
  readonly notes: CachedImageRecord
  readonly hasFile: boolean
}

type ImageStep =
  | { readonly type: 'Fetch'; readonly uid: string; readonly source: ImageSource }
  | { readonly type: 'Write'; readonly uid: string; readonly volume: ImageVolume }
  | { readonly type: 'Remove'; readonly uid: string }

/** How long a file stays cached after the desired state has dropped it. */
const KEPT_MS = 3_600_000
/** How long a refused file is not downloaded again; it can have gigabytes. */
const REFUSED_MS = 3_600_000
/** How often to look for expired files and for qemu-img. */
const SWEEP_MS = 60_000

/** The image driver of a real node. */
export function createImageDriver(
  node: Pick<NodeDriverDeps, 'dataDirectory' | 'deviceDirectory' | 'readUpload' | 'runner'>,
  { clock, log }: Environment,
): ItemDriver<'image', ImageStep> {
  const shelf = openImageFileCache(join(node.dataDirectory, 'images'))
  const host: ImageStepDeps = { ...node, clock, shelf }
  let hasQemuImg = false
  let desiredUids: ReadonlySet<string> = new Set()
  const running = new Map<string, AbortController>()
  let sweptAt = Number.NEGATIVE_INFINITY
  return {
    mode: 'Item',
    kind: 'image',
    capabilities: () => (hasQemuImg ? ['image', 'image-sandbox'] : []),
    accept(items) {
      desiredUids = new Set(items.keys())

      // A deleted image must not keep the others waiting.
      for (const [uid, step] of running) {
        if (!items.has(uid)) step.abort()
      }
    },
    async scan() {
      if (Math.abs(clock.now() - sweptAt) < SWEEP_MS) return

      sweptAt = clock.now()
      hasQemuImg = (await findTool('qemu-img')) !== undefined
      await shelf
        .sweep(clock.now() - KEPT_MS, desiredUids)
        .catch((err) => log.warn({ err }, 'old images cannot be removed'))
    },
    async plan(item) {
      const cached = await findCached(host, item.uid)
      return stepOrReport<'image', ImageStep>(
        item,
        cached ?? { status: {} },
        nextStep(item, cached),
      )
    },
    async perform(step, context) {
      if (step.type === 'Remove') return shelf.remove(step.uid)

      const dropped = new AbortController()
      running.set(step.uid, dropped)
      const call = { ...context, signal: AbortSignal.any([context.signal, dropped.signal]) }
      try {
        if (step.type === 'Fetch') await fetchImage(host, step.uid, step.source, call)
        else await writeImage(host, step.uid, step.volume, call)
      } catch (error) {
        if (isCode(error, 'RESOURCE_EXHAUSTED')) await shelf.evict(desiredUids)
        throw error
      } finally {
        running.delete(step.uid)
      }
    },
  }
}

async function findCached(
  { clock, shelf }: ImageStepDeps,
  uid: string,
): Promise<CachedImage | undefined> {
  const notes = (await shelf.read()).get(uid)
  if (!notes) return undefined

  const { facts, refusal, written } = notes
  const isRefused = refusal && clock.now() < refusal.at + REFUSED_MS
  return {
    notes,
    hasFile: await shelf.hasFile(uid),
    status: { format: '', sizeBytes: 0, ...facts, written },
    ...(isRefused && { finding: { phase: 'Failed', message: refusal.message } }),
  }
}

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
  const fetch: ImageStep = { type: 'Fetch', uid, source: { url, checksum, limit } }
  if (cached?.notes.checksum !== checksum) return fetch

  const volume = volumes.find((one) => !cached.notes.written.includes(one.uid))
  // The same file would be refused again.
  if (!cached.notes.facts || (volume && !cached.hasFile)) return cached.finding ? undefined : fetch
  return volume && { type: 'Write', uid, volume }
}
