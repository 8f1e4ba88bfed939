/** Waits until a snapshot is ready or deleted. */
import { SnapshotPhase } from '@keelson/shared/api'
import { waiterFor } from '../../noun/index.ts'
import { size } from '../../output/index.ts'
import { snapshotKind, snapshotPhase } from './kind.ts'

/** Waits until the snapshot is ready, or gone; returns its last state. Raises as `waitFor` does. */
export const waitForSnapshot = waiterFor({
  resource: 'Snapshot',
  kind: snapshotKind,
  isReady: ({ status }) => status?.phase === SnapshotPhase.SNAPSHOT_PHASE_READY,
  standing({ status }) {
    const replicas = status?.replicas ?? []
    const each = replicas.map((replica) => {
      const copied = replica.copiedBytes === 0n ? '' : ` (${size(replica.copiedBytes)} copied)`
      return `${replica.node} ${snapshotPhase(replica)}${copied}`
    })

    const failed = replicas.filter(({ phase }) => phase === SnapshotPhase.SNAPSHOT_PHASE_FAILED)
    return {
      summary: [snapshotPhase(status), each.join(', ')].filter((part) => part !== '').join(': '),
      problems: failed.map(
        ({ node, message }) => `replica on ${node} is Failed: ${message || 'no reason given'}`,
      ),
    }
  },
})
