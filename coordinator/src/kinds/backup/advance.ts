/** What the backup controller does for each backup. */
import { type Operation, subjectName } from '@keelson/shared/model'
import { createDraft, createSelection, type StateView } from '../../state/index.ts'
import type { BackupRecord } from '../backup-job/records.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { isInProgress, subjectOf } from './lookup.ts'
import { advancePrune, needsPrune } from './prune.ts'
import { advanceUpload } from './upload.ts'
import { advanceVerify } from './verify.ts'

const unsettled = createSelection((one: BackupRecord) => isInProgress(one) || needsPrune(one))
const verifications = createSelection(
  ({ kind, phase }: Operation) => kind === 'BackupVerify' && phase === 'Running',
)

/** The backups that are being created, verified or removed. */
export function activeBackups(state: StateView): readonly string[] {
  return [
    ...unsettled(state.table('dataBackup')).map(({ meta }) => meta.name),
    ...verifications(state.operations).map(subjectName),
  ]
}

/** Takes the next step of a backup. Writes nothing if none is due. */
export function decideAdvanceBackup(
  state: StateView,
  { name, stamp }: CommandOf<'AdvanceBackup'>,
): Decision {
  const draft = createDraft(state, stamp)
  const backup = state.table('dataBackup').get(name)
  if (!backup) return draft.decision({ name })
  const creation = state.runningOperation('BackupCreate', subjectOf(backup))
  const verification = state.runningOperation('BackupVerify', subjectOf(backup))
  if (creation) advanceUpload(draft, backup, creation)
  else if (verification) advanceVerify(draft, backup, verification)
  else if (needsPrune(backup)) advancePrune(draft, backup)
  return draft.decision({ name })
}
