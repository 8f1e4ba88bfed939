/** The reader process: restores one disk of a backup, or serves all of them over NBD. */
import { once } from 'node:events'
import { chmod } from 'node:fs/promises'
import { createServer } from 'node:net'
import { json } from 'node:stream/consumers'
import type { ManifestDisk } from '@keelson/shared/backup-format'
import { KeelsonError } from '@keelson/shared/errors'
import { openReader, type RepositoryReader } from '@keelson/shared/restic'
import { openBlockDevice } from '../../transfer/index.ts'
import { readManifest, requireLayers } from '../manifests.ts'
import { type BackupDisk, openDisk, readDisk } from './layers.ts'
import { type NbdExport, serveNbd } from './nbd.ts'
import { encodeError, type ReaderMessage, type ReaderRequest } from './protocol.ts'
import { type StartPhase, writeDisk } from './write-disk.ts'

/** Does what standard input asks for, and returns the exit code. */
export async function serveReaderRequest(): Promise<number> {
  const { backup, repository, target, work } = (await json(process.stdin)) as ReaderRequest
  try {
    const reader = await openReader(target, repository)
    const { disks } = await readManifest(reader, await reader.snapshots(), backup)

    if (work.type === 'Serve') await serve(await openDisks(reader, disks), work.socket)
    else await restore(reader, disks, work)
    return 0
  } catch (error) {
    report({ type: 'Failed', error: encodeError(error) })
    return 1
  }
}

function report(message: ReaderMessage): void {
  process.stdout.write(`${JSON.stringify(message)}\n`)
}

async function openDisks(
  reader: RepositoryReader,
  disks: readonly ManifestDisk[],
): Promise<BackupDisk[]> {
  await requireLayers(reader, disks)
  return Promise.all(disks.map((disk) => openDisk(reader, disk)))
}

const startPhase: StartPhase = (activity, totalBytes) => {
  let doneBytes = 0

  const add = (bytes: number): void => {
    doneBytes += bytes
    report({ type: 'Progress', activity, doneBytes, totalBytes })
  }

  add(0)
  return add
}

async function restore(
  reader: RepositoryReader,
  disks: readonly ManifestDisk[],
  { disk: wanted, isZeroed, path }: Extract<ReaderRequest['work'], { type: 'Write' }>,
): Promise<void> {
  const [disk] = await openDisks(
    reader,
    disks.filter(({ name }) => name === wanted),
  )
  if (!disk) throw new KeelsonError('NOT_FOUND', `the backup has no disk "${wanted}"`)

  await using device = await openBlockDevice(path, 'exclusive')
  await writeDisk(disk, device, isZeroed, startPhase)
}

async function serve(disks: readonly BackupDisk[], path: string): Promise<void> {
  const exportOf = (disk: BackupDisk): NbdExport => ({
    sizeBytes: disk.sizeBytes,
    // NBD carries only an error number, so the cause goes to the agent.
    read: (buffer, offsetBytes) =>
      readDisk(disk, buffer, offsetBytes).catch((error) => {
        report({ type: 'ReadFailed', error: encodeError(error) })
        throw error
      }),
  })

  const exports = new Map(disks.map((disk, index) => [String(index), exportOf(disk)]))
  const server = createServer((socket) => void serveNbd(socket, exports)).listen(path)
  server.maxConnections = 2 * disks.length
  await once(server, 'listening')

  // Only root can enter its directory, so a client needs it mounted into its sandbox.
  await chmod(path, 0o666)
  report({ type: 'Serving', disks: disks.map(({ name }) => name) })
  await once(server, 'close')
}
