/** Sends jobs to their nodes and stores the reports. The backup controller acts on them. */

import { sameData } from '@keelson/shared/model'
import type { DirectOnNodes } from '../../common/on-nodes.ts'
import { jobsOn } from './jobs.ts'
import { recordJobResult } from './target-state.ts'

/** A job's record names its node. */
export const onNodes: DirectOnNodes<'backupJob'> = {
  item: 'backupJob',
  assignedTo: (state, node) =>
    jobsOn(state, node).map(({ id, phase, uid }) => ({
      kind: 'backupJob',
      name: id,
      node,
      uid,
      isLeaving: phase === 'Cancelled',
    })),
  desired: (state, id) => state.table('dataBackupJob').get(id),
  observed(draft, { name }, { message, phase, status }) {
    const job = draft.get('dataBackupJob', name)
    if (job?.phase !== 'Pending') return

    // Tenants read the messages of their backups, and do not see where targets are.
    const { target, task } = job.spec
    const text = task.type === 'Check' ? message : message.replaceAll(target.location, job.target)
    const next = { ...job, message: text, phase, status }
    if (!sameData(next, job)) {
      draft.put('dataBackupJob', name, { ...next, updatedAt: draft.stamp.now })
    }

    recordJobResult(draft, next)
  },
  removed: (draft, { name }) => draft.remove('dataBackupJob', name),
  forgetNode(draft, node) {
    // The owners of the other jobs notice that the node is gone.
    const cancelled = jobsOn(draft.state, node).filter(({ phase }) => phase === 'Cancelled')
    for (const { id } of cancelled.slice(0, 32)) draft.remove('dataBackupJob', id)
  },
}
