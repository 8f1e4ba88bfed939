/**
 * Gets images, checks them, and writes them to volumes that were made for nothing else. Whoever
 * clones such a volume waits until this host says that all of the image is on it.
 */
import { mkdir, open, realpath, rename, stat, unlink } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { Clock } from '@keelson/shared/runtime'
import {
  describeError,
  type Maker,
  type MakerCall,
  type RoomHost,
  type SeenItem,
} from '../../reconcile/index.ts'
import { findHolders } from '../pools/index.ts'
import type { ImageShelf, Notes } from './cache.ts'
import { download } from './download.ts'
import { HEAD_BYTES, type ImageFacts, inspectImage } from './inspect.ts'
import { type ImageSpec, type ImageStatus, type ImageVolume, readImageSpec } from './spec.ts'

/** The kind of all items that are images. */
export const KIND = 'image'

/** What images are made with. */
export interface ImagesHost extends Pick<RoomHost, 'readUpload'> {
  readonly runner: CommandRunner
  readonly clock: Clock
  readonly shelf: ImageShelf
  /** Where the devices of volumes are. */
  readonly deviceDirectory: string
  /** Whether there is a qemu-img. */
  readonly isAble: () => boolean
}

interface SeenImage extends SeenItem {
  readonly notes: Notes
  readonly hasFile: boolean
}

type ImageStep =
  | { readonly type: 'Fetch'; readonly uid: string; readonly spec: ImageSpec }
  | { readonly type: 'Write'; readonly uid: string; readonly volume: ImageVolume }
  | { readonly type: 'Remove'; readonly uid: string }

const HOUR_MS = 3_600_000
/** A file that is not the image is not got again so soon: it may have gigabytes. */
const REFUSED_MS = HOUR_MS
const STALL_MS = 120_000
/** An image that is made to keep tools busy does not get far. */
const CHECK_MS = 600_000

/** The maker of images. */
export function imageMaker(host: ImagesHost): Maker<SeenImage, ImageStep> {
  const { clock, shelf } = host
  return {
    kind: KIND,
    isAble: host.isAble,
    async observe() {
      const all = [...(await shelf.read())].map(async ([uid, notes]) => {
        const hasFile = await shelf.hasFile(uid)
        const { at = 0, message = '' } = notes.refusal ?? {}
        const isRefused = clock.now() < at + REFUSED_MS
        const trouble = isRefused && { trouble: { phase: 'Failed' as const, message } }
        return [uid, { notes, hasFile, status: statusOf(notes), ...trouble }] as const
      })
      return new Map(await Promise.all(all))
    },
    plan({ intent, spec, uid }, seen) {
      if (intent === 'Absent') return seen && { type: 'Remove', uid }
      const image = readImageSpec(spec)
      const isKnown = seen?.notes.checksum === image.checksum
      const volume = image.volumes.find((one) => !isKnown || !seen.notes.written.includes(one.uid))
      if (!isKnown || !seen.notes.facts || (volume && !seen.hasFile))
        // The same file again would be refused again.
        return isKnown && seen.trouble ? undefined : { type: 'Fetch', uid, spec: image }
      return volume && { type: 'Write', uid, volume }
    },
    async perform(step, call) {
      if (step.type === 'Remove') return shelf.remove(step.uid)
      if (step.type === 'Fetch') return fetchImage(host, step.uid, step.spec, call)
      return writeImage(host, step.uid, step.volume, call)
    },
    stop: async () => undefined,
  }
}

function statusOf({ facts, written }: Notes): ImageStatus {
  return { format: '', sizeBytes: 0, ...facts, written }
}

async function fetchImage(
  host: ImagesHost,
  uid: string,
  spec: ImageSpec,
  call: MakerCall,
): Promise<void> {
  const { clock, shelf } = host
  const { checksum } = spec
  const path = `${shelf.pathOf(uid)}.part`
  const known = (await shelf.read()).get(uid)
  const { refusal: _, ...before } = known?.checksum === checksum ? known : { checksum, written: [] }
  await mkdir(dirname(path), { recursive: true, mode: 0o700 })
  try {
    const facts = await getFile(host, path, spec, call)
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
  { checksum, url }: ImageSpec,
  { onProgress, signal }: MakerCall,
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

async function writeImage(
  { deviceDirectory, runner, shelf }: ImagesHost,
  uid: string,
  volume: ImageVolume,
  { onProgress, signal }: MakerCall,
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
