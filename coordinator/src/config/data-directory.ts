/**
 * Opens and locks the coordinator's data directory, which contains:
 *
 *   lock        held while a coordinator runs here
 *   cluster-id  the cluster's ID, so that a missing store is not mistaken for a new cluster
 *   store/      the embedded store; also holds the certificate authority
 *   store-location.json  the store that the coordinator uses
 *   last-revision.json   how far that store has come
 */
import { existsSync } from 'node:fs'
import { chmod, mkdir, readFile, rename } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { acquireFileLock, type FileLock, writeFileDurably } from '@keelson/shared/exec'

/** A data directory that is open exclusively. */
export interface DataDirectory {
  readonly path: string
  readonly storePath: string
  /** The cluster that lives here; undefined before the first start. */
  readonly clusterId: string | undefined
  remember(clusterId: string): Promise<void>
  /** Whether there is an embedded store. */
  readonly hasStore: boolean
  /** Moves the store aside (never deletes it) and returns where to; undefined if there is none. */
  setStoreAside(now: number): Promise<string | undefined>
  close(): Promise<void>
}

/** A killed coordinator's lock needs a moment to go. */
const LOCK_WAIT_MS = 3_000

/** The cluster of a data directory, which need not be open; undefined before the first start. */
export async function readClusterId(directory: string): Promise<string | undefined> {
  const path = join(directory, 'cluster-id')
  return existsSync(path) ? (await readFile(path, 'utf8')).trim() : undefined
}

/** Opens and locks a data directory; FAILED_PRECONDITION if another process has it. */
export async function openDataDirectory(directory: string): Promise<DataDirectory> {
  const path = resolve(directory)
  await mkdir(path, { recursive: true, mode: 0o700 })
  await chmod(path, 0o700)

  const lock: FileLock = await acquireFileLock(join(path, 'lock'), { waitMs: LOCK_WAIT_MS })
  const storePath = join(path, 'store')
  const idPath = join(path, 'cluster-id')
  let clusterId = await readClusterId(path)
  return {
    path,
    storePath,
    get clusterId() {
      return clusterId
    },
    hasStore: existsSync(storePath),
    async remember(id) {
      await writeFileDurably(idPath, `${id}\n`)
      clusterId = id
    },
    async setStoreAside(now) {
      if (!existsSync(storePath)) return undefined

      const aside = `${storePath}.before-restore-${new Date(now).toISOString().replace(/[:.]/g, '')}`
      if (existsSync(aside)) throw new KeelsonError('ALREADY_EXISTS', `${aside} exists already`)

      await rename(storePath, aside)
      return aside
    },
    close: () => lock.release(),
  }
}
