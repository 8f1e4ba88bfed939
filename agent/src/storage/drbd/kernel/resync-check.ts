/**
 * Tracks whether a resync from this node has left blocks out of sync. The kernel does not report
 * that, so the functions here return extra fields to store with a `peer-device` object. Pure.
 */
import type { Fields } from './events.ts'

/**
 * The result of a connection's latest resync. `Pending`: it runs, or has just ended. `Failed`: it
 * has left blocks marked out of sync. `Passed`: it has left none, or this node has been a sync
 * target since.
 */
export type ResyncCheck = 'Failed' | 'Passed' | 'Pending'

/** The marks arrive a moment after the resync has ended, so the first poll may miss them. */
const CLEAN_POLLS = 2
const PASSED: Fields = { 'resync-check': 'Passed', 'had-diskless-writer': '' }

/** The state of the resource as a whole. */
interface ResourceFacts {
  readonly disk: string | undefined
  readonly hasDisklessWriter: boolean
}

/** The fields to update after any state event of the resource. */
export function checkAfterEvent(peerDevice: Fields, resource: ResourceFacts): Fields {
  // This node is being overwritten by a resync itself, so it no longer has writes to pass on.
  if (resource.disk === 'Inconsistent') return PASSED

  switch (peerDevice.replication) {
    case 'Off':
      return { 'resync-check': '' }
    case 'PausedSyncS':
    case 'SyncSource':
      return {
        'resync-check': 'Pending',
        'clean-polls': '0',
        ...(resource.hasDisklessWriter && { 'had-diskless-writer': 'yes' }),
      }
    default:
      return {}
  }
}

/** The fields to update after a poll of the counters, which `peerDevice` already includes. */
export function checkAfterPoll(peerDevice: Fields): Fields {
  const isWaiting = peerDevice['resync-check'] === 'Pending'
  if (!isWaiting || peerDevice.replication !== 'Established') return {}

  if (peerDevice['out-of-sync'] !== '0') return { 'resync-check': 'Failed' }

  const cleanPolls = Number(peerDevice['clean-polls']) + 1
  if (cleanPolls < CLEAN_POLLS) return { 'clean-polls': String(cleanPolls) }

  return PASSED
}
