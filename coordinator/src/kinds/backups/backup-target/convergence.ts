/** Says why a backup target is not as requested. */
import type { RecordTypes } from '../../../state/index.ts'
import {
  type ConvergenceCheck,
  notReady,
  type Problem,
  SETUP_DELAY_MS,
  TRANSFER_DELAY_MS,
} from '../../common/convergence.ts'
import { isOnline } from '../../common/lookup.ts'
import { canRunJobs } from '../backup-job/jobs.ts'
import { nameNodes, needsTargets } from '../backup-job/node-faults.ts'

const TARGET_FAILED: Problem = {
  reason: 'BackupTargetFailed',
  urgency: 'Soon',
  one: 'Backup target {} has failed its check',
  many: '{} backup targets have failed their check',
  command: 'keelson backup-target scan {}',
}

const TARGET_UNWRITABLE: Problem = {
  reason: 'BackupTargetUnwritable',
  urgency: 'Soon',
  one: 'Backup target {} cannot be written',
  many: '{} backup targets cannot be written',
}

const TARGET_UNCHECKED: Problem = {
  reason: 'BackupTargetUnchecked',
  urgency: 'Soon',
  one: 'Backup target {} cannot be used by all nodes',
  many: '{} backup targets cannot be used by all nodes',
}

const TARGET_NOT_READY = notReady('BackupTargetNotReady', 'backup target')

/** A target is as requested when every node with a pool has opened it, and no write fails. */
export const backupTargetCheck: ConvergenceCheck<RecordTypes['dataBackupTarget']> = {
  title: 'backup target',
  divergences({ status: { message, phase, writeError } }, state) {
    if (phase === 'Failed') return [{ problem: TARGET_FAILED, message }]

    if (phase === 'Pending') {
      return [{ problem: TARGET_NOT_READY, message, delayMs: TRANSFER_DELAY_MS }]
    }

    if (writeError) return [{ problem: TARGET_UNWRITABLE, message: writeError }]

    const lacking = state.nodes
      .sortedIds()
      .filter(
        (node) => needsTargets(state, node) && isOnline(state, node) && !canRunJobs(state, node),
      )
    if (lacking.length === 0) return []

    const advice = `install restic on ${nameNodes(lacking)}: apt-get install restic`
    return [{ problem: TARGET_UNCHECKED, message: advice, delayMs: SETUP_DELAY_MS }]
  },
}
