/** The agent's backup driver on one pool, without a coordinator. */
import { EventEmitter, once } from 'node:events'
import { join } from 'node:path'
import { errorChain } from '@keelson/shared/errors'
import type { DesiredItem } from '@keelson/shared/model'
import type { ItemReport, ItemSpec } from '@keelson/shared/node-items'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import {
  type NodeDriverDeps,
  type NodeStorage,
  startRunner,
} from '../../agent/src/reconcile/index.ts'
import { createBackupDriver } from '../../agent/src/storage/backups/index.ts'
import type { PoolConfig, StorageDriver } from '../../agent/src/storage/pools/index.ts'

/** `BACKUP_AGENT` names a packed agent to use instead of the source. */
export function agentCommand(): string[] {
  const { BACKUP_AGENT: packed } = process.env
  return packed
    ? [packed]
    : [process.execPath, join(import.meta.dirname, '../../agent/src/main.ts')]
}

/** A job as the coordinator sends it. */
export type JobSpec = ItemSpec<'backupJob'>

/** A node's report on a job. */
export type JobReport = ItemReport<'backupJob'>

/** Where a node keeps its data. Each volume is named after its UID. */
export interface NodePaths {
  readonly pool: PoolConfig
  readonly deviceDirectory: string
  readonly stateDirectory: string
}

/** One lifetime of an agent. */
export interface JobRunner extends AsyncDisposable {
  /** Sets the desired jobs by UID; undefined means Absent. */
  offer(jobs: Readonly<Record<string, JobSpec | undefined>>): void
  /** Waits for a report; by default, for the final one. */
  until(uid: string, matches?: (report: JobReport) => boolean): Promise<JobReport>
  /** The errors that were logged as warnings. */
  readonly warnings: readonly string[]
}

/** Starts without jobs. */
export function startJobRunner(
  driver: StorageDriver,
  { deviceDirectory, pool, stateDirectory }: NodePaths,
  pollStateFiles: NodeDriverDeps['pollStateFiles'] = () =>
    Promise.reject(new Error('no coordinator')),
): JobRunner {
  const storage: NodeStorage = {
    snapshot: (uid) => ({
      read: (use) => driver.readSnapshot(pool, uid, use),
      scan: (options) => driver.scanSnapshot(pool, uid, options),
    }),
    writableDevice: (uid) => join(deviceDirectory, uid),
    promisedBytesAt: async () => 0,
  }

  const events = new EventEmitter()
  const warnings: string[] = []

  function warn(fields: unknown): void {
    const { err } = fields as { err?: Error & { details?: string[] } }
    if (err) warnings.push(`${errorChain(err)} ${err.details}`)
  }

  const runner = startRunner(
    [
      (context) =>
        createBackupDriver(
          {
            directory: join(stateDirectory, 'backups'),
            agentCommand: agentCommand(),
            pollStateFiles,
          },
          context,
        ),
    ],
    {
      clock: systemClock,
      rng: systemRng,
      log: { debug: () => undefined, info: () => undefined, warn },
      storage,
      onChange: () => events.emit('change'),
    },
  )

  return {
    warnings,
    offer(jobs) {
      const items = Object.entries(jobs).map(
        ([uid, spec]): DesiredItem => ({
          kind: 'backupJob',
          uid,
          intent: spec ? 'Present' : 'Absent',
          spec: spec ?? {},
        }),
      )

      runner.offer(items)
    },
    async until(uid, matches = ({ phase }) => phase !== 'Pending') {
      for (;;) {
        const report = runner.observed().find((item) => item.uid === uid)
        if (report && matches(report)) return report

        await once(events, 'change')
      }
    },
    [Symbol.asyncDispose]: () => runner.stop(),
  }
}
