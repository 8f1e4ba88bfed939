/** Checks the workstation's input of a restore, before any server is contacted. */
import { createReadStream } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { ARCHIVE_LOG_FILE, ARCHIVE_NODE_FILE, parseArchiveKey } from '@keelson/shared/archive'
import { KeelsonError } from '@keelson/shared/errors'
import { exists } from '@keelson/shared/exec'
import { unreadableFileError } from '../../../errors/index.ts'
import type { ArchiveCopy } from '../../../servers/index.ts'

/** Absolute paths. */
export interface RestoreFiles {
  readonly backupFile: string | undefined
  /** A backup will do. */
  readonly keyFile?: string | undefined
  readonly archiveDirectories?: readonly string[]
}

/** Enough for a key. */
const START_BYTES = 4096

/** Returns the local archives. Only the coordinator's program can check a backup's records. */
export async function readLocalInput(files: RestoreFiles): Promise<ArchiveCopy[]> {
  const { archiveDirectories = [], backupFile, keyFile } = files
  if (keyFile) {
    const start = await readStart(keyFile)
    if (!isLikeBackup(start)) parseArchiveKey(start, keyFile)
  }

  if (backupFile && !isLikeBackup(await readStart(backupFile))) {
    throw new KeelsonError('INVALID_ARGUMENT', `${backupFile} is not a backup of a cluster state`, {
      details: ['an archive key goes after --key-file, and a server is named as ssh://HOST'],
    })
  }

  return Promise.all(archiveDirectories.map(readLocalArchive))
}

function readStart(path: string): Promise<string> {
  return text(createReadStream(path, { end: START_BYTES })).catch((cause) => {
    throw unreadableFileError(path, cause)
  })
}

function isLikeBackup(start: string): boolean {
  return start.startsWith('{')
}

async function readLocalArchive(directory: string): Promise<ArchiveCopy> {
  const read = (name: string): Promise<Buffer> =>
    readFile(join(directory, name)).catch((cause) => {
      throw unreadableFileError(join(directory, name), cause)
    })

  const node = (await read(ARCHIVE_NODE_FILE)).toString().trim()
  const hasLog = await exists(join(directory, ARCHIVE_LOG_FILE))
  return { node, log: hasLog ? await read(ARCHIVE_LOG_FILE) : Buffer.alloc(0) }
}
