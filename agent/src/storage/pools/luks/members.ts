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

/** The members that are present but not open, under their current paths. */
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

/** Encrypts and opens a disk, and returns the new record. Starts over after a crash. */
export async function addMember(
  context: DriverContext,
  pool: PoolConfig,
  record: LuksRecord,
  { disk, key }: { readonly disk: string; readonly key: string },
): Promise<LuksRecord> {
  const { runner } = context
  const header = await readHeader(runner, disk)
  const ownUuid = header?.label === pool.uid ? header.uuid : undefined
  const isUnfinished = ownUuid !== undefined && ownUuid === record.formatting?.uuid
  const member: LuksMember = { disk, uuid: ownUuid ?? randomUUID() }

  // A disk with any other header of this pool is not formatted: it is a member that was absent
  // when the record was rebuilt.
  if (ownUuid === undefined || isUnfinished) {
    await closeDisk(runner, member.uuid)
    const wipe = isUnfinished || Boolean(pool.wipe && record.initialDisks?.includes(disk))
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

/** The disks that are known to hold nothing. A locked or unreadable member may hold data. */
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

/** Destroys a member's keys and leaves its disk free. */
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
