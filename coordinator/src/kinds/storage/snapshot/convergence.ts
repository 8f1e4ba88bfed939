/** Says why a snapshot is not as requested. */
import { isExpendable, type Snapshot } from '@keelson/shared/model'
import { type ConvergenceCheck, copyDelayMs, notReady } from '../../common/convergence.ts'

const SNAPSHOT_NOT_READY = notReady('SnapshotNotReady', 'snapshot')

/** The snapshots of a backup, schedule or VM snapshot are reported by their owner. */
export const snapshotCheck: ConvergenceCheck<Snapshot> = {
  title: 'snapshot',
  isSettled: (snapshot) =>
    snapshot.status.phase === 'Ready' ||
    snapshot.status.vmSnapshot !== undefined ||
    isExpendable(snapshot),
  nodesOf: ({ status }) => status.replicas.map(({ node }) => node),
  divergences({ status: { phase, replicas } }) {
    const unready = replicas.filter((replica) => replica.phase !== 'Ready')
    return [
      {
        problem: SNAPSHOT_NOT_READY,
        message: unready.map((copy) => `${copy.node}: ${copy.message || copy.phase}`).join('; '),
        delayMs: copyDelayMs(phase),
        causes: unready.map(({ node }) => `node/${node}`),
      },
    ]
  },
}
