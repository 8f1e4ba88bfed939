/**
 * Downloads catalog images into the leader's upload store. Publishers replace their files, so the
 * cluster keeps its own copy for the pools that need the image later.
 */
import { createHash } from 'node:crypto'
import { openUrl } from '@keelson/shared/download'
import { KeelsonError, refusePrecondition } from '@keelson/shared/errors'
import { findCatalogImage, findChecksum } from '@keelson/shared/image-catalog'
import { formatSize, type Image } from '@keelson/shared/model'
import { type ReconcileLoop, startReconcileLoop } from '@keelson/shared/runtime'
import type { Term } from '../api/index.ts'
import {
  awaitsDownload,
  type CommandOf,
  fileOwnerOf,
  refuseOverQuota,
  SETTINGS,
  uploadIdOf,
} from '../kinds/index.ts'
import { createSelection } from '../state/index.ts'
import type { UploadStore, Uploads } from '../store/uploads/index.ts'
import type { CoordinatorDeps } from './dependencies.ts'

type Report = CommandOf<'ReportImageDownload'>['report']

interface Download {
  readonly term: Term
  readonly image: Image
  readonly files: Uploads
  readonly signal: AbortSignal
}

const PERIOD_MS = 500
const STALL_MS = 60_000
const MAX_LIST_BYTES = 2 ** 20
const CHUNK_BYTES = 2 ** 20
const SHA256_DIGITS = 64

const queued = createSelection<Image>(awaitsDownload)

/** Downloads one image at a time, oldest first. A new leader starts an unfinished one again. */
export function startCatalogDownloads(
  { clock, log, rng }: CoordinatorDeps,
  uploads: UploadStore,
  leaderTerm: () => Term | undefined,
): ReconcileLoop {
  return startReconcileLoop({
    name: 'catalog-downloads',
    clock,
    rng,
    periodMs: PERIOD_MS,
    async pass(signal) {
      const term = leaderTerm()
      if (!term) return

      const { state } = term.pipeline
      const [image] = queued(state.table('image')).toSorted(
        (a, b) => a.meta.createdAt - b.meta.createdAt,
      )
      if (!image) return

      const files = uploads.of(fileOwnerOf(state, image.meta.tenant))
      const download = { term, image, files, signal }
      try {
        await files.remove(uploadIdOf(image))
        await fetchImage(download)
      } catch (error) {
        await files.remove(uploadIdOf(image))
        signal.throwIfAborted()
        await record(download, { phase: 'Failed', message: KeelsonError.from(error).message })
      }
    },
    onError: (err) => log.warn({ err }, 'cannot download a catalog image; retrying'),
  })
}

async function record({ image, term }: Download, report: Report): Promise<void> {
  const { name, uid } = image.meta
  await term.pipeline.submit(
    term.admission.plain('ReportImageDownload', 'controller/images', { name, uid, report }),
  )
}

async function fetchImage(download: Download): Promise<void> {
  const { files, image, signal, term } = download
  const { state } = term.pipeline
  const { name, tenant, uid } = image.meta
  const entry = findCatalogImage(image.spec.catalog)!
  const mirror = SETTINGS.imageMirror.read(state)
  const directory = mirror ? `${mirror}/${entry.name}` : entry.directory
  const url = `${directory}/${entry.file}`
  const expected = await fetchChecksum(`${directory}/${entry.checksumFile}`, entry.file, signal)
  const hash = createHash(expected.length === SHA256_DIGITS ? 'sha256' : 'sha512')
  let offsetBytes = 0
  let reportedPercent = -1
  for await (const { data, sizeBytes } of chunksOf(url, signal)) {
    if (state.table('image').get(name)?.meta.uid !== uid) {
      refusePrecondition('the image was deleted')
    }

    if (sizeBytes === 0) refusePrecondition(`${url} is served without a Content-Length`)
    if (tenant && offsetBytes === 0) refuseOverQuota(state, tenant, 'storageBytes', sizeBytes)

    hash.update(data)

    // The last chunk completes the file, so it is written only after the verification.
    if (offsetBytes + data.length === sizeBytes && hash.digest('hex') !== expected) {
      refusePrecondition(`checksum mismatch: ${url} does not match ${entry.checksumFile}`)
    }

    const { sha256 } = await files.writeById(uploadIdOf(image), { data, offsetBytes, sizeBytes })
    if (sha256) return record(download, { phase: 'Downloaded', sha256, fileBytes: sizeBytes })

    offsetBytes += data.length

    const percent = 10 * Math.floor((10 * offsetBytes) / sizeBytes)
    if (percent === reportedPercent) continue

    reportedPercent = percent

    const message = `downloading ${formatSize(sizeBytes)}: ${percent} %`
    await record(download, { phase: 'Pending', message })
  }

  refusePrecondition(`${url} is empty or incomplete`)
}

async function fetchChecksum(url: string, file: string, signal: AbortSignal): Promise<string> {
  let list = ''
  for await (const { data } of chunksOf(url, signal)) {
    list += data.toString()
    if (list.length > MAX_LIST_BYTES) refusePrecondition(`${url} is too large for a checksum list`)
  }

  return findChecksum(list, file) ?? refusePrecondition(`${url} has no checksum for ${file}`)
}

/** The body of a URL, with its announced size or 0. */
async function* chunksOf(
  url: string,
  signal: AbortSignal,
): AsyncGenerator<{ readonly data: Buffer; readonly sizeBytes: number }> {
  const stalled = new AbortController()
  const timer = setTimeout(() => stalled.abort(), STALL_MS)
  try {
    const response = await openUrl(new URL(url), AbortSignal.any([signal, stalled.signal]))
    const sizeBytes = Number(response.headers['content-length'] ?? 0)
    const parts: Buffer[] = []
    let bufferedBytes = 0
    for await (const part of response) {
      timer.refresh()
      parts.push(part)
      bufferedBytes += part.length
      if (bufferedBytes < CHUNK_BYTES) continue

      bufferedBytes = 0
      yield { data: Buffer.concat(parts.splice(0)), sizeBytes }
    }

    if (parts.length > 0) yield { data: Buffer.concat(parts), sizeBytes }
  } catch (error) {
    if (error instanceof KeelsonError) throw error

    if (stalled.signal.aborted) {
      refusePrecondition(`${url} has sent nothing for ${STALL_MS / 1_000} s`)
    }

    refusePrecondition(`${url} cannot be read: ${(error as Error).message}`)
  } finally {
    clearTimeout(timer)
  }
}
