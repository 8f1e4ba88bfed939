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
const PLAIN_FLAGS: ReadonlySet<string> = new Set(['', 'shared', 'last', 'eof', 'merged'])
const EXTENT_LINE = /^ *\d+: *(\d+)\.\. *(\d+): *(\d+)\.\. *\d+: *\d+:(?: *\d+:)? *(\S*)$/
const PAST_THE_END: FileExtent = { start: Infinity, end: Infinity, shift: undefined }

/** See StorageDriver.scanSnapshot. */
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

/** Parses `filefrag -e -b512`. Preallocated extents read as zeros, so they are left out. */
export async function* parseExtents(
  lines: AsyncIterable<string> | Iterable<string>,
): AsyncGenerator<FileExtent, undefined> {
  for await (const line of lines) {
    if (!/^ *\d+:/.test(line)) continue

    const match = EXTENT_LINE.exec(line)
    if (!match) throw new KeelsonError('INTERNAL', `unexpected output of filefrag: ${line}`)

    const [, first, last, physical, flagList = ''] = match
    const flags = flagList.split(',').filter((flag) => !PLAIN_FLAGS.has(flag))
    if (flags.join() === 'unwritten') continue

    const start = Number(first) * SECTOR_BYTES
    const shift = flags.length === 0 ? Number(physical) * SECTOR_BYTES - start : undefined
    yield { start, end: (Number(last) + 1) * SECTOR_BYTES, shift }
  }
}

/** Reports where two ordered lists of extents differ. */
export async function compareExtents(
  before: AsyncGenerator<FileExtent, undefined>,
  after: AsyncGenerator<FileExtent, undefined>,
  onRange: RangeSink,
): Promise<void> {
  let old: FileExtent = { start: 0, end: 0, shift: undefined }
  let current = old
  try {
    for (let offset = 0; offset < Infinity; ) {
      while (old.end <= offset) old = (await before.next()).value ?? PAST_THE_END
      while (current.end <= offset) current = (await after.next()).value ?? PAST_THE_END

      const hadData = old.start <= offset
      const hasData = current.start <= offset
      const end = Math.min(hadData ? old.end : old.start, hasData ? current.end : current.start)
      const isShared = hadData && old.shift !== undefined && old.shift === current.shift
      if (hasData && !isShared) onRange('Data', offset, end - offset)
      if (hadData && !hasData) onRange('Zero', offset, end - offset)

      offset = end
    }
  } finally {
    await Promise.all([before.return(undefined), after.return(undefined)])
  }
}
