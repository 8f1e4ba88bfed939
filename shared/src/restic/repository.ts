/**
 * Runs restic to store, list, read and delete the snapshots of one repository, each of which holds
 * a single file.
 */
import { existsSync } from 'node:fs'
import { hostname } from 'node:os'
import { buffer, text } from 'node:stream/consumers'
import type { RepositoryAccess } from '../backup-format/index.ts'
import { type Chunks, type StreamCommand, streamTool } from '../exec/index.ts'
import { createKeyedQueue } from '../runtime/index.ts'
import { type ResticOptions, resticCommand } from './command.ts'
import { BackupError } from './errors.ts'
import type { ReachedTarget } from './relayed-files.ts'
import { deleteFile, deletePartialPacks, listTarget, locate } from './target.ts'

/** A stored file. */
export interface ResticSnapshot {
  readonly id: string
  readonly file: string
  /** The blob that lists the file's chunks. */
  readonly tree: string
  readonly tags: readonly string[]
  /** Epoch milliseconds. */
  readonly createdAt: number
}

/** Methods throw BackupError. Reading takes no lock, so it works on a full or read-only target. */
export interface Repository {
  readonly name: string
  readonly target: ReachedTarget
  readonly options: ResticOptions
  /** Runs a command that only reads. It fails at once if a pack is missing. */
  query(args: readonly string[], onStderr?: (text: string) => void): Promise<Buffer>
  /** Makes the index match the packs that exist. */
  rebuildIndex(): Promise<void>
  exists(): Promise<boolean>
  /** Creates the repository if it is missing. Two nodes must not create it at the same time. */
  ensure(): Promise<void>
  /**
   * Stores a file and returns its snapshot ID. Tags must not contain commas or secrets. If this
   * process is killed, restic may store a truncated file: trust only IDs that were returned.
   */
  store(file: string, chunks: Chunks, tags?: readonly string[]): Promise<string>
  /** The IDs of all snapshots, without a restic run. */
  snapshotIds(): Promise<ReadonlySet<string>>
  /** Oldest first. */
  snapshots(): Promise<ResticSnapshot[]>
  read(id: string, file: string): AsyncGenerator<Buffer>
  forget(ids: readonly string[]): Promise<void>
  /** Frees the space of forgotten snapshots and interrupted uploads. */
  prune(): Promise<void>
}

/** An entry of `restic snapshots --json`. */
export interface SnapshotJson {
  readonly id: string
  readonly time: string
  readonly tree: string
  readonly paths: readonly string[]
  readonly tags?: readonly string[]
}

