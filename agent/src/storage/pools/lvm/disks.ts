/**
 * Creates and removes a pool's volume group and physical volumes. PV labels exist before the group
 * and outlive it, so pending disks are recorded beside the pool's record, to tell labels left by a
 * crash from foreign ones.
 */

import { mkdir, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { isCode } from '@keelson/shared/errors'
import { syncDirectory, writeFileDurably } from '@keelson/shared/exec'
import { checkDisksFree, readSignatures, wipeDisk } from '../disk-check.ts'
import type { CallOptions, PoolConfig } from '../driver.ts'
import { ifExists, wrapSystemErrors } from '../errno.ts'
import { readJsonFile } from '../pool-record.ts'
import type { LvmContext } from './context.ts'
import { requirePoolLocation } from './open-pool.ts'
import type { VolumeGroup } from './report.ts'
import { addTagArgs, type LvmTags } from './tags.ts'

interface PendingDisksRecord {
  readonly disks: readonly string[]
}

/** Creates a volume group from unused disks, tagging it in the same operation. */
export async function createVolumeGroup(
  context: LvmContext,
  pool: PoolConfig,
  tags: LvmTags,
  { signal }: CallOptions,
): Promise<void> {
  const requestedDisks = pool.disks ?? []

  // An earlier attempt that crashed may have left PV labels, which would fail the check below.
  await releasePendingDisks(context, pool)

  const disks = await checkDisksFree(context.runner, requestedDisks, {
    wipe: pool.wipe ?? false,
    signal,
  })

  await recordPendingDisks(context, pool, disks)

  if (pool.wipe) {
    for (const disk of disks) await wipeDisk(context.runner, disk, signal)
  }

  context.step('disks checked')

  const { group } = requirePoolLocation(pool)
  await context.change(group, ['vgcreate', ...addTagArgs(tags), group, ...disks], { signal })
  context.step('volume group created')
}

/**
 * Removes an empty volume group. Records its disks first, so that `releasePendingDisks` can remove
 * their PV labels afterwards, even after a crash.
 */
export async function removeVolumeGroup(
  context: LvmContext,
  pool: PoolConfig,
  group: VolumeGroup,
): Promise<void> {
  const disks = group.disks.map(({ path }) => path)
  await recordPendingDisks(context, pool, disks)
  await context.change(group.name, ['vgremove', group.name])
  context.step('volume group removed')
}

/**
 * Removes leftover LVM physical volume (PV) labels from the pool's "pending" disks: those recorded
 * before its volume group was created, extended or removed. Skips a disk that is missing, has other
 * signatures or belongs to a volume group.
 */
export async function releasePendingDisks(context: LvmContext, pool: PoolConfig): Promise<void> {
  const record = await readJsonFile<PendingDisksRecord>(pendingDisksPath(context, pool))
  const { group } = requirePoolLocation(pool)
  for (const disk of record?.disks ?? []) {
    const signatures = await unlessRefused(readSignatures(context.runner, disk))
    const hasOnlyPvLabel = signatures?.length === 1 && signatures[0]?.type === 'LVM2_member'
    if (!hasOnlyPvLabel) continue

    // pvremove refuses a disk that belongs to a volume group.
    await unlessRefused(context.change(group, ['pvremove', disk]))
    context.step('disk given back')
  }
}

/** Returns undefined if the command fails because its disk is missing or has been reused. */
async function unlessRefused<T>(command: Promise<T>): Promise<T | undefined> {
  try {
    return await command
  } catch (error) {
    if (isCode(error, 'FAILED_PRECONDITION') || isCode(error, 'NOT_FOUND')) return undefined
    throw error
  }
}

/** Durably deletes the record of the disks that were joining or leaving the pool's volume group. */
export async function clearPendingDisks(context: LvmContext, pool: PoolConfig): Promise<void> {
  const wasDeleted = await ifExists(unlink(pendingDisksPath(context, pool)).then(() => true))
  if (wasDeleted) await syncDirectory(context.stateDirectory)
}

/**
 * Records the disks that are about to join or leave the pool's volume group. After a crash, the
 * record shows that leftover PV labels on these disks are Keelson's and may be removed.
 */
export async function recordPendingDisks(
  context: LvmContext,
  pool: PoolConfig,
  disks: readonly string[],
): Promise<void> {
  const record: PendingDisksRecord = { disks }
  await wrapSystemErrors(`record the pending disks of pool ${pool.name}`, async () => {
    await mkdir(context.stateDirectory, { recursive: true, mode: 0o700 })
    await writeFileDurably(pendingDisksPath(context, pool), `${JSON.stringify(record)}\n`)
  })
}

function pendingDisksPath(context: LvmContext, pool: PoolConfig): string {
  return join(context.stateDirectory, `disks-${pool.uid}.json`)
}
