/** Sends a test node the jobs that a coordinator would. */
import { globSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import {
  type BackupLayer,
  dataKeyOf,
  MARKER_REPOSITORY,
  repositoryAccess,
} from '@keelson/shared/backup-format'
import type { BackupTargetAccess, BackupTask } from '@keelson/shared/node-items'
import type { JobReport } from './job-runner.ts'
import { type Kill, SOURCE, type TestNode } from './node.ts'

/** The recovery key of all test targets. */
export const RECOVERY_KEY = '0123456789abcdef'.repeat(4)

/** The repository of the source volume. */
export const REPOSITORY = repositoryAccess(RECOVERY_KEY, 'volume-source')

/** A target with manifests of version 1. It must never be regenerated. */
export const STORED_TARGET = join(import.meta.dirname, 'testdata/version-1')

/**
 * The empty repositories of `STORED_TARGET`, with their master keys encrypted under scrypt's N=128
 * instead of 32768. Deriving the usual key takes most of the CPU time of a short restic run.
 */
export const FAST_KEYS = join(import.meta.dirname, 'testdata/fast-keys')

/** An uploaded snapshot. The backup has the same UID. */
export interface TestBackup {
  readonly snapshotUid: string
  readonly sizeBytes: number
  readonly layers: readonly BackupLayer[]
}

/** The tasks for a volume with one disk. */
export const tasks = {
  check: (key: string = RECOVERY_KEY, create: boolean = true): BackupTask => ({
    type: 'Check',
    repository: repositoryAccess(key, MARKER_REPOSITORY),
    create,
  }),
  scan: (after?: string): BackupTask<'Scan'> => ({
    type: 'Scan',
    dataKey: dataKeyOf(RECOVERY_KEY),
    after,
  }),
  upload: (backup: string, sizeBytes: number, base?: TestBackup): BackupTask => ({
    type: 'Upload',
    repository: REPOSITORY,
    backup,
    snapshotUid: backup,
    sizeBytes,
    base,
  }),
  commit: (
    { layers, sizeBytes, snapshotUid: uid }: TestBackup,
    record: Record<string, unknown> = {},
  ): BackupTask => ({
    type: 'Commit',
    repository: REPOSITORY,
    manifest: {
      version: 1,
      uid,
      name: uid,
      source: SOURCE,
      createdAt: 0,
      disks: [{ name: 'data', sizeBytes, layers }],
      record,
    },
  }),
  restore: (backup: string, volumeUid: string): BackupTask<'Restore'> => ({
    type: 'Restore',
    repository: REPOSITORY,
    backup,
    disk: 'data',
    volumeUid,
  }),
  verify: (backup: string): BackupTask => ({ type: 'Verify', repository: REPOSITORY, backup }),
  delete: (...backups: string[]): BackupTask<'Delete'> => ({
    type: 'Delete',
    repository: REPOSITORY,
    backups,
  }),
} as const

/** All methods except `run` throw if a job fails. */
export interface BackupClient {
  run(task: BackupTask, kill?: Kill): Promise<JobReport>
  ok(task: BackupTask): Promise<JobReport['status']>
  backUp(uid: string, sizeBytes: number, base?: TestBackup): Promise<TestBackup>
  /** The UIDs of the backups that a new cluster would find. */
  list(): Promise<string[]>
  /** Restores to a temporary volume, and returns its checksum. */
  restore(uid: string, sizeBytes: number): Promise<string>
}

/** A client for one node and target. */
export function createClient(node: TestNode, target: BackupTargetAccess): BackupClient {
  const run: BackupClient['run'] = (task, kill) => node.run({ target, task }, kill)

  async function ok(task: BackupTask): Promise<JobReport['status']> {
    const { message, phase, status } = await run(task)
    if (phase !== 'Ready') throw new Error(`${task.type} failed: ${message}`)
    return status
  }

  return {
    run,
    ok,
    async backUp(uid, sizeBytes, base) {
      await node.snapshot(uid)
      const { layers = [] } = await ok(tasks.upload(uid, sizeBytes, base))
      const backup = { snapshotUid: uid, sizeBytes, layers }
      await ok(tasks.commit(backup))
      return backup
    },
    async list() {
      const uids: string[] = []
      let after: string | undefined

      do {
        const { found = [], next } = await ok(tasks.scan(after))
        uids.push(...found.map(({ manifest }) => manifest.uid))
        after = next
      } while (after !== undefined)

      return uids
    },
    async restore(uid, sizeBytes) {
      await node.ensureVolume('restored', sizeBytes)
      await ok(tasks.restore(uid, 'restored'))
      const checksum = await node.checksum('restored', sizeBytes)
      await node.removeVolume('restored')
      return checksum
    },
  }
}

/** Creates empty repositories from the stored keys, which saves restic's calibration of scrypt. */
export async function seedTarget(
  put: (path: string, data: Buffer) => Promise<void>,
  source: string = STORED_TARGET,
): Promise<void> {
  for (const path of globSync(['*/config', '*/keys/*'], { cwd: source })) {
    await put(path, await readFile(join(source, path)))
  }
}

/** `seedTarget` for a directory. */
export function seedDirectory(location: string, source?: string): Promise<void> {
  return seedTarget(async (path, data) => {
    await mkdir(dirname(join(location, path)), { recursive: true })
    await writeFile(join(location, path), data)
  }, source)
}
