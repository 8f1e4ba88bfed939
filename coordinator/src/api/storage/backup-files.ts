/** Relays the requests for a backup's files to the node that has it open. */
import { randomUUID } from 'node:crypto'
import { type BackupFile, BackupFileType, type BackupServiceService } from '@keelson/shared/api'
import {
  type BrowseAnswer,
  type BrowseRequest,
  type GuestFile,
  parseBrowseAnswer,
} from '@keelson/shared/backup-format'
import { type Code, KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { sleep } from '@keelson/shared/runtime'
import { stateFileRelay } from '../../controllers/index.ts'
import { type BackupJob, browseJobOf } from '../../kinds/index.ts'
import { authorizeMutation } from '../mutation.ts'
import type { CurrentTerm, Term } from '../term.ts'

type Ask = (request: BrowseRequest) => Promise<BrowseAnswer & { readonly data: Buffer }>

const TYPES: Readonly<Record<GuestFile['type'], BackupFileType>> = {
  File: BackupFileType.BACKUP_FILE_TYPE_FILE,
  Directory: BackupFileType.BACKUP_FILE_TYPE_DIRECTORY,
  Link: BackupFileType.BACKUP_FILE_TYPE_LINK,
  Other: BackupFileType.BACKUP_FILE_TYPE_OTHER,
}

const CHECK_MS = 500

/** The methods of BackupService for single files. */
export function backupFileHandlers(
  current: CurrentTerm,
): Pick<ServiceHandlers<typeof BackupServiceService>, 'browseBackup' | 'downloadBackupFile'> {
  const downloads = new Set<{ readonly backup: string }>()

  /** Both methods submit the command, which checks the backup and its tenant's state. */
  async function open(
    name: string,
    context: Parameters<typeof authorizeMutation>[1],
  ): Promise<{
    readonly term: Term
    readonly operation: string
    readonly job: BackupJob | undefined
  }> {
    const { submit, term } = authorizeMutation(current, context)
    const busy = Array.from(downloads, ({ backup }) => backup)
    const { outcome } = await submit('BrowseBackup', { name, busy })
    return { term, operation: outcome.operation ?? '', job: openJobOf(term, name) }
  }

  return {
    async browseBackup({ filesystem, name, pageToken, path }, context) {
      const { job, operation, term } = await open(name, context)
      const ask = job && asking(term, name, job, context.signal)
      const answer = await ask?.({ type: 'List', filesystem, path, after: pageToken })

      return {
        operation,
        isOpen: answer !== undefined,
        filesystems: answer?.filesystems ?? [],
        files: answer?.entries?.map(present) ?? [],
        nextPageToken: (answer?.hasMore && answer.entries?.at(-1)?.name) || '',
        isDirectory: answer?.hasMore !== undefined,
        needsFilesystem: answer !== undefined && answer.entries === undefined,
      }
    },

    async *downloadBackupFile({ filesystem, name, path }, context) {
      const { job, term } = await open(name, context)
      if (!job) throw new KeelsonError('FAILED_PRECONDITION', `backup "${name}" is not open yet`)

      const ask = asking(term, name, job, context.signal)
      const place = { filesystem, path }
      const { archive, entries: [file] = [] } = await ask({ type: 'Open', ...place })
      const download = { backup: name }
      downloads.add(download)

      try {
        yield { file: present(file!), data: Buffer.alloc(0), isComplete: false }

        const chunks = archive
          ? archiveChunks(ask, archive)
          : fileChunks(ask, place, file!.sizeBytes)

        for await (const data of chunks) yield { data, isComplete: false }
        yield { data: Buffer.alloc(0), isComplete: true }
      } finally {
        downloads.delete(download)

        // The client may be gone. If this fails too, the node drops the archive after a minute.
        const askAnyway = asking(term, name, job, new AbortController().signal)
        if (archive) void askAnyway({ type: 'CloseArchive', archive }).catch(() => undefined)
      }
    },
  }
}

function openJobOf({ pipeline: { state } }: Term, name: string): BackupJob | undefined {
  const backup = state.table('dataBackup').get(name)
  const job = backup && browseJobOf(state, backup)
  const isOnline = job && state.nodes.get(job.node)?.status.phase === 'Online'
  return isOnline && job.phase === 'Pending' && job.status.isOpen ? job : undefined
}

/** A request ends as soon as its job does, or its agent has restarted. */
function asking(term: Term, name: string, job: BackupJob, call: AbortSignal): Ask {
  const { clock, pipeline } = term
  const isOpen = (): boolean => openJobOf(term, name)?.uid === job.uid

  async function abortWhenClosed(end: AbortController): Promise<void> {
    while (isOpen()) await sleep(clock, CHECK_MS, end.signal)
    end.abort()
  }

  return async (request) => {
    const end = new AbortController()
    abortWhenClosed(end).catch(() => undefined)

    const message = { id: randomUUID(), json: JSON.stringify(request), data: new Uint8Array() }
    const reply = await stateFileRelay(pipeline, clock)
      .send(job.uid, message, AbortSignal.any([call, end.signal]))
      .finally(() => end.abort())
    if (!reply) {
      const problem = isOpen() ? 'does not answer' : 'has closed it, or is offline'
      throw new KeelsonError(
        'ABORTED',
        `the node that had backup "${name}" open ${problem}; try again`,
      )
    }

    const { error, ...answer } = parseBrowseAnswer(reply.json)
    if (!error) return { ...answer, data: Buffer.from(reply.data) }

    // UNAVAILABLE would send the client to another coordinator.
    const code = (error.code === 'UNAVAILABLE' ? 'ABORTED' : error.code) as Code
    throw new KeelsonError(code, error.message, { details: error.details })
  }
}

async function* archiveChunks(ask: Ask, archive: string): AsyncGenerator<Buffer> {
  for (;;) {
    const { data } = await ask({ type: 'ReadArchive', archive })
    if (data.length === 0) return

    yield data
  }
}

async function* fileChunks(
  ask: Ask,
  place: { readonly filesystem: string; readonly path: string },
  sizeBytes: number,
): AsyncGenerator<Buffer> {
  for (let offsetBytes = 0; offsetBytes < sizeBytes;) {
    const { data } = await ask({ type: 'Read', ...place, offsetBytes })
    offsetBytes += data.length

    if (data.length === 0 || offsetBytes > sizeBytes) {
      throw new KeelsonError(
        'DATA_LOSS',
        'the file does not have the length that its directory states',
      )
    }

    yield data
  }
}

function present({ modifiedAt, sizeBytes, type, ...file }: GuestFile): BackupFile {
  return {
    ...file,
    type: TYPES[type],
    sizeBytes: BigInt(sizeBytes),
    modifiedAt: new Date(modifiedAt),
  }
}
