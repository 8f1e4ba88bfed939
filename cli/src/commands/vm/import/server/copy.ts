/**
 * Copies a disk into its volume. Where an earlier pass has left data, only the pieces that differ
 * are sent, so resuming a copy and ending a warm import are the same thing.
 */
import { hash } from 'node:crypto'
import type { ImportProgress } from '@keelson/shared/api'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { formatSize } from '@keelson/shared/model'
import type { Session } from '../../../../verb/index.ts'
import { inOrder } from './in-order.ts'
import {
  type Clusters,
  chunksOf,
  type DiskReader,
  extendChecksum,
  hashPieces,
  PIECE_BYTES,
  type Segment,
  segmentsOf,
} from './segments.ts'
import type { ImportUpload } from './upload.ts'

/** One disk on its way. */
export interface DiskCopy {
  readonly session: Session
  readonly upload: ImportUpload
  readonly reader: DiskReader
  readonly stored: ImportProgress
  /** The reader's version from before any disk of the VM was read. */
  readonly version: string | undefined
  /** The source may be writing, so this pass proves nothing. */
  readonly isWarm: boolean
  /** The source cannot hash, and its disk is to be downloaded again instead. */
  readonly readsTwice: boolean
  /** For messages. */
  readonly label: string
}

/** The result of `copyDisk`. */
export interface CopiedDisk {
  readonly progress: ImportProgress
  /** Of what the volume now holds. */
  readonly checksum: string
  /** The data that this run has transferred. */
  readonly sentBytes: number
}

/** How a copy is known to equal its source. */
export type Verification = 'checksums' | 'unchanged source'

/** A range of the source that has to be written. */
type Difference = readonly [Segment, Clusters]

/** A segment as the source has it, and what the volume lacks of it. */
interface Fetched {
  readonly hashes: readonly string[]
  readonly differences: readonly Difference[]
}

const PARALLEL_SEGMENTS = 3
const PARALLEL_CHUNKS = 6
/** Each checkpoint is a write to the cluster's store. */
const CHECKPOINT_MS = 15_000

export async function copyDisk(copy: DiskCopy): Promise<CopiedDisk> {
  const { label, reader, session, upload } = copy
  const { clock } = session.terminal
  let progress = await resumePoint(copy)
  let saved = progress
  let savedAt = clock.now()
  let checksum = ''
  let sentBytes = 0

  const earlierBytes = Number(progress.copiedBytes)
  const fetch = (segment: Segment): Promise<Fetched> =>
    fetchSegment(copy, segment, segment.offsetBytes < earlierBytes)

  const segments = segmentsOf(reader.hash || copy.readsTwice ? 0 : earlierBytes, reader.sizeBytes)
  try {
    for await (const [segment, fetched] of inOrder(segments, PARALLEL_SEGMENTS, fetch)) {
      const position = `${formatSize(segment.offsetBytes)} of ${formatSize(reader.sizeBytes)}`
      session.progress.show(`${label}: copied ${position}, with ${formatSize(sentBytes)} of data`)

      sentBytes += await send(copy, fetched.differences)
      checksum = extendChecksum(checksum, fetched.hashes)

      const copiedBytes = Math.max(earlierBytes, segment.offsetBytes + segment.lengthBytes)
      progress = { ...progress, copiedBytes: BigInt(copiedBytes) }
      if (clock.now() - savedAt < CHECKPOINT_MS) continue

      await upload.record(progress)
      saved = progress
      savedAt = clock.now()
    }
  } finally {
    // Without this checkpoint, the next run only repeats some work.
    if (progress !== saved) await upload.tryRecord(progress)
  }

  return { progress, checksum, sentBytes }
}

/** A source that cannot hash is resumed only in the version that the earlier run has read. */
async function resumePoint(copy: DiskCopy): Promise<ImportProgress> {
  const { isWarm, label, reader, session, stored, upload, version = '' } = copy
  const progress = { ...stored, checksum: isWarm ? '' : hash('sha256', version) }
  if (stored.copiedBytes === 0n) return progress

  if (reader.hash || stored.checksum === progress.checksum) {
    const earlier = formatSize(Number(stored.copiedBytes))
    session.progress.note(
      `${label}: ${reader.hash ? 'comparing the first' : 'resuming after'} ${earlier}`,
    )

    return progress
  }

  session.progress.note(`${label}: the source has changed, so the copy starts over`)

  const start = { ...progress, copiedBytes: 0n }
  await upload.record(start)
  return start
}

