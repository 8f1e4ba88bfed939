/** Convergence of pools, images and snapshots. */
import { isExpendable, isLocked, type Snapshot, type StoragePool } from '@keelson/shared/model'
import type { RecordTypes } from '../../state/index.ts'
import {
  type ConvergenceCheck,
  notReady,
  type Problem,
  SETUP_DELAY_MS,
  TRANSFER_DELAY_MS,
} from './divergence.ts'

const POOL_LOCKED: Problem = {
  reason: 'PoolLocked',
  urgency: 'Now',
  one: 'Pool {} is locked',
  many: '{} pools are locked',
}
const POOL_NOT_READY = notReady('PoolNotReady', 'pool')

/** A pool is as requested when its node has opened it. */
export const poolCheck: ConvergenceCheck<StoragePool> = {
  title: 'pool',
  isSettled: ({ status }) => status.phase === 'Ready',
  nodesOf: ({ spec }) => [spec.node],
  divergences(pool) {
    const { conditions, phase } = pool.status
    const ready = conditions.find(({ type }) => type === 'Ready')
    const details = {
      message: ready?.message || `${pool.spec.node} has not set it up`,
      since: ready?.lastTransitionAt,
      causes: [`node/${pool.spec.node}`],
    }

    if (isLocked(pool)) return [{ ...details, problem: POOL_LOCKED }]
    if (phase === 'Failed') return [{ ...details, problem: POOL_NOT_READY }]
    return [{ ...details, problem: POOL_NOT_READY, delayMs: SETUP_DELAY_MS }]
  },
}

/** A failure is reported sooner than a copy that may still be running. */
function delayOf(phase: string): number {
  return phase === 'Failed' ? SETUP_DELAY_MS : TRANSFER_DELAY_MS
}

const IMAGE_NOT_READY = notReady('ImageNotReady', 'image')

/** An image is as requested when a node has downloaded and checked it. */
export const imageCheck: ConvergenceCheck<RecordTypes['image']> = {
  title: 'image',
  isSettled: ({ status }) => status.phase === 'Ready',
  divergences: ({ status: { message, node, phase } }) => [
    { problem: IMAGE_NOT_READY, message, delayMs: delayOf(phase), causes: [`node/${node}`] },
  ],
}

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
        message: unready.map((one) => `${one.node}: ${one.message || one.phase}`).join('; '),
        delayMs: delayOf(phase),
        causes: unready.map(({ node }) => `node/${node}`),
      },
    ]
  },
}

const VM_SNAPSHOT_NOT_READY = notReady('VmSnapshotNotReady', 'VM snapshot')

/** A VM snapshot is as requested when the snapshots of all its disks are. */
export const vmSnapshotCheck: ConvergenceCheck<RecordTypes['vmSnapshot']> = {
  title: 'VM snapshot',
  isSettled: (snapshot) => snapshot.status.phase === 'Ready' || isExpendable(snapshot),
  divergences: ({ status: { message, phase } }) => [
    { problem: VM_SNAPSHOT_NOT_READY, message, delayMs: delayOf(phase) },
  ],
}
