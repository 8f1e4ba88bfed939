/**
 * Persists an encrypted pool's member disks and encryption state on the node. This record decides
 * which disks may be formatted.
 */
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { PoolConfig } from '../driver.ts'
import type { DriverContext } from '../driver-base.ts'
import { readJsonFile, writeJsonFile } from '../pool-record.ts'
import { readHeader, readToken } from './cryptsetup.ts'

/** An encrypted disk. */
export interface LuksMember {
  /** Its path in the pool's spec. */
  readonly disk: string
  readonly uuid: string
}

/** The state of a pool's encryption. */
export interface LuksRecord {
  /** The key of all members, as a clevis JWE. */
  readonly sealedKey: string
  /** Disks that may hold data. They are never formatted again, even if they look empty. */
  readonly members: readonly LuksMember[]
  /** A disk that is being formatted and holds no data yet. */
  readonly formatting?: LuksMember | undefined
  /** The disks that the pool was requested with, until its creation is complete. */
  readonly initialDisks?: readonly string[] | undefined
  /** The pool is gone, and its members are being erased. */
  readonly isErasing?: boolean
}

/**
 * Reads the node's record of a pool's encrypted disks and sealed key. If the record file is lost,
 * rebuilds it from the LUKS headers that are labelled with the pool's UID. Returns undefined if
 * there are none, as for a new pool.
 */
export async function loadRecord(
  context: DriverContext,
  pool: PoolConfig,
): Promise<LuksRecord | undefined> {
  const stored = await readJsonFile<LuksRecord>(recordPath(context, pool))
  if (stored) return stored

  const members: LuksMember[] = []
  for (const disk of pool.disks ?? []) {
    const header = await readHeader(context.runner, disk)
    if (header?.label === pool.uid) members.push({ disk, uuid: header.uuid })
  }

  const [first] = members
  return first && { members, sealedKey: await readToken(context.runner, first.disk) }
}

/** Stores the record durably, and returns it. */
export async function saveRecord(
  context: DriverContext,
  pool: PoolConfig,
  record: LuksRecord,
): Promise<LuksRecord> {
  await writeJsonFile(recordPath(context, pool), record)
  context.step('encryption recorded')
  return record
}

/** Deletes the record, if there is one. */
export async function deleteRecord(context: DriverContext, pool: PoolConfig): Promise<void> {
  await rm(recordPath(context, pool), { force: true })
}

function recordPath({ stateDirectory }: DriverContext, { uid }: PoolConfig): string {
  return join(stateDirectory, `luks-${uid}.json`)
}
