/**
 * Plans the next step that brings a DRBD resource to its desired state. Pure; a table in the tests
 * lists what is done, and never done, in each state.
 */
import { type DesiredPeer, isLinked } from '@keelson/shared/model'
import type { ResourceConfig } from './driver.ts'
import {
  canClearOutOfSyncBlocks,
  findDisputedPeer,
  type KernelPeer,
  type KernelResource,
  ONLY_PEER,
} from './kernel/index.ts'
import {
  acceptsOutdatedData,
  dropsWriter,
  needsForcedDemotion,
  overridesQuorum,
} from './plan-role.ts'
import type { ResourceRecord } from './records.ts'
import { peersToConnect } from './render.ts'
import type { DrbdProfile } from './versions.ts'

/** The possible steps. `ensureResource` runs each at most once per call. */
export type StepName =
  | 'takeDown'
  | 'makeMetadata'
  | 'configure'
  | 'attach'
  | 'remember'
  | 'demote'
  | 'tryDemote'
  | 'yield'
  | 'discard'
  | 'disconnect'
  | 'connect'
  | 'restartSync'
  | 'firstSync'
  | 'confirmFirstSync'
  | 'resolveDispute'
  | 'resize'
  | 'promote'
  | 'pauseSync'
  | 'resumeSync'
  | 'verify'

/** A step and its reason, worded to follow the resource's name. */
export interface PendingResourceStep {
  readonly step: StepName
  readonly text: string
}

/** Everything a decision depends on. */
export interface ResourcePlanInput {
  readonly config: ResourceConfig
  readonly profile: DrbdProfile
  /** Hash of the desired configuration. */
  readonly configHash: string
  /** Whether another node may currently be primary too. */
  readonly twoPrimaries: boolean
  readonly record: ResourceRecord | undefined
  readonly kernel: KernelResource | undefined
  /** Whether a step that failed, or had no effect, may be tried again. */
  readonly isDue: (step: StepName) => boolean
}

/** The first needed step that can run now, if any. */
export function planResourceStep(input: ResourcePlanInput): PendingResourceStep | undefined {
  const { config, kernel } = input
  if (config.replication.parked) {
    return kernel && { step: 'takeDown', text: 'is parked, but still up' }
  }

  if (isDualPrimaryOverdue(input)) return planDemotion(input) ?? planYield(input)
  if (dropsWriter(input)) return planDemotion(input)

  // Reconfiguring waits for I/O, which an isolated primary never completes.
  const demotion = needsForcedDemotion(input) ? planDemotion(input) : undefined
  return (
    demotion ??
    planSetup(input) ??
    planRecordUpdate(input) ??
    planHandshake(input) ??
    planConnectBeforeDemotion(input) ??
    planDemotion(input) ??
    planConnections(input) ??
    planSyncRestart(input) ??
    planFirstSync(input) ??
    planResize(input) ??
    planPromotion(input) ??
    planResyncOrVerify(input)
  )
}

/** Dual-primary mode has expired with two primaries: DRBD rejects changes until one is demoted. */
function isDualPrimaryOverdue({ kernel, twoPrimaries }: ResourcePlanInput): boolean {
  const hasPrimaryPeer = kernel?.peers.some((peer) => peer.role === 'Primary') === true
  return kernel?.role === 'Primary' && hasPrimaryPeer && !twoPrimaries
}

/**
 * A node that is not using the device demotes itself, leaving one primary without a coordinator.
 */
function planYield({ isDue }: ResourcePlanInput): PendingResourceStep | undefined {
  if (!isDue('yield')) return undefined
  return { step: 'yield', text: 'is still dual-primary after the allowed period' }
}

/** Plans whichever is missing first: metadata, the current configuration, or the attached disk. */
function planSetup({
  config,
  configHash,
  record,
  kernel,
  isDue,
}: ResourcePlanInput): PendingResourceStep | undefined {
  if (config.disk !== undefined && !record?.hasMetadata) {
    return { step: 'makeMetadata', text: 'has no metadata yet' }
  }

  if (kernel?.device === undefined) return { step: 'configure', text: 'is not up' }

  if (record?.configHash !== configHash) {
    return { step: 'configure', text: 'has an outdated configuration' }
  }

  if (config.disk !== undefined && kernel.device.disk === 'Diskless' && isDue('attach')) {
    return { step: 'attach', text: 'has lost its disk' }
  }

  return undefined
}

