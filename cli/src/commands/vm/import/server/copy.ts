/** Copies a disk into its volume, resumes an earlier copy, and checks it against the source. */
import type { ImportProgress } from '@keelson/shared/api'
import { formatSize } from '@keelson/shared/model'
import type { Session } from '../../../../verb/index.ts'
import { chunksOf, type DiskReader, extendChecksum, hashClusters, segmentsOf } from './segments.ts'
import type { ImportUpload } from './upload.ts'

/** One disk on its way. */
export interface DiskCopy {
  readonly session: Session
  readonly upload: ImportUpload
  readonly reader: DiskReader
  /** For messages. */
  readonly label: string
}

/** The result of `copyDisk`. */
export interface CopiedDisk {
  readonly progress: ImportProgress
  /** The data that this run has transferred. */
  readonly sentBytes: number
}

const PARALLEL_SEGMENTS = 3
const PARALLEL_CHUNKS = 6
/** Each checkpoint is a write to the cluster's store. */
const CHECKPOINT_MS = 15_000

/** Continues after `stored` if the source still has that data, and starts over otherwise. */
export async function copyDisk(copy: DiskCopy, stored: ImportProgress): Promise<CopiedDisk> {
  const { label, reader, session, upload } = copy
  const { clock } = session.terminal
  let progress = await resumePoint(copy, stored)
  let saved = progress
  let savedAt = clock.now()
  let sentBytes = 0
  const { disk } = progress
  const segments = segmentsOf(Number(progress.copiedBytes), reader.sizeBytes)
  try {
    for await (const [segment, clusters] of inOrder(segments, PARALLEL_SEGMENTS, reader.read)) {
      const position = `${formatSize(segment.offsetBytes)} of ${formatSize(reader.sizeBytes)}`
      session.progress.show(`${label}: copied ${position}, with ${formatSize(sentBytes)} of data`)

      const writes = inOrder(chunksOf(segment, clusters), PARALLEL_CHUNKS, (chunk) =>
        upload.write(disk, chunk),
      )

      for await (const [{ extents }] of writes) {
        for (const { data } of extents) sentBytes += data.length
      }

      progress = {
        disk,
        copiedBytes: BigInt(segment.offsetBytes + segment.lengthBytes),
        checksum: extendChecksum(progress.checksum, hashClusters(clusters)),
      }

      if (clock.now() - savedAt < CHECKPOINT_MS) continue

      await upload.record(progress)
      saved = progress
      savedAt = clock.now()
    }
  } finally {
    // Without this checkpoint, the next run only repeats some work.
    if (progress !== saved) await upload.tryRecord(progress)
  }

  return { progress, sentBytes }
}

async function resumePoint(copy: DiskCopy, stored: ImportProgress): Promise<ImportProgress> {
  const { label, session, upload } = copy
  const start: ImportProgress = { disk: stored.disk, copiedBytes: 0n, checksum: '' }
  if (stored.copiedBytes === 0n) return start

  if (await matchesSource(copy, stored)) {
    session.progress.note(`${label}: resuming after ${formatSize(Number(stored.copiedBytes))}`)
    return stored
  }

  session.progress.note(`${label}: the source has changed, so the copy starts over`)
  await upload.record(start)
  return start
}

/** Reads the copied part again on the source, and compares its checksum with what was sent. */
export async function matchesSource(
  { label, reader, session }: DiskCopy,
  progress: ImportProgress,
): Promise<boolean> {
  const endBytes = Number(progress.copiedBytes)
  const hashes = inOrder(segmentsOf(0, endBytes), PARALLEL_SEGMENTS, reader.hash)
  let checksum = ''
  for await (const [{ offsetBytes }, hash] of hashes) {
    session.progress.show(
      `${label}: verified ${formatSize(offsetBytes)} of ${formatSize(endBytes)}`,
    )
    checksum = extendChecksum(checksum, hash)
  }

  return checksum === progress.checksum
}

/** Runs up to `limit` tasks at once, and yields their results in order. None outlives the loop. */
async function* inOrder<T, R>(
  items: Iterable<T>,
  limit: number,
  task: (item: T) => Promise<R>,
): AsyncGenerator<readonly [T, R]> {
  const running: Promise<readonly [T, R]>[] = []
  try {
    for (const item of items) {
      const done = task(item).then((result) => [item, result] as const)
      // A failure is raised in its turn.
      done.catch(() => undefined)
      if (running.push(done) === limit) yield running.shift()!
    }

    while (running.length > 0) yield running.shift()!
  } finally {
    await Promise.allSettled(running)
  }
}
