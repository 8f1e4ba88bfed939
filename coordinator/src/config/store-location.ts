/**
 * Remembers in the data directory which store its coordinator uses, so that a restore writes that
 * store and no other. An empty directory gets the store of its restore, and `run` must then use it.
 */
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { writeFileDurably } from '@keelson/shared/exec'
import type { EtcdOptions } from '../store/index.ts'
import type { DataDirectory } from './data-directory.ts'

/** A store. It holds no secret, only the paths of secrets. */
export interface StoreLocation {
  /** Absent for the embedded store. */
  readonly etcd?: EtcdOptions | undefined
}

interface RecordedLocation extends StoreLocation {
  /** A restore has written the store, and no coordinator has been started on it since. */
  readonly isRestored?: boolean
}

const FILE = 'store-location.json'

/** Names a store in a message. */
export function describeStore({ etcd }: StoreLocation): string {
  return etcd ? `etcd://${etcd.endpoints.join()}${etcd.prefix ?? ''}` : 'the embedded store'
}

/**
 * The store that a restore into this directory must write. `given` is from `--store`. Raises
 * FAILED_PRECONDITION if the coordinator uses another one, or if that cannot be told.
 */
export async function chooseStore(
  directory: string,
  given: StoreLocation | undefined,
): Promise<StoreLocation> {
  const recorded = await readLocation(directory)
  if (recorded && given && !isSameStore(recorded, given)) {
    const problem = `the coordinator of ${directory} uses ${describeStore(recorded)}, not ${describeStore(given)}`
    throw new KeelsonError('FAILED_PRECONDITION', problem, {
      details: [
        `omit --store; if the coordinator's --store has changed, delete ${pathOf(directory)}`,
      ],
    })
  }

  const known = given ?? recorded
  if (known) return { etcd: known.etcd }
  if (!existsSync(join(directory, 'cluster-id')) || existsSync(join(directory, 'store'))) return {}

  // An earlier release has run here, and has not recorded its store.
  throw new KeelsonError('FAILED_PRECONDITION', `${directory} has no embedded store`, {
    details: [
      "if its coordinator uses etcd, pass that coordinator's --store flags",
      'if its embedded store is lost, pass --store embedded',
    ],
  })
}

/** Records the store that a restore or a migration has written. */
export function recordWrittenStore(data: DataDirectory, { etcd }: StoreLocation): Promise<void> {
  return writeLocation(data.path, { etcd, isRestored: true })
}

/** Records a starting coordinator's store. Raises FAILED_PRECONDITION if it skips a restore. */
export async function recordUsedStore(data: DataDirectory, { etcd }: StoreLocation): Promise<void> {
  const recorded = await readLocation(data.path)
  if (recorded?.isRestored && !isSameStore(recorded, { etcd })) {
    const problem = `the cluster state was last written to ${describeStore(recorded)}, but this coordinator uses ${describeStore({ etcd })}`
    throw new KeelsonError('FAILED_PRECONDITION', problem, {
      details: [
        `change --store, or delete ${pathOf(data.path)} and restore with the right --store`,
      ],
    })
  }

  // Without --store by mistake, this start fails for lack of an embedded store.
  if (!etcd && !data.hasStore && data.clusterId !== undefined) return

  // Unchanged, it is not written, so that a coordinator starts on a full disk.
  const isUnchanged = JSON.stringify(recorded) === JSON.stringify({ etcd: absolute(etcd) })
  if (!isUnchanged) await writeLocation(data.path, { etcd })
}

/** The members of one etcd come and go, so one common endpoint is enough. */
function isSameStore({ etcd: a }: StoreLocation, { etcd: b }: StoreLocation): boolean {
  if (!a || !b) return a === b
  return a.prefix === b.prefix && a.endpoints.some((endpoint) => b.endpoints.includes(endpoint))
}

function pathOf(directory: string): string {
  return join(directory, FILE)
}

async function readLocation(directory: string): Promise<RecordedLocation | undefined> {
  const path = pathOf(directory)
  try {
    return existsSync(path) ? JSON.parse(await readFile(path, 'utf8')) : undefined
  } catch (cause) {
    throw new KeelsonError('DATA_LOSS', `cannot read ${path}`, { cause, details: ['delete it'] })
  }
}

async function writeLocation(directory: string, location: RecordedLocation): Promise<void> {
  const text = JSON.stringify({ ...location, etcd: absolute(location.etcd) })
  try {
    await writeFileDurably(pathOf(directory), `${text}\n`)
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'ENOSPC') throw cause

    const problem = `cannot write ${pathOf(directory)}: the disk is full`
    throw new KeelsonError('RESOURCE_EXHAUSTED', problem, { cause })
  }
}

/** A restore may run in another working directory. */
function absolute(etcd: EtcdOptions | undefined): EtcdOptions | undefined {
  const resolveFiles = (key: string, value: unknown): unknown =>
    key.endsWith('File') ? resolve(value as string) : value

  return etcd && JSON.parse(JSON.stringify(etcd, resolveFiles))
}
