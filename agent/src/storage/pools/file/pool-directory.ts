/**
 * Creates, opens and removes a file pool's directory. A marker file identifies the pool, and the
 * agent's own record says that it was prepared here. A record without a marker means an unmounted
 * or lost file system: nothing is created then, because an empty directory would look like a pool
 * without volumes. The marker is written last and removed last.
 */
import { mkdir, readdir, realpath, rmdir, stat, unlink } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { assert, KeelsonError } from '@keelson/shared/errors'
import { syncDirectory, writeFileDurably } from '@keelson/shared/exec'
import { isFile } from '@keelson/shared/model'
import { checkUid, isOwnedBy, vanishedPoolError } from '../checks.ts'
import type { PoolConfig } from '../driver.ts'
import { errnoOf, ifExists, wrapSystemErrors } from '../errno.ts'
import {
  checkPoolRecord,
  deletePoolRecord,
  readJsonFile,
  readPoolRecord,
  requireNewPool,
  writePoolRecord,
} from '../pool-record.ts'
import type { FileContext } from './context.ts'
import { isEphemeral } from './ephemeral.ts'

/** Name of the marker file. */
export const MARKER_NAME = 'keelson-pool.json'
const VERSION = 1

/** Subdirectories of a pool; `records` holds an empty file per volume that was created. */
export const SUBDIRECTORIES = ['volumes', 'snapshots', 'records', 'incoming', 'trash'] as const

/** Real paths of a pool's root and subdirectories. */
export type PoolDirectory = Readonly<Record<'root' | (typeof SUBDIRECTORIES)[number], string>>

interface Marker {
  readonly version: number
  readonly uid: string
  readonly name: string
  readonly kind: string
  readonly clusterId: string
}

/**
 * Returns the paths of a prepared pool. Throws FAILED_PRECONDITION if the marker file, which
 * identifies the pool in its directory, is missing or names another pool.
 */
export async function openPoolDirectory(pool: PoolConfig): Promise<PoolDirectory> {
  const marker = await readMarker(pool)
  if (marker === undefined) throw vanishedPoolError(pool)

  checkMarker(pool, marker)
  return poolPaths(await realpath(pool.path))
}

/** Creates a new pool's directory, or verifies an existing pool's. Leaves other files alone. */
export async function preparePoolDirectory(
  context: FileContext,
  pool: PoolConfig,
): Promise<PoolDirectory> {
  checkPool(pool)
  await checkIsDirectory(pool)

  // The record, in the agent's state directory, says that the pool was prepared on this node. The
  // marker, in the pool's directory, says which pool the directory belongs to.
  const record = await readPoolRecord(context.stateDirectory, pool)
  const marker = await readMarker(pool)
  if (marker !== undefined) checkMarker(pool, marker)

  checkPoolRecord(pool, record)

  if (marker === undefined) {
    // A known pool without a marker has lost its file system, and must not be recreated empty.
    requireNewPool(pool, record)
    await createPoolDirectory(context, pool)
  }

  const directory = poolPaths(await realpath(pool.path))
  if (record?.phase === 'removing') {
    // An interrupted removal may have deleted subdirectories.
    await createSubdirectories(directory)
  } else {
    // Throws DATA_LOSS if a subdirectory is missing.
    for (const subdirectory of SUBDIRECTORIES) {
      await listPoolSubdirectory(pool, directory, subdirectory)
    }
  }

  if (record?.phase !== 'prepared') await writePoolRecord(context.stateDirectory, pool, 'prepared')

  context.step('pool recorded')
  return directory
}

/**
 * Creates a new pool's directory and subdirectories. The marker file that identifies the pool is
 * written last, so that a crash never leaves a marked but incomplete pool.
 */
async function createPoolDirectory(context: FileContext, pool: PoolConfig): Promise<void> {
  await checkNotInsidePool(pool)
  await checkNotEphemeral(context, pool)
  await wrapSystemErrors(`create pool directory ${pool.path}`, () =>
    mkdir(pool.path, { recursive: true, mode: 0o700 }),
  )

  const directory = poolPaths(await realpath(pool.path))
  await createSubdirectories(directory)
  await syncDirectory(dirname(directory.root))
  context.step('pool created')

  const { uid, name, kind, clusterId } = pool
  const marker: Marker = { version: VERSION, uid, name, kind, clusterId }
  await wrapSystemErrors(`mark pool directory ${pool.path}`, () =>
    writeFileDurably(join(directory.root, MARKER_NAME), `${JSON.stringify(marker)}\n`),
  )
  context.step('pool marked')
}

/**
 * Removes the pool's subdirectories, the marker file that identifies it, and the node's record of
 * it, after `ensureEmpty` has checked and cleaned the pool. If the pool was never prepared, nothing
 * changes. If its storage has vanished, throws unless the administrator has declared it `lost`.
 */
