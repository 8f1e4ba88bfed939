/** Reads a node's archive from its directory, or from a copy of that. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ARCHIVE_DIRECTORY, ARCHIVE_LOG_FILE, ARCHIVE_NODE_FILE } from '@keelson/shared/archive'
import { KeelsonError } from '@keelson/shared/errors'
import type { NodeArchive } from './replay.ts'

/** Raises NOT_FOUND for a directory that is no archive, and UNAVAILABLE if it cannot be read. */
export async function readArchiveDirectory(directory: string): Promise<NodeArchive> {
  const node = (await readIfPresent(join(directory, ARCHIVE_NODE_FILE)))?.toString().trim()
  if (!node) {
    throw new KeelsonError('NOT_FOUND', `${directory} is not the archive of a node`, {
      details: [
        `it lacks the file "${ARCHIVE_NODE_FILE}"`,
        `copy the whole directory "${ARCHIVE_DIRECTORY}" from the agent's data directory`,
      ],
    })
  }

  return { node, log: await readIfPresent(join(directory, ARCHIVE_LOG_FILE)) }
}

function readIfPresent(path: string): Promise<Buffer | undefined> {
  return readFile(path).catch((cause: NodeJS.ErrnoException) => {
    if (cause.code === 'ENOENT' || cause.code === 'ENOTDIR') return undefined
    throw new KeelsonError('UNAVAILABLE', `cannot read ${path}`, { cause })
  })
}
