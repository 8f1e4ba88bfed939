/** Runs the backup jobs of an in-process cluster with one volume on a real node, with restic. */
import { decodeItem } from '@keelson/shared/node-items'
import { type BackupStore, createBackupStore } from '../requests/backup-store.ts'
import { REPOSITORY, tasks } from './client.ts'
import type { JobReport, JobSpec } from './job-runner.ts'
import type { TestNode } from './node.ts'

/** A store whose jobs take real time, while the cluster's clock stands still. */
export interface RealStore extends BackupStore {
  /** Runs the waiting jobs, and returns whether there were any. */
  runJobs(): Promise<boolean>
}

const PENDING: JobReport = { phase: 'Pending', message: '', status: {} }

/** The target is from `seedDirectory`, whose keys are fast to derive and replace the cluster's. */
export function createRealStore(node: TestNode, location: string): RealStore {
  const waiting = new Map<string, JobSpec>()
  const reports = new Map<string, JobReport>()
  const unreported = new Set<string>()
  let clusterName = REPOSITORY.name

  function withSeededKeys(task: JobSpec['task']): JobSpec['task'] {
    if (task.type === 'Check') return tasks.check(undefined, false)
    if (task.type === 'Scan') return { ...task, dataKey: tasks.scan().dataKey }
    if (task.type === 'Relay') return task

    clusterName = task.repository.name
    return { ...task, repository: REPOSITORY }
  }

  return {
    ...createBackupStore(),
    run(_, { items = [] }) {
      const jobs = items.filter(({ intent, kind }) => kind === 'backupJob' && intent === 'Present')
      for (const { spec, uid } of jobs) {
        if (!reports.has(uid)) waiting.set(uid, decodeItem('backupJob', 'spec', spec))
      }

      return jobs.some(({ uid }) => unreported.delete(uid))
    },
    report: ({ items = [] }) =>
      items
        .filter(({ kind }) => kind === 'backupJob')
        .map(({ intent, kind, uid }) => {
          const report = reports.get(uid) ?? PENDING
          return { ...report, kind, uid, phase: intent === 'Absent' ? intent : report.phase }
        }),
    async runJobs() {
      const jobs = [...waiting]
      waiting.clear()

      for (const [uid, { target, task }] of jobs) {
        if (task.type === 'Upload') await node.snapshot(task.snapshotUid)

        const report = await node.run({
          target: { ...target, location },
          task: withSeededKeys(task),
        })

        reports.set(
          uid,
          JSON.parse(JSON.stringify(report).replaceAll(REPOSITORY.name, clusterName)),
        )
        unreported.add(uid)
      }

      return jobs.length > 0
    },
  }
}