/** New facts to persist, and requests that have completed. */
export function findRecordUpdates(input: ResourcePlanInput): Partial<ResourceRecord> | undefined {
  const { config, record, kernel } = input
  if (record === undefined || kernel === undefined) return undefined

  const { discardChanges, quorumOverride, twoPrimariesUntil } = config.replication
  const { twoPrimariesUntil: recordedUntil } = record
  const discarded = discardChanges && (record.discarded || areAllPeersConnected(input))
  const updates = {
    wasUpToDate: record.wasUpToDate || kernel.device?.disk === 'UpToDate',
    discarded,
    verifyToken: startedVerifyToken(input, record),
    // A new deadline only updates the record. Ending dual-primary mode needs a reconfiguration.
    twoPrimariesUntil: recordedUntil > 0 ? (twoPrimariesUntil ?? recordedUntil) : 0,
    wasShared: recordedUntil > 0 || (record.wasShared === true && !areAllPeersConnected(input)),
    ...(quorumOverride !== undefined && kernel.role === 'Primary' && { quorumOverride }),
  }

  const recorded = { wasShared: false, ...record }
  const hasChanges = (Object.keys(updates) as (keyof typeof updates)[]).some(
    (key) => updates[key] !== recorded[key],
  )

  return hasChanges ? updates : undefined
}

/** The token of the verify that counts as started. A verify restarts after a disconnect. */
function startedVerifyToken(
  { config, kernel, profile }: ResourcePlanInput,
  record: ResourceRecord,
): string {
  const { verifyToken } = config.replication
  const peers = peersToVerify(config, profile, kernel)
  if (verifyToken === '' || !peers.every((peer) => peer && isLinked(peer))) return ''

  const isStartedByPeer = profile.kind !== 'Full' && kernel?.peers.some(isVerifying)
  return isStartedByPeer ? verifyToken : record.verifyToken
}

function planRecordUpdate(input: ResourcePlanInput): PendingResourceStep | undefined {
  const text = 'has state changes to record'
  return findRecordUpdates(input) && { step: 'remember', text }
}

/** Comes before a demotion, so that unsent writes are resynced before the peer can be promoted. */
function planHandshake({
  config,
  profile,
  record,
  kernel,
  isDue,
}: ResourcePlanInput): PendingResourceStep | undefined {
  if (record?.needsHandshake && kernel?.device?.disk === 'UpToDate') {
    return { step: 'confirmFirstSync', text: 'has not confirmed its initial sync' }
  }

  const peer = findDisputedPeer(kernel)
  if (peer === undefined || !isDue('resolveDispute')) return undefined

  // DRBD 9 still replicates to such a peer, so only a promotion needs the dispute resolved.
  const awaitsPromotion = config.replication.primary && kernel?.role === 'Secondary'
  if (profile.kind === 'Full' && !awaitsPromotion) return undefined

  // Disconnecting two primaries would cause a split brain.
  if (kernel?.role === 'Primary' && peer.role === 'Primary') return undefined
  return { step: 'resolveDispute', text: 'has an Inconsistent peer, but no resync is running' }
}

function planDemotion({ config, kernel }: ResourcePlanInput): PendingResourceStep | undefined {
  if (config.replication.primary || kernel?.role !== 'Primary') return undefined
  return { step: 'demote', text: 'is primary, but should be secondary' }
}

/**
 * An open device cannot be demoted, and goes on writing. It must still reconnect, because only a
 * handshake with its peers can prove that its replica is current.
 */
function planConnectBeforeDemotion(input: ResourcePlanInput): PendingResourceStep | undefined {
  const demotion = planDemotion(input)
  const connection = demotion && planConnections(input)
  if (!demotion || connection?.step !== 'connect') return undefined

  // A closed device is demoted first, because two primaries refuse each other.
  return input.isDue('tryDemote') ? { ...demotion, step: 'tryDemote' } : connection
}

/** Whether DRBD has stopped trying to connect to a peer. */
export function hasDropped(kernel: KernelResource | undefined, nodeId: number): boolean {
  const peer = findPeer(kernel, nodeId)
  return peer === undefined || peer.connection === 'StandAlone'
}

/**
 * Plans changes to StandAlone or unneeded connections. A plain reconnect loses no data: DRBD
 * detects a split brain again and disconnects, until one side is set to discard its changes. That
 * side must find its peer waiting, so the peer keeps trying.
 */
