/**
 * Records a zpool's GUID, by which it is found again, and the disks being added or released. ZFS
 * writes partitions before labels, so after a crash in between only this record shows that the
 * partitions are unused.
 */
import { mkdir, readFile, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { writeFileDurably } from '@keelson/shared/exec'
import type { PoolConfig } from '../driver.ts'
import { ifExists, wrapSystemErrors } from '../errno.ts'
import { readJsonFile } from '../pool-record.ts'
import type { ZfsContext } from './context.ts'

/** This node's record of a zpool. */
export interface ZpoolRecord {
  readonly guid?: string
  /** Disks under work, by names that hold only in the boot `boot`. */
  readonly disks?: readonly string[]
  readonly boot?: string
}

/** Reads the record; undefined when there is none. */
export async function readZpoolRecord(
  context: ZfsContext,
  pool: PoolConfig,
): Promise<ZpoolRecord | undefined> {
  return readJsonFile<ZpoolRecord>(recordPath(context, pool))
}

/** Records the guid of a zpool that is there. */
export async function recordZpool(
  context: ZfsContext,
  pool: PoolConfig,
  guid: string,
): Promise<void> {
  await write(context, pool, { guid })
}

/**
 * Records that disks are about to get or to lose their partitions; `guid` is that of a zpool that
 * stays meanwhile.
 */
export async function recordDisks(
  context: ZfsContext,
  pool: PoolConfig,
  disks: readonly string[],
  guid?: string,
): Promise<void> {
  await write(context, pool, { disks, boot: await readBootId(), ...(guid && { guid }) })
}

/** The disks that a crash left unfinished; none when they may be called otherwise by now. */
export async function unfinishedDisks(
  context: ZfsContext,
  pool: PoolConfig,
): Promise<readonly string[]> {
  const record = await readZpoolRecord(context, pool)
  return record?.boot === (await readBootId()) ? (record.disks ?? []) : []
}

export async function forgetZpool(context: ZfsContext, pool: PoolConfig): Promise<void> {
  await ifExists(unlink(recordPath(context, pool)))
}

async function write(context: ZfsContext, pool: PoolConfig, record: ZpoolRecord): Promise<void> {
  await wrapSystemErrors(`record the zpool of pool ${pool.name}`, async () => {
    await mkdir(context.stateDirectory, { recursive: true, mode: 0o700 })
    await writeFileDurably(recordPath(context, pool), `${JSON.stringify(record)}\n`)
  })
}

function recordPath(context: ZfsContext, pool: PoolConfig): string {
  return join(context.stateDirectory, `zpool-${pool.uid}.json`)
}

async function readBootId(): Promise<string> {
  return (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim()
}
