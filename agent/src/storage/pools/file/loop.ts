/**
 * Attaches, grows and detaches loop devices with losetup, and inspects them through /sys/block
 * without a child process. A loop is ours only if its backing file is inside our pool (see
 * pool-loops.ts), so two agents, or an agent and a person, never touch each other's.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { constants, type FileHandle, open, writeFile } from 'node:fs/promises'
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import { formatSize } from '@keelson/shared/model'
import { type Clock, sleep } from '@keelson/shared/runtime'
import { errnoOf } from '../errno.ts'

/** An attached loop device. */
export interface LoopDevice {
  /** `/dev/loop3`. */
  readonly path: string
  /** Where the backing file is now; the kernel follows renames. */
  readonly backingFile: string
  /** The path as the kernel shows it, which may belong to another mount namespace. */
  readonly kernelPath: string
  /** The backing file was deleted, but its data remains until the device is detached. */
  readonly backingDeleted: boolean
  readonly sizeBytes: number
  readonly directIo: boolean
  /**
   * Read-write over the whole file, as the agent attaches it; others are for external inspection.
   */
  readonly regular: boolean
}

const DELETED_SUFFIX = ' (deleted)'
const SECTOR_BYTES = 512
const TOOL_LIMITS = { timeoutMs: 60_000, stallMs: 30_000 } as const

/** All attached loop devices on the node whose backing file satisfies `isWanted`. */
export function findLoops(isWanted: (backingFile: string) => boolean): LoopDevice[] {
  const names = readdirSync('/sys/block').filter((name) => /^loop\d+$/.test(name))
  const wanted = names.filter((name) => {
    const backing = readBacking(name)
    return backing !== undefined && isWanted(backing.backingFile)
  })

  return wanted.map(readLoop).filter((loop) => loop !== undefined)
}

/** The loop device at a path such as `/dev/loop3`, or undefined when nothing is attached to it. */
export function readLoopAt(devicePath: string): LoopDevice | undefined {
  const name = /^\/dev\/(loop\d+)$/.exec(devicePath)?.[1]
  return name === undefined ? undefined : readLoop(name)
}

/**
 * Reads the backing file's path of a loop device such as `loop3`, and whether that file was
 * deleted. Returns undefined if the device is not attached.
 */
function readBacking(name: string): Pick<LoopDevice, 'backingFile' | 'backingDeleted'> | undefined {
  const text = readAttribute(name, 'loop/backing_file')
  if (text === undefined) return undefined

  const backingDeleted = text.endsWith(DELETED_SUFFIX)
  return {
    backingDeleted,
    backingFile: backingDeleted ? text.slice(0, -DELETED_SUFFIX.length) : text,
  }
}

/**
 * Reads a loop device such as `loop3` from sysfs; undefined if it is detached, even during the
 * read.
 */
function readLoop(name: string): LoopDevice | undefined {
  const backing = readBacking(name)
  const attributes = ['size', 'ro', 'loop/offset', 'loop/sizelimit', 'loop/dio']
  const texts = attributes.map((attribute) => readAttribute(name, attribute))
  const [size, readOnly, offset, sizeLimit, directIo] = texts.map(Number)
  if (backing === undefined || texts.includes(undefined)) return undefined
  return {
    ...backing,
    // The two paths differ only after `findPoolLoops` has corrected `backingFile`.
    kernelPath: backing.backingFile,
    path: `/dev/${name}`,
    sizeBytes: (size ?? 0) * SECTOR_BYTES,
    directIo: directIo === 1,
    // Read-write over the whole file, which is how the agent attaches volumes.
    regular: readOnly === 0 && offset === 0 && sizeLimit === 0,
  }
}

/**
 * One sysfs attribute without its final newline; undefined once the device is detached. The kernel
 * answers from memory, so a synchronous read is ten times faster than an asynchronous one.
 */
function readAttribute(name: string, attribute: string): string | undefined {
  try {
    const text = readFileSync(`/sys/block/${name}/${attribute}`, 'utf8')
    return text.endsWith('\n') ? text.slice(0, -1) : text
  } catch (error) {
    if (['ENOENT', 'ENXIO', 'ENODEV'].includes(errnoOf(error) ?? '')) return undefined
    throw error
  }
}

/**
 * Attaches a file. The sector size is fixed at 512, because file systems and partition tables made
 * with one size are unreadable with another and the kernel's own choice depends on the disk below.
 * Direct I/O is requested. If it is unsupported, as on a disk with 4096-byte sectors, the kernel
 * attaches the file without it.
 */
export async function attachLoop(
  runner: CommandRunner,
  backingFile: string,
  signal: AbortSignal | undefined,
): Promise<LoopDevice> {
  const { stdout } = await runner.run({
    file: 'losetup',
    args: ['--find', '--show', '--sector-size', '512', '--direct-io=on', '--', backingFile],
    ...TOOL_LIMITS,
    failureCode: 'FAILED_PRECONDITION',
    signal,
  })

  const path = stdout.trim()
  const loop = readLoopAt(path)
  if (loop?.backingFile === backingFile) return loop

  // The agent finds its loop devices by their backing file. It would not find this device, and
  // would attach the file again on each retry. Two devices over one file corrupt it, so detach.
  await runner.run({ file: 'losetup', args: ['--detach', path], ...TOOL_LIMITS })

  const actualFile = loop === undefined ? 'nothing' : loop.backingFile
  const problem = `${path} was attached to ${backingFile}, but the kernel shows ${actualFile}`
  throw new KeelsonError('FAILED_PRECONDITION', problem)
}

