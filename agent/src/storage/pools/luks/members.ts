/** Finds, adds and erases the disks of an encrypted pool. */
import { randomUUID } from 'node:crypto'
import { type CommandRunner, exists } from '@keelson/shared/exec'
import { checkDisksFree, readSignatures, wipeDisk, wipeWithPartitions } from '../disk-check.ts'
import type { PoolConfig } from '../driver.ts'
import type { DriverContext } from '../driver-base.ts'
import {
  closeDisk,
  decryptedDevicePath,
  eraseKeys,
  formatDisk,
  openDisk,
  readHeader,
  writeToken,
} from './cryptsetup.ts'
import { type LuksMember, type LuksRecord, saveRecord } from './record.ts'

/**
 * Returns the pool's encrypted disks that are present but not unlocked, each with its current path.
 */
export async function findLocked(runner: CommandRunner, record: LuksRecord): Promise<LuksMember[]> {
  const locked: LuksMember[] = []
  for (const member of record.members) {
    if (await exists(decryptedDevicePath(member.uuid))) continue

    const disk = await findMemberDisk(runner, member)
    if (disk) locked.push({ ...member, disk })
  }

  return locked
}

/** Finds a member's current path by its LUKS UUID, because a reboot can rename the disk. */
async function findMemberDisk(
  runner: CommandRunner,
  { disk, uuid }: LuksMember,
): Promise<string | undefined> {
  for (const path of [disk, `/dev/disk/by-uuid/${uuid}`]) {
    if ((await readHeader(runner, path))?.uuid === uuid) return path
  }

  return undefined
}

/** The disks in the spec that are not encrypted yet. */
export function disksToAdd({ disks = [] }: PoolConfig, { members }: LuksRecord): string[] {
  return disks.filter((disk) => !members.some((member) => member.disk === disk))
}

/**
 * Formats a disk with LUKS if necessary, unlocks it, and adds it to the pool's encryption record,
 * which is returned. A format that a crash interrupted is repeated from the start.
 */
export async function addMember(
  context: DriverContext,
  pool: PoolConfig,
  record: LuksRecord,
  { disk, key }: { readonly disk: string; readonly key: string },
): Promise<LuksRecord> {
  const { runner } = context
  const header = await readHeader(runner, disk)

  // Keelson labels each LUKS header with the UID of its pool.
  const existingUuid = header?.label === pool.uid ? header.uuid : undefined
  const hasPoolHeader = existingUuid !== undefined
  const member: LuksMember = { disk, uuid: existingUuid ?? randomUUID() }

  // `record.formatting` is saved before a format, and cleared at the end of this function.
  const wasFormatInterrupted = hasPoolHeader && existingUuid === record.formatting?.uuid

  // A completely formatted disk of this pool may hold data, so it is never formatted again. Such a
  // disk can be missing from the record if it was unplugged while a lost record was rebuilt.
  const needsFormat = !hasPoolHeader || wasFormatInterrupted
  if (needsFormat) {
    // An interrupted attempt may have left the disk unlocked, which would count as in use.
    await closeDisk(runner, member.uuid)

    // The pool's `wipe` option covers only the disks that the pool was created with.
    const wipe = wasFormatInterrupted || Boolean(pool.wipe && record.initialDisks?.includes(disk))
    await checkDisksFree(runner, [disk], { wipe })
    await saveRecord(context, pool, { ...record, formatting: member })
    if (wipe) await wipeDisk(runner, disk)

    await formatDisk(runner, disk, { uuid: member.uuid, label: pool.uid }, key)
    context.step('disk formatted')
    await writeToken(runner, disk, record.sealedKey)
    context.step('token written')
  }

  await openDisk(runner, disk, member.uuid, key)
  context.step('disk opened')

  const members = [...record.members, member]
  return saveRecord(context, pool, { ...record, members, formatting: undefined })
}

/**
 * Returns the pool's encrypted disks that are safe to erase: a disk whose format never finished,
 * and present disks whose decrypted device has no signatures. A locked or unreadable disk may hold
 * data, so it is left out.
 */
export async function findEmpty(runner: CommandRunner, record: LuksRecord): Promise<LuksMember[]> {
  const empty: LuksMember[] = record.formatting ? [record.formatting] : []
  for (const member of record.members) {
    const signatures = await readSignatures(runner, decryptedDevicePath(member.uuid)).catch(
      () => undefined,
    )
    if (signatures?.length === 0 && (await findMemberDisk(runner, member))) empty.push(member)
  }

  return empty
}

/**
 * Closes an encrypted disk, destroys its LUKS keys and wipes it for reuse. Skips the erasure if the
 * disk is missing.
 */
export async function eraseMember(
  { runner, step }: DriverContext,
  member: LuksMember,
): Promise<void> {
  await closeDisk(runner, member.uuid)
  const disk = await findMemberDisk(runner, member)
  if (!disk) return

  await eraseKeys(runner, disk)
  step('keys erased')
  await wipeWithPartitions(runner, disk)
}
