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
const reservations = createKeyedQueue(Number.POSITIVE_INFINITY)

/** See StorageDriver.scanSnapshot. */
export async function scanSnapshot(
  context: LvmContext,
  pool: PoolConfig,
  uid: string,
  { baseUid, onRange, signal }: ScanOptions,
): Promise<ScanResult> {
  const { group, snapshots, thinPool } = await openPool(context, pool)
  if (!thinPool) throw new KeelsonError('UNIMPLEMENTED', `pool ${pool.name} is not a thin pool`)

  const configuration = lvmConfiguration(await context.hostFilter())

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

  const mapperName = [group.name, thinPool.name].map((name) => name.replaceAll('-', '--')).join('-')
  const file = baseUid === undefined ? 'thin_dump' : 'thin_delta'
  const id = await readThinId(uid)
  const selection =
    baseUid === undefined ? ['--dev-id', id] : ['--snap1', await readThinId(baseUid), '--snap2', id]

  const args = ['--metadata-snap', ...selection, `/dev/mapper/${mapperName}_tmeta`]
  await reservations.run(mapperName, () =>
    withMetadataSnapshot(context, mapperName, () =>
      parseThinRanges(streamLines({ file, args, signal }), onRange),
    ),
  )

  return { tracksChanges: true }
}

/**
 * Reserves a thin pool's metadata snapshot while `read` runs. A marker file distinguishes a crashed
 * agent's reservation from that of another program.
 */
async function withMetadataSnapshot(
  { runner, stateDirectory, step }: LvmContext,
  mapperName: string,
  read: () => Promise<void>,
): Promise<void> {
  const marker = join(stateDirectory, `${mapperName}.metadata-snapshot`)

  async function send(message: string, acceptExitCodes: number[] = [0]): Promise<void> {
    const args = ['message', `${mapperName}-tpool`, '0', message]
    await runner.run({
      file: 'dmsetup',
      args,
      timeoutMs: READ_COMMAND_LIMITS.timeoutMs,
      acceptExitCodes,
    })
  }

  if (existsSync(marker)) await send('release_metadata_snap', [0, 1])

  await writeFileDurably(marker, '')

  try {
    await send('reserve_metadata_snap')
  } catch (error) {
    await rm(marker)
    throw error
  }

  step('metadata snapshot reserved')

  try {
    await read()
  } finally {
    await send('release_metadata_snap')
    await rm(marker)
  }
}

/** Parses thin_dump or thin_delta by line, because their XML can be larger than memory. */
export async function parseThinRanges(
  lines: AsyncIterable<string> | Iterable<string>,
  onRange: RangeSink,
): Promise<void> {
  let blockBytes = Number.NaN
  let isComplete = false
  for await (const line of lines) {
    const element = /<(\/?\w+)/.exec(line)?.[1] ?? ''
    if (element === 'superblock') {
      blockBytes = Number(/ data_block_size="(\d+)"/.exec(line)?.[1]) * SECTOR_BYTES
    }

    isComplete ||= element === '/device' || element === '/diff'

    const kind = RANGE_KINDS[element]
    if (kind === undefined) continue

    const start = Number(/ (?:begin|origin_begin|origin_block)="(\d+)"/.exec(line)?.[1])
    const length = element === 'single_mapping' ? 1 : Number(/ length="(\d+)"/.exec(line)?.[1])
    if (Number.isNaN(start + length + blockBytes)) {
      throw new KeelsonError('INTERNAL', `unexpected thin pool mapping: ${line}`)
    }

    onRange(kind, start * blockBytes, length * blockBytes)
  }

  if (!isComplete) throw new KeelsonError('INTERNAL', "the thin pool's mappings are incomplete")
}
