/**
 * Finds the allocated or changed ranges of LVM thin snapshots, from the block mappings in a
 * snapshot of the thin pool's metadata.
 */
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { streamLines, writeFileDurably } from '@keelson/shared/exec'
import { createKeyedQueue } from '@keelson/shared/runtime'
import type { RangeSink, ScanOptions, ScanResult } from '../../../reconcile/index.ts'
import { missingSnapshotError } from '../checks.ts'
import type { PoolConfig } from '../driver.ts'
import { READ_COMMAND_LIMITS, runLvmTool } from './command.ts'
import type { LvmContext } from './context.ts'
import { lvmConfiguration } from './filter.ts'
import { openPool } from './open-pool.ts'

const SECTOR_BYTES = 512
const RANGE_KINDS: Readonly<Record<string, 'Data' | 'Zero'>> = {
  range_mapping: 'Data',
  single_mapping: 'Data',
  different: 'Data',
  right_only: 'Data',
  left_only: 'Zero',
}

/** A thin pool has at most one metadata snapshot. */
const scanQueue = createKeyedQueue(Number.POSITIVE_INFINITY)

/**
 * Reports to `onRange` the byte ranges of a thin snapshot that differ from the snapshot `baseUid`,
 * or all its allocated ranges if there is no base. Reads only the thin pool's metadata.
 */
export async function scanSnapshot(
  context: LvmContext,
  pool: PoolConfig,
  uid: string,
  { baseUid, onRange, signal }: ScanOptions,
): Promise<ScanResult> {
  const { group, snapshots, thinPool } = await openPool(context, pool)
  if (!thinPool) throw new KeelsonError('UNIMPLEMENTED', `pool ${pool.name} is not a thin pool`)

  const configuration = lvmConfiguration(await context.hostFilter())

  /** Returns the device ID that identifies a snapshot in the thin pool's metadata. */
  async function readThinId(snapshotUid: string): Promise<string> {
    const snapshot = snapshots.find((item) => item.uid === snapshotUid)
    if (snapshot === undefined) throw missingSnapshotError(pool, snapshotUid)

    const command = [
      'lvm',
      'lvs',
      '--noheadings',
      '-o',
      'thin_id',
      `${group.name}/${snapshot.volume.name}`,
    ]

    return (await runLvmTool(context.runner, configuration, command, READ_COMMAND_LIMITS)).trim()
  }

  // Device mapper names an LV `<group>-<lv>`, and doubles the hyphens within each part.
  const mapperName = [group.name, thinPool.name].map((name) => name.replaceAll('-', '--')).join('-')
  const tool = baseUid === undefined ? 'thin_dump' : 'thin_delta'
  const thinId = await readThinId(uid)
  const selection =
    baseUid === undefined
      ? ['--dev-id', thinId]
      : ['--snap1', await readThinId(baseUid), '--snap2', thinId]

  const args = ['--metadata-snap', ...selection, `/dev/mapper/${mapperName}_tmeta`]

  // A thin pool allows only one metadata snapshot at a time, so its scans are queued.
  await scanQueue.run(mapperName, () =>
    withMetadataSnapshot(context, mapperName, () =>
      parseThinRanges(streamLines({ file: tool, args, signal }), onRange),
    ),
  )

  return { tracksChanges: true }
}

/**
 * Runs `read` while the kernel keeps a consistent snapshot of a thin pool's metadata. `mapperName`
 * is the thin pool's device-mapper name.
 */
async function withMetadataSnapshot(
  { runner, stateDirectory, step }: LvmContext,
  mapperName: string,
  read: () => Promise<void>,
): Promise<void> {
  const marker = join(stateDirectory, `${mapperName}.metadata-snapshot`)

  async function sendToThinPool(message: string, acceptExitCodes: number[] = [0]): Promise<void> {
    const sector = '0'
    const args = ['message', `${mapperName}-tpool`, sector, message]
    await runner.run({
      file: 'dmsetup',
      args,
      timeoutMs: READ_COMMAND_LIMITS.timeoutMs,
      acceptExitCodes,
    })
  }

  // The marker file exists while the agent holds the metadata snapshot. If it is still there, the
  // agent crashed, so release its snapshot. Without the marker, an existing snapshot belongs to
  // another program. Exit code 1 is accepted because there may be nothing to release.
  if (existsSync(marker)) await sendToThinPool('release_metadata_snap', [0, 1])

  await writeFileDurably(marker, '')

  try {
    await sendToThinPool('reserve_metadata_snap')
  } catch (error) {
    await rm(marker)
    throw error
  }

  step('metadata snapshot reserved')

  try {
    await read()
  } finally {
    await sendToThinPool('release_metadata_snap')
    await rm(marker)
  }
}

/**
 * Parses the XML of thin_dump or thin_delta, and reports each mapped or changed range to `onRange`
 * in bytes. Works line by line, because the XML can be larger than memory. Throws if the output is
 * malformed or truncated.
 */
export async function parseThinRanges(
  lines: AsyncIterable<string> | Iterable<string>,
  onRange: RangeSink,
): Promise<void> {
  // Unknown until the opening <superblock> element gives the block size.
  let blockBytes = Number.NaN
  let hasClosingTag = false
  for await (const line of lines) {
    const element = /<(\/?\w+)/.exec(line)?.[1] ?? ''
    if (element === 'superblock') {
      blockBytes = Number(/ data_block_size="(\d+)"/.exec(line)?.[1]) * SECTOR_BYTES
    }

    hasClosingTag ||= element === '/device' || element === '/diff'

    const kind = RANGE_KINDS[element]
    if (kind === undefined) continue

    const startBlock = Number(/ (?:begin|origin_begin|origin_block)="(\d+)"/.exec(line)?.[1])
    const blockCount = element === 'single_mapping' ? 1 : Number(/ length="(\d+)"/.exec(line)?.[1])

    const isAnyAttributeMissing = Number.isNaN(startBlock + blockCount + blockBytes)
    if (isAnyAttributeMissing) {
      throw new KeelsonError('INTERNAL', `unexpected thin pool mapping: ${line}`)
    }

    onRange(kind, startBlock * blockBytes, blockCount * blockBytes)
  }

  if (!hasClosingTag) throw new KeelsonError('INTERNAL', "the thin pool's mappings are incomplete")
}