async function fetchSegment(copy: DiskCopy, segment: Segment, isCopied: boolean): Promise<Fetched> {
  const { isWarm, readsTwice, reader } = copy
  try {
    if (isCopied && reader.hash) return await fetchDifferences(copy, segment)

    const clusters = await reader.read(segment)
    const isVerified = !isWarm && (reader.hash || readsTwice)
    return { hashes: isVerified ? hashPieces(clusters) : [], differences: [[segment, clusters]] }
  } catch (error) {
    // qemu-img can fail on an image that is changing. The last pass compares this segment too.
    if (isWarm && isCode(error, 'FAILED_PRECONDITION') && reader.hash) {
      copy.session.progress.warn(
        `${copy.label}: ${error.message}; that part is left for the cutover`,
      )

      return { hashes: [], differences: [] }
    }

    throw error
  }
}

async function fetchDifferences(copy: DiskCopy, segment: Segment): Promise<Fetched> {
  const { isWarm, reader, stored, upload } = copy
  const [hashes, held] = await Promise.all([
    reader.hash!(segment),
    upload.hash(stored.disk, segment),
  ])

  const differences: Difference[] = []
  for (let start = 0; start < hashes.length; start++) {
    if (hashes[start] === held[start]) continue

    let end = start + 1
    while (end < hashes.length && hashes[end] !== held[end]) end++

    const offsetBytes = segment.offsetBytes + start * PIECE_BYTES
    const lengthBytes = Math.min(end * PIECE_BYTES, segment.lengthBytes) - start * PIECE_BYTES
    const clusters = await reader.read({ offsetBytes, lengthBytes })
    if (!isWarm && `${hashPieces(clusters)}` !== `${hashes.slice(start, end)}`) throw changed(copy)

    differences.push([{ offsetBytes, lengthBytes }, clusters])
    start = end
  }

  return { hashes, differences }
}

/** Returns the bytes of data. */
async function send(copy: DiskCopy, differences: readonly Difference[]): Promise<number> {
  const chunks = differences.values().flatMap(([range, clusters]) => chunksOf(range, clusters))
  const writes = inOrder(chunks, PARALLEL_CHUNKS, (one) => copy.upload.write(copy.stored.disk, one))

  let sentBytes = 0
  for await (const [{ extents }] of writes) {
    for (const { data } of extents) sentBytes += data.length
  }

  return sentBytes
}

/** Throws ABORTED unless the source still has what was copied. */
export async function verifyDisk(copy: DiskCopy, copied: CopiedDisk): Promise<Verification> {
  const { label, reader, readsTwice, session, stored, version } = copy
  if (version !== undefined && version !== (await reader.version())) throw changed(copy)

  // In a cutover, the source has hashed all of the disk already. With the version unchanged since
  // before that, a second read could find nothing new, and would only add to the downtime.
  const wasCompared = version !== undefined && Number(stored.copiedBytes) === reader.sizeBytes
  if (reader.hash && wasCompared) return 'checksums'
  if (!reader.hash && !readsTwice) return 'unchanged source'

  const hashOf = reader.hash ?? ((segment: Segment) => reader.read(segment).then(hashPieces))
  const hashes = inOrder(segmentsOf(0, reader.sizeBytes), PARALLEL_SEGMENTS, hashOf)
  let checksum = ''
  for await (const [{ offsetBytes }, pieces] of hashes) {
    const position = `${formatSize(offsetBytes)} of ${formatSize(reader.sizeBytes)}`
    session.progress.show(`${label}: verified ${position}`)
    checksum = extendChecksum(checksum, pieces)
  }

  if (checksum !== copied.checksum) throw changed(copy)
  return 'checksums'
}

function changed({ stored }: DiskCopy): KeelsonError {
  return new KeelsonError('ABORTED', `disk ${stored.disk} has changed on the source`, {
    details: ['keep the source VM shut down during the import'],
  })
}
