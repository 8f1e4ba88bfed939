/** Explains why a VM snapshot has not become Ready. */
import { isExpendable } from '@keelson/shared/model'
import type { RecordTypes } from '../../../state/index.ts'
import { type ConvergenceCheck, copyDelayMs, notReady } from '../../common/convergence.ts'

const VM_SNAPSHOT_NOT_READY = notReady('VmSnapshotNotReady', 'VM snapshot')

/** A VM snapshot has converged when the snapshots of all its disks are Ready. */
export const vmSnapshotCheck: ConvergenceCheck<RecordTypes['vmSnapshot']> = {
  title: 'VM snapshot',
  isSettled: (snapshot) => snapshot.status.phase === 'Ready' || isExpendable(snapshot),
  divergences: ({ status: { message, phase } }) => [
    { problem: VM_SNAPSHOT_NOT_READY, message, delayMs: copyDelayMs(phase) },
  ],
}
