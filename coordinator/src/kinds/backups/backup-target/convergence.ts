/** Says why a backup target is not as requested. */
import type { RecordTypes } from '../../../state/index.ts'
import {
  type ConvergenceCheck,
  notReady,
  type Problem,
  TRANSFER_DELAY_MS,
} from '../../common/convergence.ts'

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

const TARGET_NOT_READY = notReady('BackupTargetNotReady', 'backup target')

/** A target is as requested when a node has opened it, and the last write has not failed. */
export const backupTargetCheck: ConvergenceCheck<RecordTypes['dataBackupTarget']> = {
  title: 'backup target',
  divergences({ status: { message, phase, writeError } }) {
    if (phase === 'Failed') return [{ problem: TARGET_FAILED, message }]

    if (phase === 'Pending') {
      return [{ problem: TARGET_NOT_READY, message, delayMs: TRANSFER_DELAY_MS }]
    }

    return writeError ? [{ problem: TARGET_UNWRITABLE, message: writeError }] : []
  },
}
