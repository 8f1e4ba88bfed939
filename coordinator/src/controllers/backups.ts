/** Drives target scans, backups, verifications, restores and the cleanup of their snapshots. */

import { type Admission, activeBackups, volumesToSweep } from '../kinds/index.ts'
import type { Change, Pipeline } from '../store/commit/index.ts'
import { type IsolationDeps, isolate } from './isolation.ts'

/** What the controller needs. */
export interface BackupDeps extends IsolationDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
}

type Step =
  'AdvanceBackupTarget' | 'AdvanceOperation' | 'PruneBackup' | 'CleanUpRestore' | 'SweepSnapshots'

/** Takes every step that is due. */
export async function advanceBackups(deps: BackupDeps): Promise<void> {
  const { admission, pipeline } = deps
  const { state } = pipeline
  const submitEach = (type: Step, noun: string, names: readonly string[]): Promise<void>[] =>
    names.map((name) =>
      isolate(deps, `${noun}/${name}`, () =>
        pipeline.submit(admission.plain(type, 'controller/backups', { name })),
      ),
    )

  const { endedRestores, operations, toPrune } = activeBackups(state)
  await Promise.all([
    ...submitEach(
      'AdvanceBackupTarget',
      'backup-target',
      state.table('dataBackupTarget').sortedIds(),
    ),
    ...submitEach('AdvanceOperation', 'operation', operations),
    ...submitEach('PruneBackup', 'backup', toPrune),
    ...submitEach('CleanUpRestore', 'operation', endedRestores),
    ...submitEach('SweepSnapshots', 'volume', volumesToSweep(state)),
  ])
}

/** Whether a change can make a step due. Anything else waits for the next period. */
export function concernsBackups({ kind }: Change): boolean {
  return kind.startsWith('dataBackup') || kind === 'snapshot'
}
