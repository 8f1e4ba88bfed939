/**
 * Tracks whether a resync from this node has left blocks out of sync. The kernel does not report
 * that, so the functions here return extra fields to store with a `peer-device` object. Pure.
 *
 * - `resync-check`: the `ResyncCheck`.
 * - `clean-polls`: how many polls since the resync have found no block marked out of sync.
 * - `had-diskless-writer`: DRBD may have skipped the peer for writes of a diskless primary.
 * - `cut-off`: the peer is Outdated, while a diskless primary writes to this node.
 */
import type { Fields } from './events.ts'

/**
 * The result of a connection's latest resync. `Pending`: it is due, runs, or has just ended.
 * `Failed`: the peer is UpToDate, but blocks are marked out of sync. `Passed`: none are, or this
 * node has been a sync target since.
 */
export type ResyncCheck = 'Failed' | 'Passed' | 'Pending'

/** The marks arrive a moment after the resync has ended, so the first poll may miss them. */
const POLLS_TO_OUTLAST_LATE_MARKS = 2
const PENDING: Fields = { 'resync-check': 'Pending', 'clean-polls': '0' }
const PASSED: Fields = { 'resync-check': 'Passed', 'had-diskless-writer': '', 'cut-off': '' }
/** The peer may lack writes of a diskless primary, so it stays on record until a check passes. */
const MAY_LACK_WRITES: Fields = { 'had-diskless-writer': 'yes' }

/** The state of the resource as a whole. */
interface ResourceFacts {
  readonly disk: string | undefined
  readonly hasDisklessWriter: boolean
}

/**
 * Starts or resets the check that a resync has left no blocks out of sync with one peer. Returns
 * the fields to update after any state event of the resource.
 */
export function checkAfterEvent(peerDevice: Fields, resource: ResourceFacts): Fields {
  // This node is being overwritten by a resync itself, so it no longer has writes to pass on.
  if (resource.disk === 'Inconsistent') return { ...PASSED, 'dropped-marks': '' }

  if (peerDevice.replication === 'Off') return { 'resync-check': '', 'cut-off': '' }

  // At the end of a resync, DRBD 9 can skip the target for writes of a diskless primary.
  if (peerDevice.replication === 'SyncSource' || peerDevice.replication === 'PausedSyncS') {
    return { ...PENDING, 'cut-off': '', ...(resource.hasDisklessWriter && MAY_LACK_WRITES) }
  }

  // The peer is not recorded yet, because every replica that shuts down cleanly passes this state.
  if (isCutOffFromWriter(peerDevice, resource)) return { ...PENDING, 'cut-off': 'yes' }

  const hasSkippedResync = peerDevice['cut-off'] === 'yes' && peerDevice['peer-disk'] === 'UpToDate'
  return hasSkippedResync ? { ...MAY_LACK_WRITES, 'cut-off': '' } : {}
}

/**
 * Whether a diskless primary writes to this node, but not to the peer. If the primary had lost all
 * of its replicas before, DRBD 9.3.3 can make that peer UpToDate again without any resync.
 */
function isCutOffFromWriter(peerDevice: Fields, resource: ResourceFacts): boolean {
  const receivesWrites = resource.hasDisklessWriter && resource.disk === 'UpToDate'
  return receivesWrites && peerDevice['peer-disk'] === 'Outdated'
}

/**
 * Decides a pending check: it fails if an UpToDate peer has blocks marked out of sync, and passes
 * if it has none. Returns the fields to update after a poll, whose counters `peerDevice` includes.
 */
export function checkAfterPoll(peerDevice: Fields): Fields {
  const hasMarks = peerDevice['out-of-sync'] !== '0'

  // A peer that is cut off from a diskless primary has missed writes if blocks are marked for it.
  if (peerDevice['cut-off'] === 'yes') return hasMarks ? MAY_LACK_WRITES : {}

  const isWaiting = peerDevice['resync-check'] === 'Pending'
  const looksSynced =
    peerDevice.replication === 'Established' && peerDevice['peer-disk'] === 'UpToDate'
  if (!isWaiting || !looksSynced) return {}

  if (hasMarks) return { 'resync-check': 'Failed' }

  const cleanPolls = Number(peerDevice['clean-polls']) + 1
  if (cleanPolls < POLLS_TO_OUTLAST_LATE_MARKS) return { 'clean-polls': String(cleanPolls) }

  return PASSED
}
