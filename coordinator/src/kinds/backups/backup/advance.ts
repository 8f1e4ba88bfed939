/**
 * Lists the backup controller's pending work, and advances the removal of deleted and failed
 * backups' data.
 */
import { createDraft, createSelection, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import type { BackupRecord } from '../backup-job/records.ts'
import { advancePrune, needsPrune } from './prune.ts'
import { endedRestores } from './restore-steps.ts'

const prunable = createSelection((backup: BackupRecord) => needsPrune(backup))

/** The work of the backup controller, by name. */
export interface ActiveBackups {
  /** Running backup, verify and restore operations. */
  readonly operations: readonly string[]
  /** Failed and deleted backups whose data is still in their target. */
  readonly toPrune: readonly string[]
  readonly endedRestores: readonly string[]
}

/** Everything that may have a step due. */
export function activeBackups(state: StateView): ActiveBackups {
  const running = state.runningOperations().filter(({ kind }) => kind.startsWith('Backup'))
  return {
    operations: running.map(({ meta }) => meta.name).sort(),
    toPrune: prunable(state.table('dataBackup')).map(({ meta }) => meta.name),
    endedRestores: endedRestores(state),
  }
}

/** Takes the next step of removing a backup's data. Writes nothing if none is due. */
export function decidePruneBackup(
  state: StateView,
  { name, stamp }: CommandOf<'PruneBackup'>,
): Decision {
  const draft = createDraft(state, stamp)
  const backup = state.table('dataBackup').get(name)
  if (backup && needsPrune(backup)) advancePrune(draft, backup)
  return draft.decision({ name })
}
