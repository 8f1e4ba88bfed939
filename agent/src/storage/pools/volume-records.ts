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
interface Keeper {
  readonly stateDirectory: string
}

/** Uids of the volumes that were created and not removed. */
export async function listRecords(keeper: Keeper, pool: PoolConfig): Promise<string[]> {
  const directory = recordsOf(keeper, pool)
  return (await wrapSystemErrors(`list ${directory}`, () => ifExists(readdir(directory)))) ?? []
}

/** Records that a volume exists; idempotent, and on the disk when it returns. */
export async function recordVolume(keeper: Keeper, pool: PoolConfig, uid: string): Promise<void> {
  const directory = recordsOf(keeper, pool)
  await wrapSystemErrors(`record volume ${uid}`, async () => {
    if ((await mkdir(directory, { recursive: true, mode: 0o700 })) !== undefined) {
      await syncDirectory(keeper.stateDirectory)
    }

    if (await createEmpty(join(directory, uid))) await syncDirectory(directory)
  })
}

/** Forgets a volume that was removed; idempotent. */
export async function forgetVolume(keeper: Keeper, pool: PoolConfig, uid: string): Promise<void> {
  const directory = recordsOf(keeper, pool)
  await wrapSystemErrors(`forget volume ${uid}`, async () => {
    if (await ifExists(unlink(join(directory, uid)).then(() => true))) {
      await syncDirectory(directory)
    }
  })
}

/** Forgets all volumes of a pool. */
export async function forgetVolumes(keeper: Keeper, pool: PoolConfig): Promise<void> {
  await rm(recordsOf(keeper, pool), { recursive: true, force: true })
}

function recordsOf(keeper: Keeper, pool: PoolConfig): string {
  return join(keeper.stateDirectory, `volumes-${pool.uid}`)
}

/** Whether the file was not there before. */
async function createEmpty(path: string): Promise<boolean> {
  try {
    await (await open(path, 'wx', 0o600)).close()
    return true
  } catch (error) {
    if (errnoOf(error) === 'EEXIST') return false
    throw error
  }
}
