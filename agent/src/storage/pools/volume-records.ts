/**
 * Keeps an empty marker file for each volume that was created on this node and not deleted. Without
 * it, a manually destroyed volume would look like one that is yet to be created.
 */
import { mkdir, open, readdir, rm, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { syncDirectory } from '@keelson/shared/exec'
import type { PoolConfig } from './driver.ts'
import { errnoOf, ifExists, wrapSystemErrors } from './errno.ts'

/** Where a driver keeps its records. */
interface RecordContext {
  readonly stateDirectory: string
}

/** Uids of the volumes that were created and not removed. */
export async function listRecords(context: RecordContext, pool: PoolConfig): Promise<string[]> {
  const directory = recordDirectory(context, pool)
  return (await wrapSystemErrors(`list ${directory}`, () => ifExists(readdir(directory)))) ?? []
}

/** Durably records that a volume exists; idempotent. */
export async function recordVolume(
  context: RecordContext,
  pool: PoolConfig,
  uid: string,
): Promise<void> {
  const directory = recordDirectory(context, pool)
  await wrapSystemErrors(`record volume ${uid}`, async () => {
    const isNewDirectory = (await mkdir(directory, { recursive: true, mode: 0o700 })) !== undefined
    if (isNewDirectory) await syncDirectory(context.stateDirectory)

    if (await createIfMissing(join(directory, uid))) await syncDirectory(directory)
  })
}

/** Deletes a removed volume's record; idempotent. */
export async function forgetVolume(
  context: RecordContext,
  pool: PoolConfig,
  uid: string,
): Promise<void> {
  const directory = recordDirectory(context, pool)
  await wrapSystemErrors(`forget volume ${uid}`, async () => {
    const wasDeleted = await ifExists(unlink(join(directory, uid)).then(() => true))
    if (wasDeleted) await syncDirectory(directory)
  })
}

/** Deletes all volume records of a pool. */
export async function forgetVolumes(context: RecordContext, pool: PoolConfig): Promise<void> {
  await rm(recordDirectory(context, pool), { recursive: true, force: true })
}

function recordDirectory(context: RecordContext, pool: PoolConfig): string {
  return join(context.stateDirectory, `volumes-${pool.uid}`)
}

/** Creates an empty file. Returns false if the file already exists. */
async function createIfMissing(path: string): Promise<boolean> {
  try {
    await (await open(path, 'wx', 0o600)).close()
    return true
  } catch (error) {
    if (errnoOf(error) === 'EEXIST') return false
    throw error
  }
}
