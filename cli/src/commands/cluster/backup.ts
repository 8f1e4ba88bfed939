/** `keelson cluster backup create`: back up the cluster state to a file. */
import { open, rename, rm } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { ClusterServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { exists, syncDirectory } from '@keelson/shared/exec'
import { duration, exactSize } from '../../output/index.ts'
import { outcomeView } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  negatable,
  type Session,
  streamEnd,
  toggle,
} from '../../verb/index.ts'

/** `cluster backup create`. */
export const backup = defineVerb({
  name: 'create',
  summary: 'back up the cluster state to a file',
  description:
    'Takes a consistent online backup, without volume data. The file appears only once it is ' +
    "complete and synced. It contains the cluster's private keys, so only its owner can read " +
    'it.',
  args: { file: argument('file to write', 'file') },
  flags: {
    force: toggle('replace the file if it exists'),
    images: negatable('leave out the files of uploaded images'),
  },
  examples: [
    'cluster backup create keelson.backup',
    'cluster backup create nightly.backup --force',
  ],
  async run({ args: { file }, flags: { force, images }, session }) {
    const path = resolve(session.terminal.directory, file)
    if (!force && (await exists(path))) {
      throw new KeelsonError('ALREADY_EXISTS', `${file} exists`, {
        details: ['use --force to overwrite the file'],
      })
    }

    const { sizeBytes, resourceVersion } = await saveBackup(session, file, images)
    const json = {
      file: path,
      sizeBytes: String(sizeBytes),
      resourceVersion: String(resourceVersion),
    }

    const outcome = `written: ${exactSize(sizeBytes)}, revision ${resourceVersion}`
    await session.print({ ...outcomeView(file, outcome, json), names: [`file/${path}`] })
  },
})

/** Writes a backup of the cluster state. The file appears only when it is complete. */
export async function saveBackup(
  session: Session,
  file: string,
  includeImages: boolean = false,
): ReturnType<typeof receive> {
  const path = resolve(session.terminal.directory, file)
  const partial = `${path}.partial`
  try {
    const received = await receive(session, partial, includeImages)
    await rename(partial, path)
    await syncDirectory(dirname(path))
    return received
  } catch (error) {
    await rm(partial, { force: true })
    if (error instanceof KeelsonError) throw error
    throw new KeelsonError('UNKNOWN', `cannot write ${file}`, { cause: error })
  }
}

/** Writes the stream to a new file and syncs it; a leftover of an earlier try is replaced. */
async function receive(
  session: Session,
  path: string,
  includeImages: boolean,
): Promise<{ readonly sizeBytes: number; readonly resourceVersion: bigint }> {
  const client = await session.client()
  const { progress } = session
  const end = streamEnd(session)
  await rm(path, { force: true })

  const file = await open(path, 'wx', 0o600)
  let sizeBytes = 0
  let resourceVersion = 0n
  try {
    for await (const piece of client.stream(
      ClusterServiceService.backupCluster,
      { includeImages },
      end,
    )) {
      await file.appendFile(piece.data)
      sizeBytes += piece.data.length
      resourceVersion = piece.resourceVersion
      progress.show(`received ${exactSize(sizeBytes)}`)
    }

    await file.sync()
  } catch (error) {
    if (!end.aborted) throw error

    const { timeoutMs } = session
    throw new KeelsonError(
      'DEADLINE_EXCEEDED',
      `the backup did not finish within ${duration(timeoutMs)}`,
    )
  } finally {
    progress.clear()
    await file.close()
  }

  if (sizeBytes === 0) throw new KeelsonError('DATA_LOSS', 'the coordinator sent an empty backup')
  return { sizeBytes, resourceVersion }
}
