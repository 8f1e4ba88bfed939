/**
 * Persists the results of finished backup jobs so that they do not run again: a repeated restore
 * would overwrite a volume in use.
 */
import { createHash } from 'node:crypto'
import { mkdir, readdir, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { syncDirectory, writeFileDurably } from '@keelson/shared/exec'
import type { ItemReport } from '@keelson/shared/node-items'
import { ifExists, readJsonFile } from '../pools/index.ts'

/** A node's report on a job. */
export type JobReport = ItemReport<'backupJob'>

/** Reports by job UID. */
export interface ResultStore {
  read(uid: string): Promise<JobReport | undefined>
  write(uid: string, report: JobReport): Promise<void>
  /** Removes the reports of all other jobs. */
  retain(uids: readonly string[]): Promise<void>
}

/**
 * Opens the store of finished backup jobs' reports, with one JSON file per job in `directory`.
 * `retain` deletes the reports of all jobs except the given ones.
 */
export function openResultStore(directory: string): ResultStore {
  const fileName = (uid: string): string => `${createHash('sha256').update(uid).digest('hex')}.json`
  return {
    read: (uid) => readJsonFile<JobReport>(join(directory, fileName(uid))),
    async write(uid, report) {
      await mkdir(directory, { recursive: true, mode: 0o700 })

      // The directory may be new, and its entry in the parent must survive a power cut too.
      await syncDirectory(dirname(directory))
      await writeFileDurably(join(directory, fileName(uid)), JSON.stringify(report))
    },
    async retain(uids) {
      const retainedFiles = new Set(uids.map(fileName))
      for (const name of (await ifExists(readdir(directory))) ?? []) {
        if (name.endsWith('.json') && !retainedFiles.has(name)) await rm(join(directory, name))
      }
    },
  }
}