function planConnections(input: ResourcePlanInput): PendingResourceStep | undefined {
  const { config, record, kernel, isDue } = input
  const desiredPeers = peersToConnect(config)
  const peers = kernel?.peers ?? []
  if (desiredPeers.length === 0) {
    const isWaiting = peers.some((peer) => peer.connection !== 'StandAlone')
    return isWaiting
      ? { step: 'disconnect', text: 'is waiting for a peer that it does not have' }
      : undefined
  }

  if (config.replication.discardChanges && !record?.discarded) {
    const text = 'has split-brain changes to discard'
    return isDue('discard') ? { step: 'discard', text } : undefined
  }

  const droppedPeers = desiredPeers.filter(({ nodeId }) => hasDropped(kernel, nodeId))
  if (droppedPeers.length === 0 || !isDue('connect')) return undefined

  const names = droppedPeers.map(({ node }) => node).join(' and ')
  return { step: 'connect', text: `has dropped its connection to ${names}` }
}

/**
 * Restarts the sync of a new replica that a peer still refuses after a reconnect. It has never had
 * usable data, so none is lost. A running sync is abandoned only once, so that it can finish.
 */
function planSyncRestart(input: ResourcePlanInput): PendingResourceStep | undefined {
  const { config, isDue, kernel, profile, record } = input
  if (profile.kind !== 'Full' || !record?.origin || record.wasUpToDate) return undefined
  if (kernel?.role !== 'Secondary' || kernel.device?.disk !== 'Inconsistent') return undefined
  if (record.origin === 'Reset' && kernel.peers.some(isSyncTarget)) return undefined

  // A move fails if its target loses the disk before it is provisioned.
  if (!config.provisioned || isDue('connect') || !isDue('restartSync')) return undefined

  const names = findRefusingPeers(config, kernel).map(({ node }) => node)
  if (names.length === 0) return undefined
  return { step: 'restartSync', text: `is refused by ${names.join(' and ')}` }
}

/** The diskful peers to which DRBD has stopped connecting, as it does after a failed handshake. */
function findRefusingPeers(
  config: ResourceConfig,
  kernel: KernelResource | undefined,
): readonly DesiredPeer[] {
  return config.replication.peers.filter(
    ({ nodeId, role }) =>
      role === 'Diskful' && findPeer(kernel, nodeId)?.connection === 'StandAlone',
  )
}

/** Whether a resync from the peer is running or paused. */
export function isSyncTarget(peer: KernelPeer | undefined): boolean {
  return peer?.replication === 'SyncTarget' || peer?.replication === 'PausedSyncT'
}

/**
 * DRBD sees a split brain when two primaries disconnect, even if one wrote nothing. Returns whether
 * this node may then resync from its peer. The caller must check that this node wrote nothing.
 */
export function canAutoResolveSplitBrain({
  config,
  kernel,
  record,
}: Pick<ResourcePlanInput, 'config' | 'kernel' | 'record'>) {
  const { peers, primary, useOldData } = config.replication
  const isIdle = !primary && kernel?.role === 'Secondary'
  return record?.wasShared === true && isIdle && !useOldData && peers.length === 1
}

/** Plans the initial sync only if no node can have data: all are connected and Inconsistent. */
function planFirstSync({
  config,
  record,
  kernel,
}: ResourcePlanInput): PendingResourceStep | undefined {
  if (config.replication.firstSync === undefined) return undefined
  if (kernel?.device?.disk !== 'Inconsistent') return undefined
  if (record === undefined || record.wasUpToDate) return undefined

  const peers = diskfulPeers(config, kernel)
  const areReady = peers.every((peer) => peer && isLinked(peer) && peer.disk === 'Inconsistent')
  if (!areReady || peers.some((peer) => peer?.replication !== 'Established')) return undefined
  return { step: 'firstSync', text: 'has not started its initial sync' }
}

function planResize({ config, kernel, isDue }: ResourcePlanInput): PendingResourceStep | undefined {
  if (kernel?.device?.disk !== 'UpToDate') return undefined

  const { device } = kernel
  if (device.sizeBytes >= config.sizeBytes) return undefined

  const peers = diskfulPeers(config, kernel)
  const areReady = peers.every((peer) => peer?.replication === 'Established')
  if (!areReady || findDisputedPeer(kernel) || !isDue('resize')) return undefined

  const text = `has ${device.sizeBytes} bytes rather than ${config.sizeBytes}`
  return { step: 'resize', text }
}

