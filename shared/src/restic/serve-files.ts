/** Performs a coordinator's file requests in a directory target; see `relayed-files.ts`. */
import { dirname } from 'node:path'
import { buffer } from 'node:stream/consumers'
import * as v from 'valibot'
import { STATE_REPOSITORY } from '../backup-format/index.ts'
import { errorChain } from '../errors/index.ts'
import { type Chunks, streamTool } from '../exec/index.ts'
import type { BackupTargetAccess } from '../node-items/index.ts'
import { BackupError, explainFailure } from './errors.ts'
import {
  type FileAnswer,
  type FileRequest,
  fileRequest,
  type RelayMessage,
} from './relayed-files.ts'
import {
  deleteFile,
  deletePartialPacks,
  evictFile,
  hashFile,
  listFiles,
  listTarget,
  locate,
  moveFile,
  requireTarget,
  runOnFile,
} from './target.ts'

/** The target of a relay, and what ends the relay. */
interface Served {
  readonly target: BackupTargetAccess
  readonly signal: AbortSignal
}

const STALL_MS = 60_000

/** Answers one request. A failure is an answer too. */
export async function serveFileRequest(
  served: Served,
  request: RelayMessage,
): Promise<RelayMessage> {
  let answer: FileAnswer
  try {
    answer = await perform(served, v.parse(fileRequest, JSON.parse(request.json)), request.data)
  } catch (error) {
    const { details, failure, message } =
      error instanceof BackupError ? error : new BackupError('Other', errorChain(error))

    answer = { error: { failure, message, details: [...details] } }
  }

  const { data = new Uint8Array(), ...fields } = answer
  return { json: JSON.stringify(fields), data }
}

async function perform(
  served: Served,
  request: FileRequest,
  data: Uint8Array,
): Promise<FileAnswer> {
  const { signal, target } = served
  const { path } = request

  switch (request.type) {
    case 'List':
      return { names: await listTarget(target, path, signal) }
    case 'ListFiles':
      return { sizes: [...(await listFiles(target, path, signal))] }
    case 'Hash':
      await evictFile(target, path, signal)
      return { sha256: await hashFile(target, path, signal) }
    case 'Delete':
      await deleteFile(target, path, signal)
      return {}
    case 'DeletePartialPacks':
      await deletePartialPacks(target, path, signal)
      return {}
    case 'Move':
      await moveFile(target, path, request.to, signal)
      return {}
    case 'Read':
      return readChunk(served, request)
    case 'Write':
      await writeChunk(served, request, data)
      return {}
  }
}

async function readChunk(
  served: Served,
  { lengthBytes, offsetBytes, path }: Extract<FileRequest, { type: 'Read' }>,
): Promise<FileAnswer> {
  const size = await runOnFile(served.target, ['stat', '--format=%s'], path, served.signal)
  if (size === '') return {}

  const range = ['iflag=skip_bytes,count_bytes', `skip=${offsetBytes}`, `count=${lengthBytes}`]
  const data = await copy(served, [`if=${locate(served.target, path)}`, ...range])
  return { sizeBytes: Number(size), data }
}

async function writeChunk(
  served: Served,
  { isLast, offsetBytes, path }: Extract<FileRequest, { type: 'Write' }>,
  data: Uint8Array,
): Promise<void> {
  const { signal, target } = served
  if (offsetBytes === 0) {
    // Under the mount point of a missing share, the directories would be made on the node's disk.
    await requireTarget(target, signal)

    for (const directory of new Set([STATE_REPOSITORY, dirname(path)])) {
      await runOnFile(target, ['mkdir', '--parents', '--mode=700'], directory, signal)
    }
  }

  // restic names its own unfinished files like this, and ignores them.
  const partial = `${path}-tmp-relay`
  const position = ['oflag=seek_bytes', `seek=${offsetBytes}`, 'conv=fsync']
  await copy(served, [`of=${locate(target, partial)}`, ...position], [Buffer.from(data)])
  if (!isLast) return

  await moveFile(target, partial, path, signal)
  await runOnFile(target, ['sync'], dirname(path), signal)

  // Reading the backup back must show what the share has stored.
  await evictFile(target, path, signal)
}

/** Uses a process, because a hung NFS mount would block this process's I/O threads for good. */
function copy(
  { signal, target }: Served,
  args: readonly string[],
  input?: Chunks,
): Promise<Buffer> {
  return buffer(
    streamTool({
      file: 'dd',
      args: [...args, 'bs=64K', 'status=none'],
      input,
      signal,
      stallMs: STALL_MS,
      explain: (failure) => explainFailure(failure, target.location),
    }),
  )
}