/** Resizes a loop device to the current size of its backing file. */
export async function growLoop(
  runner: CommandRunner,
  loop: LoopDevice,
  signal: AbortSignal | undefined,
): Promise<LoopDevice> {
  await runner.run({
    file: 'losetup',
    args: ['--set-capacity', loop.path],
    ...TOOL_LIMITS,
    failureCode: 'FAILED_PRECONDITION',
    signal,
  })

  return readLoopAt(loop.path) ?? loop
}

/**
 * Opens a loop device exclusively and returns the handle. While the handle is open, the device
 * cannot be mounted, used by another block device or given another backing file.
 *
 * Returns `in-use` if the device is already held exclusively, and `gone` if it has been detached or
 * attached to another file since `loop` was read.
 */
export async function claimDevice(loop: LoopDevice): Promise<FileHandle | 'in-use' | 'gone'> {
  const claim = await openExclusively(loop.path)
  if (claim === undefined) return 'in-use'

  const hasSameFile = readLoopAt(loop.path)?.kernelPath === loop.kernelPath
  if (hasSameFile) return claim

  await claim.close()
  return 'gone'
}

/** Opens a block device with O_EXCL; undefined if it is mounted or otherwise held exclusively. */
async function openExclusively(path: string): Promise<FileHandle | undefined> {
  try {
    return await open(path, constants.O_RDONLY | constants.O_EXCL)
  } catch (error) {
    if (errnoOf(error) === 'EBUSY') return undefined
    throw error
  }
}

/**
 * Detaches a loop device and closes `claim`, the exclusive handle from `claimDevice`. Returns false
 * if another process still has the device open after two seconds, which is enough for udev's
 * probes.
 */
export async function detachLoop(
  runner: CommandRunner,
  clock: Clock,
  loop: LoopDevice,
  claim: FileHandle,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  // Request the detach while the exclusive handle is open, so that no mount can come in between.
  // The kernel only flags an open device, and detaches it when the last handle is closed.
  try {
    const args = ['--detach', loop.path]
    const failureCode = 'FAILED_PRECONDITION'
    await runner.run({ file: 'losetup', args, ...TOOL_LIMITS, failureCode, signal })
  } finally {
    await claim.close()
  }

  for (let waits = 0; waits < 100; waits++) {
    const current = readLoopAt(loop.path)
    const isDetachedOrReused = current?.kernelPath !== loop.kernelPath
    if (isDetachedOrReused) return true

    await sleep(clock, 20, signal)
  }

  return false
}

/** Writes everything the device has accepted through to the backing file's disk. */
export async function flushDevice(loop: LoopDevice): Promise<void> {
  const device = await open(loop.path, 'r')
  try {
    await device.sync()
  } finally {
    await device.close()
  }
}

/** Writes a device has completed since it was attached, and those under way. */
export interface WriteCounters {
  readonly writeCount: number
  readonly writtenBytes: number
  readonly discardCount: number
  readonly inFlightCount: number
}

/**
 * Enables write accounting on one of the agent's devices. A previous user of the device number may
 * have disabled it, and the setting outlives the attachment.
 */
export async function enableWriteAccounting(loop: LoopDevice): Promise<void> {
  const name = loop.path.slice('/dev/'.length)
  if (readAttribute(name, 'queue/iostats') === '0') {
    await writeFile(`/sys/block/${name}/queue/iostats`, '1')
  }
}

/** Reads the device's write counters; undefined if it is detached or I/O accounting is off. */
export function readWriteCounters(loop: LoopDevice): WriteCounters | undefined {
  const name = loop.path.slice('/dev/'.length)
  const text = readAttribute(name, 'stat')
  const isAccountingOn = readAttribute(name, 'queue/iostats') === '1'
  return isAccountingOn && text !== undefined ? parseWriteCounters(text) : undefined
}

/** Fields of /sys/block/<device>/stat, in the order of Documentation/block/stat.rst. */
export function parseWriteCounters(stat: string): WriteCounters {
  const fields = stat.trim().split(/\s+/).map(Number)
  return {
    writeCount: fields[4] ?? 0,
    writtenBytes: (fields[6] ?? 0) * SECTOR_BYTES,
    inFlightCount: fields[8] ?? 0,
    discardCount: fields[11] ?? 0,
  }
}

/**
 * Compares two samples of a loop device's write counters. Returns an empty list if the device was
 * certainly not written in between, and otherwise a message about the possible writes.
 */
export function describeWrites(
  loop: Pick<LoopDevice, 'path'>,
  before: WriteCounters | undefined,
  after: WriteCounters | undefined,
): string[] {
  if (before === undefined || after === undefined) {
    return [`${loop.path} was detached or stopped counting its writes`]
  }

  const writeCount = after.writeCount - before.writeCount
  const discardCount = after.discardCount - before.discardCount
  if (writeCount === 0 && discardCount === 0 && after.inFlightCount === 0) return []

  const writtenBytes = formatSize(after.writtenBytes - before.writtenBytes)
  return [
    `${writeCount} writes of ${writtenBytes} and ${discardCount} discards to ${loop.path}, ` +
      `${after.inFlightCount} requests under way`,
  ]
}