function planPromotion(input: ResourcePlanInput): PendingResourceStep | undefined {
  const { config, kernel, twoPrimaries, isDue } = input
  if (!config.replication.primary || kernel?.role !== 'Secondary') return undefined
  if (findDisputedPeer(kernel)) return undefined

  const { device, peers } = kernel
  const hasData =
    device?.disk === 'UpToDate' ||
    device?.disk === 'Consistent' ||
    acceptsOutdatedData(input) ||
    peers.some((peer) => isLinked(peer) && peer.disk === 'UpToDate')

  const isBlockedByPrimary = peers.some((peer) => peer.role === 'Primary') && !twoPrimaries

  // In dual-primary mode, a node with no connected peer cannot know that its data is current.
  const mayBeStale = twoPrimaries && !peers.some(isLinked)
  const lacksQuorum = device?.quorum === false && !overridesQuorum(input)
  if (!hasData || isBlockedByPrimary || mayBeStale || lacksQuorum || !isDue('promote')) {
    return undefined
  }

  return { step: 'promote', text: 'is not primary' }
}

/** Plans pausing or resuming the resync, or else a requested online verify. */
function planResyncOrVerify({
  config,
  profile,
  record,
  kernel,
  isDue,
}: ResourcePlanInput): PendingResourceStep | undefined {
  const { syncPaused, verifyToken } = config.replication
  // Includes disconnected peers, so that no resync starts when they reconnect.
  const activePeers = kernel?.peers.filter((peer) => peer.connection !== 'StandAlone') ?? []
  const paused = activePeers.filter(isSyncPaused)
  if (syncPaused && paused.length < activePeers.length) {
    return { step: 'pauseSync', text: 'needs its resync paused' }
  }

  if (!syncPaused && paused.length > 0) {
    return { step: 'resumeSync', text: 'needs its resync resumed' }
  }

  if (verifyToken === '' || verifyToken === record?.verifyToken || !isDue('verify')) {
    return undefined
  }

  const isReady = (peer: KernelPeer | undefined) =>
    peer?.disk === 'UpToDate' && (peer.replication === 'Established' || isVerifying(peer))
  if (kernel?.device?.disk !== 'UpToDate') return undefined

  // Stale marks would count as differences, so wait until a reconnect has cleared them.
  if (activePeers.some((peer) => canClearOutOfSyncBlocks(kernel, peer))) return undefined
  if (!peersToVerify(config, profile, kernel).every(isReady)) return undefined
  return { step: 'verify', text: 'has an online verify pending' }
}

/** Whether this node has paused resync with the peer. */
export function isSyncPaused({ syncSuspended }: KernelPeer): boolean {
  return syncSuspended.includes('user')
}

/** Whether an online verify with the peer is running. */
export function isVerifying({ replication }: KernelPeer): boolean {
  return replication.startsWith('Verify')
}

/** On DRBD 9 the lower node ID of each pair starts the verify, so every pair is compared once. */
export function peersToVerify(
  config: ResourceConfig,
  profile: DrbdProfile,
  kernel: KernelResource | undefined,
): readonly (KernelPeer | undefined)[] {
  return diskfulPeers(config, kernel).filter(
    (peer) => profile.kind !== 'Full' || peer === undefined || peer.nodeId > config.nodeId,
  )
}

/** The kernel's state of each diskful peer; undefined for an unknown peer. */
function diskfulPeers(
  config: ResourceConfig,
  kernel: KernelResource | undefined,
): readonly (KernelPeer | undefined)[] {
  const desiredPeers = config.replication.peers.filter((peer) => peer.role === 'Diskful')
  return desiredPeers.map((peer) => findPeer(kernel, peer.nodeId))
}

/** The kernel's state of a peer; the single peer in 8.4 has no node ID. */
export function findPeer(
  kernel: KernelResource | undefined,
  nodeId: number,
): KernelPeer | undefined {
  const [first] = kernel?.peers ?? []
  return first?.name === ONLY_PEER ? first : kernel?.peers.find((peer) => peer.nodeId === nodeId)
}

function areAllPeersConnected({ kernel }: ResourcePlanInput): boolean {
  return kernel !== undefined && kernel.peers.length > 0 && kernel.peers.every(isLinked)
}
