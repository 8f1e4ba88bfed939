/** Drives target scans, backups, verifications, restores and the cleanup of their snapshots. */
import type { Change, Pipeline } from '../commit/index.ts'
import { type Admission, activeBackups, volumesToSweep } from '../kinds/index.ts'
import { type IsolationParts, isolate } from './isolation.ts'

/** What the controller needs. */
export interface BackupParts extends IsolationParts {
  readonly pipeline: Pipeline
  readonly admission: Admission
}

type Step =
  | 'AdvanceBackupTarget'
  | 'AdvanceOperation'
  | 'PruneBackup'
  | 'CleanUpRestore'
  | 'SweepSnapshots'

/** Takes every step that is due. */
export async function advanceBackups(parts: BackupParts): Promise<void> {
  const { admission, pipeline } = parts
  const { state } = pipeline
  const submitEach = (type: Step, noun: string, names: readonly string[]): Promise<void>[] =>
    names.map((name) =>
      isolate(parts, `${noun}/${name}`, () =>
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
