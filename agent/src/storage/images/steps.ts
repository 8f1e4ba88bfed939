/**
 * Gets images, checks them, and writes them to volumes that were made for nothing else. Whoever
 * clones such a volume waits until this host says that all of the image is on it.
 */

import { mkdir, open, realpath, rename, stat, unlink } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { ImageVolume } from '@keelson/shared/node-items'
import type { Clock } from '@keelson/shared/runtime'
import { type DriverHost, describeError, type StepContext } from '../../reconcile/index.ts'
import { findHolders } from '../pools/index.ts'
import type { ImageShelf } from './cache.ts'
import { download } from './download.ts'
import { HEAD_BYTES, type ImageFacts, inspectImage } from './inspect.ts'

/** What the steps need. */
export interface ImagesHost extends Pick<DriverHost, 'deviceDirectory' | 'readUpload' | 'runner'> {
  readonly clock: Clock
  readonly shelf: ImageShelf
}

/** Where an image comes from. */
export interface ImageSource {
  /** Empty for a file that was uploaded to the coordinator. */
  readonly url: string
  /** SHA-256 or SHA-512 in hexadecimal. */
  readonly checksum: string
}

const HOUR_MS = 3_600_000
const STALL_MS = 120_000
/** Limits the time that a crafted image can keep qemu-img busy. */
const CHECK_MS = 600_000

/** Downloads and verifies an image. An invalid file is recorded as refused. */
export async function fetchImage(
  host: ImagesHost,
  uid: string,
  source: ImageSource,
  call: StepContext,
): Promise<void> {
  const { clock, shelf } = host
  const { checksum } = source
  const path = `${shelf.pathOf(uid)}.part`
  const known = (await shelf.read()).get(uid)
  const { refusal: _, ...before } = known?.checksum === checksum ? known : { checksum, written: [] }
  await mkdir(dirname(path), { recursive: true, mode: 0o700 })
  try {
    const facts = await getFile(host, path, source, call)
    await rename(path, shelf.pathOf(uid))
    await shelf.write(uid, { ...before, facts })
  } catch (error) {
    if (!isCode(error, 'DATA_LOSS') && !isCode(error, 'INVALID_ARGUMENT')) throw error
    await unlink(path)
    await shelf.write(uid, {
      ...before,
      refusal: { message: describeError(error), at: clock.now() },
    })
  }
}

/** Gets the file and looks at it; raises DATA_LOSS or INVALID_ARGUMENT if it is not the image. */
async function getFile(
  { readUpload, runner }: ImagesHost,
  path: string,
  { checksum, url }: ImageSource,
  { onProgress, signal }: StepContext,
): Promise<ImageFacts> {
  const onPercent = (percent: number) => onProgress(`being downloaded: ${percent} %`)
  await download({ url, readUpload, checksum, path, signal, onProgress: onPercent })
  onProgress('being checked')
  const facts = await readFacts(path)
  if (facts.format === 'qcow2') await checkImage(runner, path, signal)
  return facts
}

async function readFacts(path: string): Promise<ImageFacts> {
  await using file = await open(path)
  const head = Buffer.alloc(HEAD_BYTES)
  const { bytesRead } = await file.read(head, 0, HEAD_BYTES, 0)
  return inspectImage(head.subarray(0, bytesRead), (await file.stat()).size)
}

/** Of a file that was cut short qemu-img makes a disk with holes, and says nothing. */
async function checkImage(runner: CommandRunner, path: string, signal: AbortSignal): Promise<void> {
  const tool = ['qemu-img', 'check', '-f', 'qcow2', '--output=json', path]
  const { exitCode, stderr, stdout } = await runner.run({
    file: 'prlimit',
    args: ['--as=2147483648', '--', ...tool],
    signal,
    timeoutMs: CHECK_MS,
    acceptExitCodes: [0, 1, 2, 3],
  })
  // 3 is for space that nobody uses.
  if (exitCode === 0 || exitCode === 3) return
  const { corruptions } = exitCode === 2 ? JSON.parse(stdout) : { corruptions: undefined }
  const why = corruptions === undefined ? stderr.trim() : `${corruptions} of its parts are missing`
  throw new KeelsonError('DATA_LOSS', `the image is damaged or truncated: ${why}`)
}

/** Writes a verified image to a cache volume. */
export async function writeImage(
  { deviceDirectory, runner, shelf }: ImagesHost,
  uid: string,
  volume: ImageVolume,
  { onProgress, signal }: StepContext,
): Promise<void> {
  const notes = (await shelf.read()).get(uid)!
  const device = join(deviceDirectory, volume.name)
  const target = await realpath(device).catch(() => '')
  if (target === '') throw new KeelsonError('UNAVAILABLE', `waits for volume ${volume.name}`)
  if (!(await stat(target)).isBlockDevice())
    throw new KeelsonError('FAILED_PRECONDITION', `${device} is not a block device`)
  const [holder] = await findHolders(target)
  if (holder !== undefined)
    throw new KeelsonError('UNAVAILABLE', `volume ${volume.name} is in use: ${holder}`)
  onProgress(`being written to ${volume.name}`)
  const args = ['convert', '-n', '-t', 'none', '-f', notes.facts!.format, '-O', 'raw']
  await runner.run({
    file: 'qemu-img',
    args: [...args, shelf.pathOf(uid), target],
    signal,
    timeoutMs: 24 * HOUR_MS,
    stallMs: STALL_MS,
    failureCode: 'UNAVAILABLE',
  })
  await shelf.write(uid, { ...notes, written: [...notes.written, volume.uid] })
}
