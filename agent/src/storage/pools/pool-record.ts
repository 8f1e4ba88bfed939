/**
 * Records, outside a pool, that it was prepared on this node and where. A recorded pool that is
 * missing is never recreated, because it would look like a pool whose volumes are all gone.
 */
import { mkdir, readFile, unlink } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { syncDirectory, writeFileDurably } from '@keelson/shared/exec'
import { vanishedPoolError } from './checks.ts'
import type { PoolConfig } from './driver.ts'
import { ifExists, wrapSystemErrors } from './errno.ts'

const VERSION = 1

/** A pool that was prepared here and not removed. */
export interface PoolRecord {
  readonly version: number
  readonly path: string
  /** `removing` once the pool was found to be empty and its teardown has begun. */
  readonly phase: 'prepared' | 'removing'
}

/** Reads the record of a pool; undefined when it was never prepared here. */
export async function readPoolRecord(
  stateDirectory: string,
  pool: PoolConfig,
): Promise<PoolRecord | undefined> {
  return readJsonFile<PoolRecord>(recordPath(stateDirectory, pool))
}

/** Raises FAILED_PRECONDITION when the pool was prepared somewhere else. */
export function checkPoolRecord(pool: PoolConfig, record: PoolRecord | undefined): void {
  if (record === undefined || record.path === pool.path) return

  const problem = `pool ${pool.name} was prepared at ${record.path}, not at ${pool.path}`
  throw new KeelsonError('FAILED_PRECONDITION', problem)
}

/**
 * Guards the creation of a pool whose storage was not found. Throws FAILED_PRECONDITION if the pool
 * has existed before, because an empty replacement would hide the loss of its volumes.
 *
 * Either of two facts proves that it existed. The node's `record` is written before the coordinator
 * learns of the pool, and the coordinator's `provisioned` flag survives the loss of that record.
 */
export function requireNewPool(pool: PoolConfig, record: PoolRecord | undefined): void {
  if (pool.provisioned || record !== undefined) throw vanishedPoolError(pool)
}

/** Writes a pool's record durably. */
export async function writePoolRecord(
  stateDirectory: string,
  pool: PoolConfig,
  phase: PoolRecord['phase'],
): Promise<void> {
  const record: PoolRecord = { version: VERSION, path: pool.path, phase }
  await writeJsonFile(recordPath(stateDirectory, pool), record)
}

/** Deletes a pool's record, if there is one. */
export async function deletePoolRecord(stateDirectory: string, pool: PoolConfig): Promise<void> {
  const wasDeleted = await ifExists(unlink(recordPath(stateDirectory, pool)).then(() => true))
  if (wasDeleted) await syncDirectory(stateDirectory)
}

function recordPath(stateDirectory: string, pool: PoolConfig): string {
  return join(stateDirectory, `pool-${pool.uid}.json`)
}

/** The object in a JSON file, or undefined when there is no file; DATA_LOSS when it is damaged. */
export async function readJsonFile<T extends object>(path: string): Promise<T | undefined> {
  const text = await wrapSystemErrors(`read ${path}`, () => ifExists(readFile(path, 'utf8')))
  if (text === undefined) return undefined

  let cause: unknown
  try {
    const value: unknown = JSON.parse(text)
    if (typeof value === 'object' && value !== null) return value as T
  } catch (error) {
    cause = error
  }

  // Valid JSON that is not an object is damage too, and has no `cause`.
  throw new KeelsonError('DATA_LOSS', `${path} is damaged`, { cause })
}

/** Writes a file durably, and creates its directory if that is missing. */
export function writeJsonFile(path: string, value: object): Promise<void> {
  return wrapSystemErrors(`write ${path}`, async () => {
    await mkdir(dirname(path), { recursive: true, mode: 0o700 })
    await writeFileDurably(path, `${JSON.stringify(value)}\n`)
  })
}