export async function removePoolDirectory(
  context: FileContext,
  pool: PoolConfig,
  ensureEmpty: (directory: PoolDirectory) => Promise<void>,
  lost: boolean,
): Promise<void> {
  const record = await readPoolRecord(context.stateDirectory, pool)
  const marker = await readMarker(pool)
  if (marker === undefined) {
    // A marker is expected only if the pool was prepared and its removal has not begun.
    const hasVanished = record !== undefined && record.phase !== 'removing'
    if (hasVanished && !lost) throw vanishedPoolError(pool)
    return deletePoolRecord(context.stateDirectory, pool)
  }

  checkMarker(pool, marker)

  const directory = poolPaths(await realpath(pool.path))
  // A removal that resumes after a crash skips `ensureEmpty`, which needs subdirectories that may
  // already be gone. That is safe, because only empty subdirectories are removed below.
  if (record?.phase !== 'removing') await ensureEmpty(directory)

  await writePoolRecord(context.stateDirectory, pool, 'removing')
  context.step('pool removal recorded')

  for (const subdirectory of SUBDIRECTORIES) await removeIfEmpty(directory[subdirectory])
  context.step('pool emptied')

  await wrapSystemErrors(`unmark pool directory ${pool.path}`, () =>
    unlink(join(directory.root, MARKER_NAME)),
  )
  await syncDirectory(directory.root)
  context.step('pool unmarked')

  await deletePoolRecord(context.stateDirectory, pool)
}

/** Lists a subdirectory in name order. Throws DATA_LOSS if it was removed outside Keelson. */
export async function listPoolSubdirectory(
  pool: PoolConfig,
  directory: PoolDirectory,
  subdirectory: (typeof SUBDIRECTORIES)[number],
): Promise<string[]> {
  const names = await wrapSystemErrors(`list ${directory[subdirectory]}`, () =>
    ifExists(readdir(directory[subdirectory])),
  )
  if (names !== undefined) return names.sort()
  throw new KeelsonError(
    'DATA_LOSS',
    `pool ${pool.name} has lost its directory ${directory[subdirectory]}`,
  )
}

/**
 * Throws unless the pool is a file pool with a valid UID and a normalized absolute path other than
 * `/`.
 */
function checkPool(pool: PoolConfig): void {
  assert(isFile(pool.kind), `the file driver keeps no ${pool.kind} pools`)
  checkUid('pool', pool.uid)
  if (pool.path !== '/' && resolve(pool.path) === pool.path) return

  const path = JSON.stringify(pool.path)
  const problem = `pool path ${path} is not a normalized absolute path`
  throw new KeelsonError('INVALID_ARGUMENT', problem)
}

/**
 * Throws FAILED_PRECONDITION unless the directory's marker file describes this pool, in a supported
 * layout.
 */
function checkMarker(pool: PoolConfig, marker: Marker): void {
  const refuse = (problem: string) => {
    throw new KeelsonError('FAILED_PRECONDITION', `pool directory ${pool.path} ${problem}`)
  }

  if (marker.version !== VERSION) refuse(`has layout version ${marker.version}, not ${VERSION}`)

  if (!isOwnedBy(pool, marker.uid, marker.clusterId)) {
    refuse(`belongs to pool ${marker.name} (${marker.uid}) of cluster ${marker.clusterId}`)
  }

  if (marker.kind !== pool.kind) refuse(`is of kind ${marker.kind}, not ${pool.kind}`)
}

async function checkIsDirectory(pool: PoolConfig): Promise<void> {
  const stats = await wrapSystemErrors(`look at ${pool.path}`, () => ifExists(stat(pool.path)))
  if (stats === undefined || stats.isDirectory()) return
  throw new KeelsonError('FAILED_PRECONDITION', `pool path ${pool.path} is not a directory`)
}

/** Rejects a pool path whose data would be lost when the agent's container is replaced. */
async function checkNotEphemeral({ stateDirectory }: FileContext, pool: PoolConfig): Promise<void> {
  if (!(await isEphemeral(pool.path, stateDirectory))) return

  const problem = `pool path ${pool.path} is inside the agent's container and would be lost with it`
  const example = join(dirname(stateDirectory), 'pools', pool.name)
  throw new KeelsonError('FAILED_PRECONDITION', problem, {
    details: [`mount it from the node with a hostPath volume, or use ${example}`],
  })
}

/** Rejects nested pools: the outer pool would treat the inner pool's files as orphans. */
async function checkNotInsidePool(pool: PoolConfig): Promise<void> {
  for (let ancestor = dirname(pool.path); ; ancestor = dirname(ancestor)) {
    if (await ifExists(stat(join(ancestor, MARKER_NAME)))) {
      const problem = `pool directory ${pool.path} lies inside the pool at ${ancestor}`
      throw new KeelsonError('FAILED_PRECONDITION', problem)
    }

    if (ancestor === dirname(ancestor)) return
  }
}

async function createSubdirectories(directory: PoolDirectory): Promise<void> {
  for (const subdirectory of SUBDIRECTORIES) {
    await wrapSystemErrors(`create ${directory[subdirectory]}`, () =>
      mkdir(directory[subdirectory], { recursive: true, mode: 0o700 }),
    )
  }

  await syncDirectory(directory.root)
}

function poolPaths(root: string): PoolDirectory {
  return {
    root,
    volumes: join(root, 'volumes'),
    snapshots: join(root, 'snapshots'),
    records: join(root, 'records'),
    incoming: join(root, 'incoming'),
    trash: join(root, 'trash'),
  }
}

async function readMarker(pool: PoolConfig): Promise<Marker | undefined> {
  return readJsonFile<Marker>(join(pool.path, MARKER_NAME))
}

/** Removes a directory unless it still contains files. */
async function removeIfEmpty(path: string): Promise<void> {
  try {
    await rmdir(path)
  } catch (error) {
    if (!['ENOENT', 'ENOTEMPTY', 'EEXIST'].includes(errnoOf(error) ?? '')) throw error
  }
}
