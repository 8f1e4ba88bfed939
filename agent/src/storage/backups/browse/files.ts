/** Answers the requests for a backup's files from a VM that has its disks. */
import { randomUUID } from 'node:crypto'
import { constants } from 'node:fs'
import {
  type BrowseAnswer,
  type BrowseRequest,
  FILE_CHUNK_BYTES,
  type GuestFile,
} from '@keelson/shared/backup-format'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import type { Clock } from '@keelson/shared/runtime'
import type { Filesystems } from './filesystems.ts'
import type { Guestfish } from './guestfish.ts'
import { escapeName, parsePath } from './names.ts'

/** An answer with its data. */
export type Answer = BrowseAnswer & { readonly data?: Buffer }

/** A running VM with the backup's disks. */
export interface OpenDisks {
  readonly fish: Guestfish
  readonly filesystems: Filesystems
}

interface Archive {
  readonly id: string
  readonly chunks: AsyncGenerator<Buffer>
  readAt: number
}

const PAGE_ENTRIES = 200
/** An archive keeps the VM busy, so one that its client does not read gives way after this time. */
const ARCHIVE_PATIENCE_MS = 60_000
const LATEST_TIME_MS = Date.UTC(9999, 0)

const TYPES: Readonly<Record<number, GuestFile['type']>> = {
  [constants.S_IFREG]: 'File',
  [constants.S_IFDIR]: 'Directory',
  [constants.S_IFLNK]: 'Link',
}

/** Calls must not overlap. `open` gives the running VM, or starts one. */
export function createFileServer(
  open: () => Promise<OpenDisks>,
  clock: Clock,
): (request: BrowseRequest) => Promise<Answer> {
  let archive: Archive | undefined

  async function closeArchive(): Promise<void> {
    const { chunks } = archive ?? {}
    archive = undefined
    await chunks?.return(undefined)
  }

  async function readArchive(id: string): Promise<Answer> {
    if (archive?.id !== id) {
      throw new KeelsonError(
        'ABORTED',
        'the download has paused for too long, or its node has restarted',
      )
    }

    const data = await nextChunk(archive.chunks).catch((error) => {
      archive = undefined
      throw error
    })

    if (data.length === 0) archive = undefined
    else archive.readAt = clock.now()
    return { data }
  }

  return async (request) => {
    if (request.type === 'ReadArchive') return readArchive(request.archive)

    if (request.type === 'CloseArchive') {
      if (archive?.id === request.archive) await closeArchive()
      return {}
    }

    if (archive && clock.now() - archive.readAt < ARCHIVE_PATIENCE_MS) {
      throw new KeelsonError(
        'ABORTED',
        'a directory is being downloaded from this backup; try again then',
      )
    }

    await closeArchive()

    const { filesystems, fish } = await open()
    const hasToChoose = request.filesystem === '' && !filesystems.hasDefault
    if (request.type === 'List' && hasToChoose) return { filesystems: [...filesystems.all] }

    await filesystems.select(request.filesystem)

    if (request.type === 'Read') {
      const range = [String(FILE_CHUNK_BYTES), String(request.offsetBytes)]
      return { data: await fish.run('pread', parsePath(request.path), ...range) }
    }

    const path = await resolve(fish, request.path)
    const file = await describe(fish, path)
    if (request.type === 'List') {
      const page =
        file.type === 'Directory' ? await list(fish, path, request.after) : { entries: [file] }

      return { ...page, filesystems: [...filesystems.all] }
    }

    if (file.type === 'File') return { entries: [file] }

    // A device or pipe would be the VM's own, and may never end.
    if (file.type !== 'Directory') {
      throw new KeelsonError('FAILED_PRECONDITION', 'the path is neither a file nor a directory')
    }

    const chunks = fish.stream(
      'tar-out',
      path,
      '-',
      'numericowner:true',
      'xattrs:true',
      'acls:true',
    )

    archive = { id: randomUUID(), chunks, readAt: clock.now() }
    return { entries: [file], archive: archive.id }
  }
}

async function nextChunk(chunks: AsyncGenerator<Buffer>): Promise<Buffer> {
  const parts: Buffer[] = []
  for (let lengthBytes = 0; lengthBytes < FILE_CHUNK_BYTES / 2;) {
    const { done, value } = await chunks.next()
    if (done) break

    parts.push(value)
    lengthBytes += value.length
  }

  return Buffer.concat(parts)
}

/** Follows links within the guest's tree. `tar` would follow them out of it. */
async function resolve(fish: Guestfish, text: string): Promise<Buffer> {
  try {
    return (await fish.run('realpath', parsePath(text))).subarray(0, -1)
  } catch (error) {
    const isMissing =
      isCode(error, 'FAILED_PRECONDITION') &&
      /(No such file or directory|Not a directory)$/.test(error.message)

    throw isMissing
      ? new KeelsonError('NOT_FOUND', `the backup has no ${escapeName(parsePath(text))}`)
      : error
  }
}

async function describe(fish: Guestfish, path: Buffer): Promise<GuestFile> {
  const stat = (await fish.run('lstatns', path)).toString()
  const field = (name: string, max: number): number =>
    Math.min(max, Number(new RegExp(`^st_${name}: (\\d+)$`, 'm').exec(stat)?.[1] ?? 0))

  const mode = field('mode', 0xffff)
  const type = TYPES[mode & constants.S_IFMT] ?? 'Other'
  const target = type === 'Link' ? (await fish.run('readlink', path)).subarray(0, -1) : undefined

  return {
    name: escapeName(path.subarray(path.lastIndexOf('/') + 1)),
    type,
    sizeBytes: field('size', Number.MAX_SAFE_INTEGER),
    modifiedAt: 1_000 * field('mtime_sec', LATEST_TIME_MS / 1_000),
    mode: mode & 0o7777,
    ownerUid: field('uid', 0xffff_ffff),
    ownerGid: field('gid', 0xffff_ffff),
    linkTarget: target ? escapeName(target.subarray(0, 1024)) : '',
  }
}

async function list(fish: Guestfish, directory: Buffer, after: string): Promise<Answer> {
  const last = parsePath(after).toString('latin1', 1)
  const names = (await fish.run('ls0', directory, '-'))
    .toString('latin1')
    .split('\0')
    .filter((name) => name > last && !name.includes('/'))
    .sort()

  const entries: GuestFile[] = []
  for (const name of names.slice(0, PAGE_ENTRIES)) {
    entries.push(
      await describe(fish, Buffer.concat([directory, Buffer.from(`/${name}`, 'latin1')])),
    )
  }

  return { entries, hasMore: names.length > PAGE_ENTRIES }
}
