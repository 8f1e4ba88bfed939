/**
 * Starts and ends the job in which a node stores the encrypted files of a state backup in a
 * directory target. State backups run one at a time, so there is at most one.
 */
import { STATE_RELAY_CAPABILITY } from '@keelson/shared/node-items'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { requireFound } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { chooseNode, endJobs, startJob } from './jobs.ts'
import { accessOf } from './node-faults.ts'
import type { BackupJob } from './records.ts'

const OWNER = 'cluster-state'
const JOB_ID = `${OWNER}/relay`

/** The job, if there is one. */
export function stateRelayJob(state: StateView): BackupJob | undefined {
  return state.table('dataBackupJob').get(JOB_ID)
}

/** Ends the job, and starts a new one if a target is named. */
export function decideSetStateRelay(
  state: StateView,
  { stamp, target }: CommandOf<'SetStateRelay'>,
): Decision {
  const draft = createDraft(state, stamp)
  endJobs(draft, OWNER)
  if (target === '') return draft.decision({ name: target })

  requireFound(state.table('dataBackupTarget').get(target), 'backup target', target)
  const node =
    chooseNode(state, target, '', STATE_RELAY_CAPABILITY) ??
    refusePrecondition(
      'no online node can write the backup to the directory; install restic on one, and upgrade its agent',
    )

  // No restore would look for the backup in that node's copy of the directory.
  const access = accessOf(state, target, node)
  if (access?.isSeparate) refusePrecondition(`on ${node}: ${access.fault}`)

  startJob(draft, { id: JOB_ID, node, target }, { type: 'Relay' })
  return draft.decision({ name: target })
}
