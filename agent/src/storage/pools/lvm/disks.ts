/**
 * Disks a pool is made of. LVM marks a disk before it makes a group of it, and leaves the mark when
 * the group goes. The note of which disks we are at work on, kept beside the pool's record, tells
 * marks that a crash left from those of somebody else.
 */

import { mkdir, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { isCode } from '@keelson/shared/errors'
import { syncDirectory, writeFileDurably } from '@keelson/shared/exec'
import { checkDisksFree, readSignatures, wipeDisk } from '../disk-check.ts'
import type { CallOptions, PoolConfig } from '../driver.ts'
import { attempt, ifExists } from '../errno.ts'
import { readJsonFile } from '../pool-record.ts'
import type { LvmContext } from './context.ts'
import { checkPlace } from './open-pool.ts'
import type { VolumeGroup } from './report.ts'
import { addTags, type Marks } from './tags.ts'

interface DiskNote {
  readonly disks: readonly string[]
}

/** Makes a volume group of disks that nobody uses; the group is marked from its first moment on. */
export async function makeGroup(
  context: LvmContext,
  pool: PoolConfig,
  marks: Marks,
  { signal }: CallOptions,
): Promise<void> {
  const wanted = pool.disks ?? []
  await takeBackDisks(context, pool)
  const disks = await checkDisksFree(context.runner, wanted, { wipe: pool.wipe ?? false, signal })
  await noteDisks(context, pool, disks)
  if (pool.wipe) for (const disk of disks) await wipeDisk(context.runner, disk, signal)
  context.step('disks checked')
  const { group } = checkPlace(pool)
  await context.change(group, ['vgcreate', ...addTags(marks), group, ...disks], { signal })
  context.step('volume group created')
}

/** Removes an empty volume group and gives its disks back. */
export async function removeGroup(
  context: LvmContext,
  pool: PoolConfig,
  group: VolumeGroup,
): Promise<void> {
  const disks = group.disks.map(({ path }) => path)
  await noteDisks(context, pool, disks)
  await context.change(group.name, ['vgremove', group.name])
  context.step('volume group removed')
}

/** Takes LVM's mark off the disks we were at work on, unless they belong to a group. */
export async function takeBackDisks(context: LvmContext, pool: PoolConfig): Promise<void> {
  const note = await readJsonFile<DiskNote>(notePath(context, pool))
  const { group } = checkPlace(pool)
  for (const disk of note?.disks ?? []) {
    const signatures = await unlessRefused(readSignatures(context.runner, disk))
    if (signatures?.length !== 1 || signatures[0]?.type !== 'LVM2_member') continue
    // LVM refuses where the disk is part of a group.
    await unlessRefused(context.change(group, ['pvremove', disk]))
    context.step('disk given back')
  }
}

/** A disk that is not there any more, or has found another use, is none of our business. */
async function unlessRefused<T>(run: Promise<T>): Promise<T | undefined> {
  try {
    return await run
  } catch (error) {
    if (isCode(error, 'FAILED_PRECONDITION') || isCode(error, 'NOT_FOUND')) return undefined
    throw error
  }
}

/** Forgets the disks we were at work on. */
export async function forgetDisks(context: LvmContext, pool: PoolConfig): Promise<void> {
  const gone = await ifExists(unlink(notePath(context, pool)).then(() => true))
  if (gone) await syncDirectory(context.stateDirectory)
}

/** Notes the disks we are about to work on. */
export async function noteDisks(
  context: LvmContext,
  pool: PoolConfig,
  disks: readonly string[],
): Promise<void> {
  const note: DiskNote = { disks }
  await attempt(`note the disks of pool ${pool.name}`, async () => {
    await mkdir(context.stateDirectory, { recursive: true, mode: 0o700 })
    await writeFileDurably(notePath(context, pool), `${JSON.stringify(note)}\n`)
  })
}

function notePath(context: LvmContext, pool: PoolConfig): string {
  return join(context.stateDirectory, `disks-${pool.uid}.json`)
}
