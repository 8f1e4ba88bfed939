/** Records the time of the last cluster backup. */
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { requireFound } from '../../common/lookup.ts'

/** Records that a complete backup was delivered, so that the next leader knows its age. */
export function decideRecordBackup(
  state: StateView,
  { revision, stamp }: CommandOf<'RecordBackup'>,
): Decision {
  const info = requireFound(state.cluster.get('info'), 'cluster', 'info')
  const draft = createDraft(state, stamp)
  draft.put('cluster', 'info', { ...info, lastBackupAt: stamp.now })
  draft.event('Normal', 'BackupMade', 'cluster/info', `of revision ${revision}`)
  return draft.decision({ name: info.clusterId })
}
