/**
 * Locates, zeroes and copies the block devices of logical volumes, and checks whether they are in
 * use.
 */
import { readFileSync } from 'node:fs'
import { constants, open, realpath } from 'node:fs/promises'
import { basename } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { formatSize } from '@keelson/shared/model'
import type { CallOptions, CopyProgress } from '../driver.ts'
import { errnoOf, ifExists } from '../errno.ts'
import { parseWriteCounters } from '../file/loop.ts'
import { describeHolders } from '../holders.ts'
import type { LvmContext } from './context.ts'

const DAY_MS = 86_400_000
/** Small enough for prompt cancellation, large enough to keep the disks busy. */
const ZERO_STEP_BYTES = 64 * 1024 * 1024
const LONG_LIMITS = { timeoutMs: 7 * DAY_MS, stallMs: 600_000 } as const

/** Path of a volume's device; its last part is the volume's name. */
export function devicePath(group: string, name: string): string {
  return `/dev/${group}/${name}`
}

/** Resolves an LV to its kernel device, such as `/dev/dm-3`; undefined while it is inactive. */
export async function readKernelDevice(group: string, name: string): Promise<string | undefined> {
  return ifExists(realpath(devicePath(group, name)))
}

/** The error for a volume in use, with the holders in the details. */
export async function deviceInUse(
  group: string,
  lvName: string,
  volumeName: string,
): Promise<KeelsonError> {
  const device = await readKernelDevice(group, lvName)
  return new KeelsonError('FAILED_PRECONDITION', `volume ${volumeName} is in use`, {
    reason: 'in-use',
    details: device === undefined ? [] : await describeHolders(device),
  })
}

/** Whether the device is held exclusively, for example by a mount or by DRBD. */
export async function isClaimed(group: string, name: string): Promise<boolean> {
  try {
    const claim = await ifExists(
      open(devicePath(group, name), constants.O_RDONLY | constants.O_EXCL),
    )

    await claim?.close()
    return false
  } catch (error) {
    if (errnoOf(error) === 'EBUSY') return true
    throw error
  }
}

/** Durably zeroes a device from `offsetBytes` up to `sizeBytes`. */
export async function zeroDevice(
  context: LvmContext,
  path: string,
  {
    offsetBytes,
    sizeBytes: endBytes,
  }: { readonly offsetBytes: number; readonly sizeBytes: number },
  options: CallOptions,
): Promise<void> {
  if (offsetBytes >= endBytes) return

  const range = ['--offset', String(offsetBytes), '--length', String(endBytes - offsetBytes)]
  const args = ['--zeroout', '--step', String(ZERO_STEP_BYTES), ...range, path]
  const totalBytes = endBytes - offsetBytes

  const onProgress = (progress: CopyProgress): void => {
    const note = `zeroed ${formatSize(progress.copiedBytes)} of ${formatSize(totalBytes)}`
    options.onProgress?.({ ...progress, note })
  }

  await withProgress(context, path, totalBytes, { onProgress }, () =>
    runLongCommand(context, 'blkdiscard', args, options),
  )

  // blkdiscard does not flush the disk's write cache.
  await using device = await open(path, 'r+')
  await device.sync()
}

/** Durably copies a whole device to the start of another. `sizeBytes` only scales the progress. */
export async function copyDevice(
  context: LvmContext,
  source: string,
  target: string,
  sizeBytes: number,
  options: CallOptions,
): Promise<void> {
  const flags = ['bs=4M', 'iflag=direct', 'oflag=direct', 'conv=fsync', 'status=none']
  const args = [`if=${source}`, `of=${target}`, ...flags]
  await withProgress(context, target, sizeBytes, options, () =>
    runLongCommand(context, 'dd', args, options),
  )
}

async function runLongCommand(
  context: LvmContext,
  file: string,
  args: readonly string[],
  { signal }: CallOptions,
): Promise<void> {
  await context.runner.run({ file, args, ...LONG_LIMITS, failureCode: 'INTERNAL', signal })
}

/**
 * Runs `work`, which writes to the device at `path`. Meanwhile reports every second how many bytes
 * the kernel has written to that device since the start.
 */
async function withProgress(
  context: LvmContext,
  path: string,
  totalBytes: number,
  { onProgress }: CallOptions,
  work: () => Promise<void>,
): Promise<void> {
  if (onProgress === undefined) return work()

  const name = basename(await realpath(path))
  const initialBytes = readWrittenBytes(name)

  const report = () => {
    const writtenBytes = readWrittenBytes(name) - initialBytes
    onProgress({ copiedBytes: Math.min(writtenBytes, totalBytes), totalBytes })
    timer = context.clock.after(1_000, report)
  }

  let timer = context.clock.after(0, report)
  try {
    await work()
  } finally {
    timer.cancel()
  }
}

/** The total bytes written to a block device such as `dm-3`; 0 if its counters are unreadable. */
function readWrittenBytes(device: string): number {
  try {
    return parseWriteCounters(readFileSync(`/sys/block/${device}/stat`, 'utf8')).writtenBytes
  } catch {
    // Progress is best effort. The writing command reports any problem with the device.
    return 0
  }
}