const LOCK_EXPIRY_MS = 30 * 60_000
/** For commands that print nothing while they work through a whole repository. */
const WHOLE_REPOSITORY = {
  stallMs: 24 * 3_600_000,
  // restic would retry each such pack for about a minute.
  fatalError: /(^pack |Load\(<data\/).*(does not exist|no such file|unexpected file size)/m,
} as const

/** Two concurrent runs of `restic init` leave a repository with conflicting keys. */
const initializations = createKeyedQueue(Number.POSITIVE_INFINITY)

/** Returns a handle without contacting the target. */
export function openRepository(
  target: ReachedTarget,
  access: RepositoryAccess,
  options: ResticOptions = {},
): Repository {
  const list = (path: string): Promise<string[]> =>
    listTarget(target, `${access.name}/${path}`, options.signal)

  const exists = async (): Promise<boolean> => (await list('')).includes('config')

  function run(args: readonly string[], overrides?: Partial<StreamCommand>): Promise<string> {
    return text(streamTool({ ...resticCommand(target, access, options, args), ...overrides }))
  }

  async function initialize(): Promise<void> {
    if (await exists()) return

    if ((await list('snapshots')).length > 0 || (await list('index')).length > 0) {
      throw new BackupError(
        'Damaged',
        `repository ${access.name} has lost its config file; restore the file, or move the repository out of the target to start a new one`,
      )
    }

    // An interrupted init leaves a key that would not open the new repository.
    for (const key of await list('keys')) {
      await deleteFile(target, `${access.name}/keys/${key}`, options.signal)
    }

    await run(['init'])
  }

  /** Runs a command that locks the repository, after removing the locks of dead processes. */
  async function runLocking(
    args: readonly string[],
    overrides?: Partial<StreamCommand>,
  ): Promise<string> {
    const locks = (await list('locks')).filter(isId)
    if (locks.length > 0 && !(await namesLiveProcess(locks))) await run(['unlock'])
    return run(args, overrides)
  }

  /** `restic unlock` probes a lock's PID with SIGHUP, and after a reboot that PID may be a VM's. */
  async function namesLiveProcess(locks: readonly string[]): Promise<boolean> {
    for (const id of locks) {
      // restic retries for a long time if the lock has been released in the meantime.
      const json = await run(['cat', 'lock', id, '--no-lock'], { stallMs: 20_000 }).catch(() => '')
      if (json === '') continue

      const lock: { time: string; hostname: string; pid: number } = JSON.parse(json)
      const isRecent = Date.now() - Date.parse(lock.time) <= LOCK_EXPIRY_MS
      if (isRecent && lock.hostname === hostname() && existsSync(`/proc/${lock.pid}`)) return true
    }

    return false
  }

  return {
    name: access.name,
    target,
    options,
    query(args, onStderr = () => undefined) {
      const command = resticCommand(target, access, options, [...args, '--no-lock'])
      return buffer(streamTool({ ...command, fatalError: WHOLE_REPOSITORY.fatalError, onStderr }))
    },
    async rebuildIndex() {
      await runLocking(['rebuild-index'], { stallMs: WHOLE_REPOSITORY.stallMs })
    },
    exists,
    ensure: () => initializations.run(locate(target, access.name), initialize),
    async store(file, input, tags = []) {
      const args = ['backup', '--json', '--force', '--stdin', `--stdin-filename=${file}`]
      const output = await runLocking([...args, ...tags.map((tag) => `--tag=${tag}`)], { input })

      // restic 0.14 prints only the first digits.
      const prefix = /"snapshot_id":"([\da-f]+)"/.exec(output)?.[1]
      const matches = (await list('snapshots')).filter(
        (id) => prefix && isId(id) && id.startsWith(prefix),
      )
      if (matches.length === 1) return matches[0]!
      throw new BackupError('Other', `the backup target does not list ${file} after its upload`)
    },
    snapshotIds: async () => new Set((await list('snapshots')).filter(isId)),
    async snapshots() {
      const found: SnapshotJson[] | null = JSON.parse(
        await run(['snapshots', '--json', '--no-lock']),
      )

      return toSnapshots(found ?? [])
    },
    read: (id, file) =>
      streamTool(resticCommand(target, access, options, ['dump', '--no-lock', id, `/${file}`])),
    async forget(ids) {
      if (ids.length === 0) return

      await runLocking(['forget', ...ids])

      // restic can exit with 0 although a snapshot was not removed.
      if ((await list('snapshots')).some((id) => ids.includes(id))) {
        throw new BackupError(
          'Denied',
          'the backup target did not delete the data; check its permissions',
        )
      }
    },
    async prune() {
      try {
        await runLocking(['prune'], WHOLE_REPOSITORY)
      } catch (error) {
        if (!(error instanceof BackupError) || error.failure !== 'Full') throw error

        // Repacking needs free space, but deleting whole packs does not.
        await runLocking(['prune', '--max-repack-size=0'], WHOLE_REPOSITORY)
      }

      await deletePartialPacks(target, access.name, options.signal)
    },
  }
}

/** A directory also lists the temporary files of interrupted writes. */
export function isId(name: string): boolean {
  return /^[\da-f]{64}$/.test(name)
}

/** Oldest first. */
export function toSnapshots(found: readonly SnapshotJson[]): ResticSnapshot[] {
  return found.map(toSnapshot).sort((a, b) => a.createdAt - b.createdAt)
}

function toSnapshot({ id, paths, tags = [], time, tree }: SnapshotJson): ResticSnapshot {
  return { id, tree, file: paths[0]?.slice(1) ?? '', tags, createdAt: Date.parse(time) }
}
