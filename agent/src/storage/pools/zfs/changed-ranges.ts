/**
 * Finds the allocated or changed ranges of a zvol's snapshots, from the WRITE and FREE records of a
 * `zfs send` stream.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { streamLines, streamTool } from '@keelson/shared/exec'
import type { RangeSink, ScanOptions, ScanResult } from '../../../reconcile/index.ts'
import { missingSnapshotError } from '../checks.ts'
import type { PoolConfig } from '../driver.ts'
import type { ZfsContext } from './context.ts'
import { openPool } from './open-pool.ts'

/** Object 1 holds a volume's data. */
const DATA_OBJECT_RECORD = /^(WRITE\w*|FREE) object = 1 /

/**
 * Reports to `onRange` the byte ranges of a snapshot that differ from the snapshot `baseUid`, or
 * all its written ranges if there is no base. The ranges come from the records of a `zfs send`
 * stream.
 */
export async function scanSnapshot(
  context: ZfsContext,
  pool: PoolConfig,
  uid: string,
  { baseUid, onRange, signal }: ScanOptions,
): Promise<ScanResult> {
  const { snapshots } = await openPool(context, pool)

  function datasetOf(snapshotUid: string): string {
    const snapshot = snapshots.find((item) => item.uid === snapshotUid)
    if (snapshot === undefined) throw missingSnapshotError(pool, snapshotUid)
    return snapshot.dataset.name
  }

  const incrementalArgs = baseUid === undefined ? [] : ['-i', datasetOf(baseUid)]
  const args = ['send', '--compressed', ...incrementalArgs, datasetOf(uid)]
  const input = streamTool({ file: 'zfs', args, signal })
  const records = streamLines({ file: 'zstream', args: ['dump', '-v'], input, signal })
  await parseSendRecords(records, (kind, offsetBytes, lengthBytes) => {
    // A freed range matters only as a change from a base. Without a base, it is just a hole.
    if (kind === 'Data' || baseUid !== undefined) onRange(kind, offsetBytes, lengthBytes)
  })

  return { tracksChanges: true }
}

/**
 * Parses the output of `zstream dump -v`, and reports a zvol's WRITE records as `Data` ranges and
 * its FREE records as `Zero` ranges. Throws if the number of parsed records differs from the totals
 * that zstream prints at the end, because a missed record would be a missed change.
 */
export async function parseSendRecords(
  lines: AsyncIterable<string> | Iterable<string>,
  onRange: RangeSink,
): Promise<void> {
  let parsedCount = 0
  let summaryCount: number | undefined
  for await (const line of lines) {
    const summary = /Total DRR_(?:WRITE\w*|FREE) records = (\d+)/.exec(line)
    if (summary) summaryCount = (summaryCount ?? 0) + Number(summary[1])

    // The totals cover every ZFS object in the stream, but only one object holds the zvol's data.
    const isRecordOfAnyObject = /^(WRITE\w*|FREE) object = \d+ /.test(line)
    if (isRecordOfAnyObject) parsedCount++

    const type = DATA_OBJECT_RECORD.exec(line)?.[1]
    if (type === undefined) continue

    const range = / offset = (\d+) (?:logical_size|length) = (-1|\d+)\b/.exec(line)
    if (!range) throw new KeelsonError('INTERNAL', `unexpected output of zstream: ${line}`)

    // A length of -1 means "to the end of the volume".
    const [, offset, length] = range
    const lengthBytes = length === '-1' ? Infinity : Number(length)
    onRange(type === 'FREE' ? 'Zero' : 'Data', Number(offset), lengthBytes)
  }

  if (parsedCount !== summaryCount) {
    throw new KeelsonError('INTERNAL', 'the output of zstream is incomplete')
  }
}
