/**
 * Finds the allocated or changed ranges of a file pool's snapshots by comparing their extent maps.
 * Two reflinked files have the same data wherever they map an offset to the same disk block.
 */
import { statfs } from 'node:fs/promises'
import { KeelsonError } from '@keelson/shared/errors'
import { streamLines } from '@keelson/shared/exec'
import type { RangeSink, ScanOptions, ScanResult } from '../../../reconcile/index.ts'
import { missingSnapshotError } from '../checks.ts'
import type { PoolConfig } from '../driver.ts'
import type { FileContext } from './context.ts'
import { openPoolDirectory } from './pool-directory.ts'
import { findSnapshot, type StoredSnapshot } from './snapshot-store.ts'

/** Written bytes of a file, from `start` up to `end`. */
export interface FileExtent {
  readonly start: number
  readonly end: number
  /** The disk offset minus the file offset; undefined if that does not identify the data. */
  readonly shift: number | undefined
}

const SECTOR_BYTES = 512
/** The statfs types of XFS, Btrfs and ext4, whose extent maps are known to be complete. */
const MAPPED_FILESYSTEMS: ReadonlySet<number> = new Set([0x58_46_53_42, 0x91_23_68_3e, 0xef_53])
/** filefrag flags that do not affect whether an extent's disk offset identifies its data. */
const PLAIN_FLAGS: ReadonlySet<string> = new Set(['', 'shared', 'last', 'eof', 'merged'])
const EXTENT_LINE = /^ *\d+: *(\d+)\.\. *(\d+): *(\d+)\.\. *\d+: *\d+:(?: *\d+:)? *(\S*)$/
const PAST_THE_END: FileExtent = { start: Infinity, end: Infinity, shift: undefined }

/**
 * Reports to `onRange` the byte ranges of a snapshot that differ from the snapshot `baseUid`, or
 * all its written ranges if there is no base. Compares the files' extent maps without reading any
 * data. Throws UNIMPLEMENTED if the file system does not allow that.
 */
export async function scanSnapshot(
  _: FileContext,
  pool: PoolConfig,
  uid: string,
  { baseUid, onRange, signal }: ScanOptions,
): Promise<ScanResult> {
  const directory = await openPoolDirectory(pool)

  async function requireSnapshot(snapshotUid: string): Promise<StoredSnapshot> {
    const snapshot = await findSnapshot(pool, directory, snapshotUid)
    if (snapshot === undefined) throw missingSnapshotError(pool, snapshotUid)
    return snapshot
  }

  const streamExtents = (path: string): AsyncGenerator<string> =>
    streamLines({ file: 'filefrag', args: ['-s', '-e', `-b${SECTOR_BYTES}`, path], signal })

  const { path, state } = await requireSnapshot(uid)

  // Only reflinked snapshots share their unchanged blocks. Full copies differ in every extent.
  const tracksChanges = state.method === 'Reflink'
  const hasExtentMaps = MAPPED_FILESYSTEMS.has((await statfs(path)).type)
  if (!hasExtentMaps || (baseUid && !tracksChanges)) {
    throw new KeelsonError(
      'UNIMPLEMENTED',
      `the file system of pool ${pool.name} tracks no changes`,
    )
  }

  const baseLines =
    baseUid === undefined ? [] : streamExtents((await requireSnapshot(baseUid)).path)

  await compareExtents(parseExtents(baseLines), parseExtents(streamExtents(path)), onRange)
  return { tracksChanges }
}

/**
 * Parses the output of `filefrag -e -b512` into a file's written extents, in bytes. Preallocated
 * ("unwritten") extents read as zeros, so they are left out.
 */
export async function* parseExtents(
  lines: AsyncIterable<string> | Iterable<string>,
): AsyncGenerator<FileExtent, undefined> {
  for await (const line of lines) {
    const startsWithExtentNumber = /^ *\d+:/.test(line)
    if (!startsWithExtentNumber) continue

    const match = EXTENT_LINE.exec(line)
    if (!match) throw new KeelsonError('INTERNAL', `unexpected output of filefrag: ${line}`)

    const [, firstSector, lastSector, diskSector, flagList = ''] = match
    const specialFlags = flagList.split(',').filter((flag) => !PLAIN_FLAGS.has(flag))
    if (specialFlags.join() === 'unwritten') continue

    const start = Number(firstSector) * SECTOR_BYTES

    // `shift` is the disk offset minus the file offset, by which shared blocks are recognized. With
    // a special flag, as for compressed or inline data, the disk offset does not identify the data.
    const shift = specialFlags.length === 0 ? Number(diskSector) * SECTOR_BYTES - start : undefined
    yield { start, end: (Number(lastSector) + 1) * SECTOR_BYTES, shift }
  }
}

/**
 * Compares the extents of an older and a newer snapshot file, both sorted by offset. Reports a
 * range as `Data` if the newer file has data there in different disk blocks, and as `Zero` if only
 * the older file has data there.
 */
export async function compareExtents(
  before: AsyncGenerator<FileExtent, undefined>,
  after: AsyncGenerator<FileExtent, undefined>,
  onRange: RangeSink,
): Promise<void> {
  // Start with empty extents, so that the first iteration fetches the first real ones.
  let oldExtent: FileExtent = { start: 0, end: 0, shift: undefined }
  let newExtent = oldExtent
  try {
    for (let offset = 0; offset < Infinity;) {
      // Advance each file to the extent that contains or follows `offset`. After a file's last
      // extent comes PAST_THE_END, which starts at Infinity and so eventually ends the loop.
      while (oldExtent.end <= offset) oldExtent = (await before.next()).value ?? PAST_THE_END
      while (newExtent.end <= offset) newExtent = (await after.next()).value ?? PAST_THE_END

      const hadData = oldExtent.start <= offset
      const hasData = newExtent.start <= offset

      // The range ends where either file next enters or leaves an extent.
      const oldBoundary = hadData ? oldExtent.end : oldExtent.start
      const newBoundary = hasData ? newExtent.end : newExtent.start
      const end = Math.min(oldBoundary, newBoundary)

      // Equal shifts (disk offset minus file offset) mean that both files use the same blocks.
      const isShared =
        hadData && oldExtent.shift !== undefined && oldExtent.shift === newExtent.shift
      if (hasData && !isShared) onRange('Data', offset, end - offset)
      if (hadData && !hasData) onRange('Zero', offset, end - offset)

      offset = end
    }
  } finally {
    await Promise.all([before.return(undefined), after.return(undefined)])
  }
}
