/**
 * Checks that disks are free for a pool, and wipes them, for all drivers. A disk in use is never
 * taken; one with only old signatures is taken if the administrator allows it.
 */
import { constants, open, readdir, readFile, realpath, stat } from 'node:fs/promises'
import { basename, dirname, isAbsolute, join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import { sleep, systemClock } from '@keelson/shared/runtime'
import { readDeviceBytes } from './device-size.ts'
import { errnoOf, wrapSystemErrors } from './errno.ts'
import { describeHolders, findLastingOpeners } from './holders.ts'
import { describeGroupUse } from './lvm/disk-use.ts'

const TOOL_LIMITS = { timeoutMs: 60_000, stallMs: 30_000 } as const

/** An on-disk signature of a file system, volume manager or partition table. */
export interface DiskSignature {
  /** As blkid names it, such as `ext4`, `LVM2_member` or `gpt`. */
  readonly type: string
  readonly offsetBytes: number
}

export interface DiskCheckOptions {
  /** Accept disks with signatures, because the caller is going to erase them. */
  readonly wipe: boolean
  readonly signal?: AbortSignal | undefined
}

/**
 * Throws unless every disk is free: present, writable, without partitions, holders, mounts or
 * openers, and, unless `wipe`, without signatures. Changes nothing. Returns kernel paths such as
 * `/dev/sdb`, in the given order. Errors: INVALID_ARGUMENT for a duplicate or a path that is not a
 * block device; FAILED_PRECONDITION naming the disk and the obstacle, with the reason `in-use` if
 * it is in use.
 */
export async function checkDisksFree(
  runner: CommandRunner,
  disks: readonly string[],
  options: DiskCheckOptions,
): Promise<string[]> {
  const devices: string[] = []
  for (const disk of disks) {
    options.signal?.throwIfAborted()
    const device = await resolveDisk(disk)
    if (devices.includes(device)) {
      throw new KeelsonError(
        'INVALID_ARGUMENT',
        `disk ${describeDisk(disk, device)} is named twice`,
      )
    }

    devices.push(device)
    await checkUnused(disk, device)

    const signatures = await readSignatures(runner, device, options.signal)
    if (signatures.length > 0 && !options.wipe) throw notEmptyError(disk, device, signatures)

    await checkVolumeGroupUnused(runner, disk, device, signatures)
  }

  return devices
}

/**
 * Erases the signatures of an unused disk; other data remains but is unreachable. Throws
 * FAILED_PRECONDITION if the disk is in use or a signature remains.
 */
export async function wipeDisk(
  runner: CommandRunner,
  disk: string,
  signal?: AbortSignal,
): Promise<void> {
  const device = await resolveDisk(disk)
  await checkUnused(disk, device)
  await checkVolumeGroupUnused(runner, disk, device, await readSignatures(runner, device, signal))

  const remaining = await eraseSignatures(runner, device, signal)
  if (remaining.length > 0) throw notEmptyError(disk, device, remaining)
}

/**
 * Erases the signatures and partitions of a disk, so that the disk counts as free again. Throws
 * FAILED_PRECONDITION if the disk or a partition is in use, or if a signature remains.
 */
export async function wipeWithPartitions(
  runner: CommandRunner,
  disk: string,
  signal?: AbortSignal,
): Promise<void> {
  const device = await resolveDisk(disk)
  const partitions = (await listPartitions(device)).map((name) => join(dirname(device), name))

  // Check every device before erasing any. A VM does not open its disk exclusively, so any process
  // that keeps a device open, even read-only, blocks the wipe. The checks take each path twice: as
  // the name for messages, and as the device.
  for (const path of [device, ...partitions]) {
    await checkUnclaimed(path, path)
    const openers = await findLastingOpeners(systemClock, path)
    if (openers.length > 0) throw inUseError(path, path, openers)

    await checkVolumeGroupUnused(runner, path, path, await readSignatures(runner, path, signal))
  }

  // Those checks can take seconds, in which a device that passed them may have been mounted.
  for (const path of [device, ...partitions]) await checkUnclaimed(path, path)

  // Erase the partitions' signatures before the partition table. Otherwise they would reappear as
  // soon as a new table had the same layout.
  for (const partition of partitions) {
    const remaining = await eraseSignatures(runner, partition, signal)
    // A partition table nested in a partition may remain: it disappears with that partition.
    const dataSignatures = remaining.filter(({ type }) => !PARTITION_TABLE_TYPES.has(type))
    if (dataSignatures.length > 0) throw notEmptyError(partition, partition, dataSignatures)
  }

  const remaining = await eraseSignatures(runner, device, signal)
  if (remaining.length > 0) throw notEmptyError(disk, device, remaining)

  // The hardware inventory recognizes a free disk by the zeros at both ends.
  await wrapSystemErrors(`write zeros to ${describeDisk(disk, device)}`, () => zeroDiskEnds(device))
  await dropStalePartitions(runner, device, signal)
}

const REREAD_ATTEMPTS = 10
const REREAD_PAUSE_MS = 200

/**
 * Makes the kernel forget the partitions of an erased disk, in case wipefs's own rescan failed.
 * Retries, because the kernel refuses a rescan while a partition is open, even for a probe.
 */
async function dropStalePartitions(
  runner: CommandRunner,
  device: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const args = ['--rereadpt', device]
  const failureCode = 'FAILED_PRECONDITION'

  for (let attempt = 1; (await listPartitions(device)).length > 0; attempt++) {
    try {
      await runner.run({ file: 'blockdev', args, ...TOOL_LIMITS, failureCode, signal })
      return
    } catch (error) {
      if (attempt === REREAD_ATTEMPTS) throw error

      await sleep(systemClock, REREAD_PAUSE_MS, signal)
    }
  }
}

const ZEROED_END_BYTES = 1024 * 1024

/** Durably overwrites the first and last `ZEROED_END_BYTES` of a disk with zeros. */
async function zeroDiskEnds(device: string): Promise<void> {
  const sizeBytes = await readDeviceBytes(device)
  const zeros = Buffer.alloc(Math.min(ZEROED_END_BYTES, sizeBytes))
  await using file = await open(device, constants.O_RDWR | constants.O_EXCL)
  for (const start of [0, sizeBytes - zeros.length]) await file.write(zeros, 0, zeros.length, start)
  await file.sync()
}

/** Partition table types, as blkid names them. */
const PARTITION_TABLE_TYPES: ReadonlySet<string> = new Set(['dos', 'gpt', 'PMBR'])

/** Erases a device's signatures, and returns any that remain. */
async function eraseSignatures(
  runner: CommandRunner,
  device: string,
  signal: AbortSignal | undefined,
): Promise<DiskSignature[]> {
  // Erasing one signature can reveal another.
  for (let tries = 0; tries < 3; tries++) {
    if ((await readSignatures(runner, device, signal)).length === 0) return []

    const args = ['--all', '--', device]
    const failureCode = 'FAILED_PRECONDITION'
    await runner.run({ file: 'wipefs', args, ...TOOL_LIMITS, failureCode, signal })
  }

  return readSignatures(runner, device, signal)
}

/** The signatures on a block device, by offset. */
export async function readSignatures(
  runner: CommandRunner,
  device: string,
  signal?: AbortSignal,
): Promise<DiskSignature[]> {
  const { stdout } = await runner.run({
    file: 'wipefs',
    args: ['--json', '--', device],
    ...TOOL_LIMITS,
    failureCode: 'FAILED_PRECONDITION',
    signal,
  })

  return parseSignatures(stdout)
}

/** Reads the output of `wipefs --json`, which is empty for a device without signatures. */
export function parseSignatures(text: string): DiskSignature[] {
  if (text.trim() === '') return []

  const { signatures } = JSON.parse(text) as { signatures: { type: string; offset: string }[] }
  return signatures
    .map(({ type, offset }) => ({ type, offsetBytes: Number(offset) }))
    .sort((a, b) => a.offsetBytes - b.offsetBytes)
}

/**
 * Resolves a disk's configured path, which may be a symlink, to its kernel path, such as
 * `/dev/sdb`.
 */
async function resolveDisk(disk: string): Promise<string> {
  if (!isAbsolute(disk)) {
    throw new KeelsonError('INVALID_ARGUMENT', `disk ${JSON.stringify(disk)} is not a path`)
  }

  const device = await wrapSystemErrors(`find disk ${disk}`, () => realpath(disk))
  const stats = await wrapSystemErrors(`look at disk ${disk}`, () => stat(device))
  if (stats.isBlockDevice()) return device
  throw new KeelsonError('INVALID_ARGUMENT', `disk ${disk} is not a block device`)
}

/**
 * Throws if the disk has partitions or is held exclusively. `disk` is the configured path, used in
 * messages, and `device` is the kernel path that it resolves to.
 */
async function checkUnused(disk: string, device: string): Promise<void> {
  const name = describeDisk(disk, device)
  const partitions = await listPartitions(device)
  if (partitions.length > 0) {
    throw new KeelsonError('FAILED_PRECONDITION', `disk ${name} has partitions`, {
      reason: 'in-use',
      details: [
        ...partitions.map((partition) => `partition /dev/${partition}`),
        'partitions are never removed automatically; delete them manually if they are unused',
      ],
    })
  }

  await checkUnclaimed(disk, device)
}

/**
 * Throws unless the kernel path `device` can be opened exclusively for writing. `disk` is the
 * configured path, used in messages.
 */
async function checkUnclaimed(disk: string, device: string): Promise<void> {
  const name = describeDisk(disk, device)
  try {
    // Mounts, swap, device mapper, RAID and ZFS all hold their devices exclusively.
    const claim = await open(device, constants.O_RDWR | constants.O_EXCL)
    await claim.close()
  } catch (error) {
    if (errnoOf(error) !== 'EBUSY') {
      // Rethrow any other failure as a KeelsonError that names the disk.
      return wrapSystemErrors(`open disk ${name}`, () => Promise.reject(error))
    }

    throw inUseError(disk, device, await describeHolders(device))
  }
}

/**
 * Throws if the disk is an LVM physical volume whose volume group is in use: the group has
 * Keelson's tags or an active LV, even if that LV is on another disk.
 */
async function checkVolumeGroupUnused(
  runner: CommandRunner,
  disk: string,
  device: string,
  signatures: readonly DiskSignature[],
): Promise<void> {
  if (!signatures.some(({ type }) => type === 'LVM2_member')) return

  const uses = await describeGroupUse(runner, device)
  if (uses.length > 0) throw inUseError(disk, device, uses)
}

function inUseError(disk: string, device: string, details: readonly string[]): KeelsonError {
  const problem = `disk ${describeDisk(disk, device)} is in use`
  return new KeelsonError('FAILED_PRECONDITION', problem, { reason: 'in-use', details })
}

/** Kernel names of a disk's partitions, such as `sdb1`. */
async function listPartitions(device: string): Promise<string[]> {
  const directory = `/sys/class/block/${basename(device)}`
  const entries = await readdir(directory).catch(() => [])
  const partitions: string[] = []
  for (const entry of entries) {
    if (!entry.startsWith(basename(device))) continue

    // Only a partition has this sysfs attribute, which holds its number.
    const number = await readFile(`${directory}/${entry}/partition`, 'utf8').catch(() => undefined)
    if (number !== undefined) partitions.push(entry)
  }

  return partitions.sort()
}

/**
 * The error for a disk with existing signatures. The message names the first, and the details list
 * the rest.
 */
function notEmptyError(
  disk: string,
  device: string,
  signatures: readonly DiskSignature[],
): KeelsonError {
  const descriptions = signatures.map(({ type, offsetBytes }) => `${type} at offset ${offsetBytes}`)
  const problem = `disk ${describeDisk(disk, device)} is not empty: it has ${descriptions[0]}`
  return new KeelsonError('FAILED_PRECONDITION', problem, {
    details: [...descriptions.slice(1), "create the pool with wipe to destroy the disk's contents"],
  })
}

/** Names a disk in messages: its configured path, plus its kernel path if that differs. */
function describeDisk(disk: string, device: string): string {
  return disk === device ? disk : `${disk} (${device})`
}
