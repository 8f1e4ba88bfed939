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
const DATA_RECORD = /^(WRITE\w*|FREE) object = 1 /

/** See StorageDriver.scanSnapshot. */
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
    if (kind === 'Data' || baseUid !== undefined) onRange(kind, offsetBytes, lengthBytes)
  })

  return { tracksChanges: true }
}

/** Parses `zstream dump -v`. Its own totals prove that no record was overlooked. */
export async function parseSendRecords(
  lines: AsyncIterable<string> | Iterable<string>,
  onRange: RangeSink,
): Promise<void> {
  let recordCount = 0
  let reportedCount: number | undefined
  for await (const line of lines) {
    const summary = /Total DRR_(?:WRITE\w*|FREE) records = (\d+)/.exec(line)
    if (summary) reportedCount = (reportedCount ?? 0) + Number(summary[1])
    if (/^(WRITE\w*|FREE) object = \d+ /.test(line)) recordCount++

    const type = DATA_RECORD.exec(line)?.[1]
    if (type === undefined) continue

    const range = / offset = (\d+) (?:logical_size|length) = (-1|\d+)\b/.exec(line)
    if (!range) throw new KeelsonError('INTERNAL', `unexpected output of zstream: ${line}`)

    const lengthBytes = range[2] === '-1' ? Infinity : Number(range[2])
    onRange(type === 'FREE' ? 'Zero' : 'Data', Number(range[1]), lengthBytes)
  }

  if (recordCount !== reportedCount) {
    throw new KeelsonError('INTERNAL', 'the output of zstream is incomplete')
  }
}
