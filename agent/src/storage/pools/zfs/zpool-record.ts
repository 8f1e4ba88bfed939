/**
 * Records a zpool's GUID, by which it is found again, and the disks being added or released. ZFS
 * writes partitions before labels, so after a crash in between only this record shows that the
 * partitions are unused.
 */
import { readFile, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import type { PoolConfig } from '../driver.ts'
import { ifExists } from '../errno.ts'
import { readJsonFile, writeJsonFile } from '../pool-record.ts'
import type { ZfsContext } from './context.ts'

/** This node's record of a zpool. */
export interface ZpoolRecord {
  readonly guid?: string
  /** Disks being added or released. Their names are valid only while the boot ID equals `boot`. */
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

/**
 * Records an existing zpool's GUID. Replaces the whole record, which drops any list of disks being
 * added.
 */
export async function recordZpool(
  context: ZfsContext,
  pool: PoolConfig,
  guid: string,
): Promise<void> {
  await writeJsonFile(recordPath(context, pool), { guid })
}

/**
 * Records the disks that are about to be partitioned or released. Pass `guid` when extending a
 * zpool, so that the record keeps it.
 */
export async function recordDisks(
  context: ZfsContext,
  pool: PoolConfig,
  disks: readonly string[],
  guid?: string,
): Promise<void> {
  const record = { disks, boot: await readBootId(), ...(guid && { guid }) }
  await writeJsonFile(recordPath(context, pool), record)
}

/**
 * The disks that were recorded as joining or leaving the zpool by an operation that did not finish.
 * Returns none if the node has rebooted since, because their names may now refer to other disks.
 */
export async function unfinishedDisks(
  context: ZfsContext,
  pool: PoolConfig,
): Promise<readonly string[]> {
  const record = await readZpoolRecord(context, pool)
  return record?.boot === (await readBootId()) ? (record.disks ?? []) : []
}

export async function deleteZpoolRecord(context: ZfsContext, pool: PoolConfig): Promise<void> {
  await ifExists(unlink(recordPath(context, pool)))
}

function recordPath(context: ZfsContext, pool: PoolConfig): string {
  return join(context.stateDirectory, `zpool-${pool.uid}.json`)
}

async function readBootId(): Promise<string> {
  return (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim()
}
