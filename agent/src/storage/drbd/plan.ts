/**
 * Plans the next step that brings a DRBD resource to its desired state. Pure; a table in the tests
 * lists what is done, and never done, in each state.
 */

import { type DesiredPeer, isLinked, sameData } from '@keelson/shared/model'
import { mustSyncBeforePromotion } from './absent-peers.ts'
import type { ResourceConfig } from './driver.ts'
import {
  findPeerToReconnect,
  hasStrayQuorumSetting,
  mayResumeWithoutPeer,
  quorumSettingNow,
} from './held-writes.ts'
import {
  activePeersOf,
  canClearOutOfSyncBlocks,
  findDisputedPeer,
  hasLeftoverMarks,
  type KernelPeer,
  type KernelResource,
  ONLY_PEER,
} from './kernel/index.ts'
import { followPartner } from './lost-partner.ts'
import { peersToPauseOrResume } from './paused-peers.ts'
import {
  acceptsOutdatedData,
  dropsWriter,
  isIsolatedPrimary,
  needsForcedDemotion,
  overridesQuorum,
} from './plan-role.ts'
import { hasEnoughDisks, isFrozenByFencing, QUORUM_OFF, quorumSettingOf } from './quorum-setting.ts'
import type { ResourceRecord } from './records.ts'
import { mayEndResumeHold, needsResumeHold } from './resume-hold.ts'
import { findResend, findUnconfirmedTargets, findUnmarkedPeers } from './skipped-writes.ts'
import {
  awaitsSyncSource,
  lacksOwnData,
  mayResyncFromStalePeer,
  sharesSyncSource,
} from './sync-source.ts'
import { isRefusedAsUnrelated, isRefusedUnderOrder } from './unrelated-data.ts'
import type { DrbdProfile } from './versions.ts'

/** The possible steps. `ensureResource` runs each at most once per call. */
export type StepName =
  | 'takeDown'
  | 'endPreparation'
  | 'setQuorum'
  | 'requestGeneration'
  | 'renewConnections'
  | 'holdResume'
  | 'endResumeHold'
  | 'makeMetadata'
  | 'configure'
  | 'attach'
  | 'detach'
  | 'remember'
  | 'demote'
  | 'tryDemote'
  | 'yield'
  | 'discard'
  | 'disconnect'
  | 'connect'
  | 'restartSync'
  | 'resetUnrelated'
  | 'firstSync'
  | 'confirmFirstSync'
  | 'resolveDispute'
  | 'clearOutdated'
  | 'resize'
  | 'promote'
  | 'resend'
  | 'pauseSync'
  | 'resumeSync'
  | 'clearMarks'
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

/**
 * Returns the next step that brings a DRBD resource closer to its desired state, or undefined if
 * none is needed or possible now. The candidates are tried in order of priority.
 */
export function planResourceStep(input: ResourcePlanInput): PendingResourceStep | undefined {
  const { config, kernel, record } = input
  // A retired (`parked`) replica keeps its data, but stays down.
  if (config.replication.parked) {
    return kernel && { step: 'takeDown', text: 'is retired, but still up' }
  }

  if (record?.isPreparing) return { step: 'endPreparation', text: 'was promoted by the agent' }

  // DRBD also demotes an isolated primary by itself, as when it meets a peer of another primary.
  // This must precede the return of a peer.
  if (record?.wasIsolated && kernel?.role === 'Secondary') {
    return { step: 'renewConnections', text: 'may have failed writes' }
  }

  // A forced demotion goes first: with quorum off, the frozen writes would be acknowledged. The
  // quorum setting is next, because other steps wait for those writes, or DRBD refuses them.
  const demotion = needsForcedDemotion(input) ? planDemotion(input) : undefined
  const urgentStep = demotion ?? planQuorum(input)
  if (urgentStep) return urgentStep

  // Dual-primary mode has expired, but both nodes are still Primary, so one must step down first.
  // If this node should be Secondary, it is demoted. Otherwise it gives up (yields) the Primary
  // role only if its device is closed.
  if (isDualPrimaryOverdue(input)) return planDemotion(input) ?? planYield(input)

  // The new configuration would disconnect a peer that is still writing, so do not apply it yet.
  if (dropsWriter(input)) return planDemotion(input)

  return (
    planDetach(input) ??
    planResumeHold(input) ??
    planSetup(input) ??
    planRecordUpdate(input) ??
    planHandshake(input) ??
    planResend(input) ??
    planConnectBeforeDemotion(input) ??
    planDemotion(input) ??
    planConnections(input) ??
    planSyncRestart(input) ??
    planFirstSync(input) ??
    planClearOutdated(input) ??
    planLastReplica(input) ??
    planResize(input) ??
    planPromotion(input) ??
    planResyncPause(input) ??
    planVerify(input)
  )
}

/** Plans a change of the quorum setting. A resource that is down gets it when it comes up. */
function planQuorum(input: ResourcePlanInput): PendingResourceStep | undefined {
  const { kernel, record } = input
  if (record === undefined || kernel?.device === undefined) return undefined

  const setting = quorumSettingNow(input)
  if (record.quorum !== setting) {
    return { step: 'setQuorum', text: `needs quorum ${setting === QUORUM_OFF ? 'off' : setting}` }
  }

  const mayResume = setting === QUORUM_OFF && kernel.device.disk === 'UpToDate'
  if (mayResume && isFrozenByFencing(kernel)) return { step: 'setQuorum', text: 'is still frozen' }

  if (hasStrayQuorumSetting(input, setting)) {
    return { step: 'setQuorum', text: 'lacks quorum although it has enough disks' }
  }

  const text = 'needs a new data generation before it writes again'
  return findPeerToReconnect(input) && { step: 'requestGeneration', text }
}

/**
 * Whether this node and a peer are both Primary although dual-primary mode is no longer allowed.
 * DRBD rejects the new configuration until one of them is demoted.
 */
function isDualPrimaryOverdue({ kernel, twoPrimaries }: ResourcePlanInput): boolean {
  const hasPrimaryPeer = kernel?.peers.some((peer) => peer.role === 'Primary') === true
  return kernel?.role === 'Primary' && hasPrimaryPeer && !twoPrimaries
}

/**
 * Plans the `yield` step after dual-primary mode has expired, unless it is in backoff. That step
 * demotes this node only if its device is closed, so the node that uses the volume remains the
 * single primary, even without a coordinator.
 */
function planYield({ isDue }: ResourcePlanInput): PendingResourceStep | undefined {
  if (!isDue('yield')) return undefined
  return { step: 'yield', text: 'is still dual-primary after the allowed period' }
}

function planDetach({ config, kernel }: ResourcePlanInput): PendingResourceStep | undefined {
  if (mayResyncFromStalePeer(config, kernel)) {
    return { step: 'detach', text: 'has lost the source of its resync' }
  }

  if (sharesSyncSource(kernel)) return { step: 'detach', text: 'resyncs while a peer does' }

  return undefined
}

function planResumeHold(input: ResourcePlanInput): PendingResourceStep | undefined {
  if (needsResumeHold(input)) return { step: 'holdResume', text: 'has lost all of its replicas' }

  const text = 'may read from its peers again'
  return mayEndResumeHold(input) ? { step: 'endResumeHold', text } : undefined
}

/**
 * Plans whichever is missing first: metadata, the current configuration, or the attached disk.
 * Returns the step with a `text` that gives its reason, or undefined if no setup step is due.
 */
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

  const isDetached = config.disk !== undefined && kernel.device.disk === 'Diskless'

  // With an incomplete disk, one of two primaries could no longer borrow its quorum.
  const borrowsQuorum =
    config.replication.hasSecondPrimary && kernel.role === 'Primary' && kernel.device.quorum

  const mustWait = borrowsQuorum || awaitsSyncSource(record, kernel)
  if (isDetached && !mustWait && isDue('attach')) {
    return { step: 'attach', text: 'has lost its disk' }
  }

  return undefined
}

/**
 * Compares a resource's stored record with the kernel state and the current requests. Returns the
 * fields to save, or undefined if the record is up to date.
 */
export function findRecordUpdates(input: ResourcePlanInput): Partial<ResourceRecord> | undefined {
  const { config, record, kernel } = input
  if (record === undefined || kernel === undefined) return undefined

  const {
    discardChanges,
    quorumOverride,
    twoPrimariesUntil: requestedDeadline,
  } = config.replication

  const { twoPrimariesUntil: recordedDeadline } = record

  // Dual-primary mode is always time-limited. A deadline of 0 means that the mode is off.
  const isDualPrimaryOn = recordedDeadline > 0

  // A request can move the deadline, but only a reconfiguration turns the mode on or off.
  const dualPrimaryDeadline = isDualPrimaryOn ? (requestedDeadline ?? recordedDeadline) : 0

  // After the mode ends, remember it until all peers are connected, which rules out a split brain.
  const wasRecentlyDualPrimary =
    isDualPrimaryOn || (record.wasShared === true && !areAllPeersConnected(input))

  // A request to discard split-brain changes is complete once all peers have reconnected.
  const staysDiscarded = record.discarded && !isRefusedUnderOrder(input)
  const discarded = discardChanges && (staysDiscarded || areAllPeersConnected(input))
  const { partner, unmarkedPeers } = followPartner(input)
  const currentFields = {
    wasUpToDate: record.wasUpToDate || kernel.device?.disk === 'UpToDate',
    lacksOwnData: lacksOwnData(config, record, kernel),
    unconfirmedTargets: findUnconfirmedTargets(record, kernel),
    unmarkedPeers: [...new Set([...findUnmarkedPeers(record, kernel), ...unmarkedPeers])].sort(),
    partner,
    discarded,
    discardOffers: discardChanges && !discarded ? (record.discardOffers ?? 0) : 0,
    verifyToken: startedVerifyToken(input, record),
    twoPrimariesUntil: dualPrimaryDeadline,
    wasShared: wasRecentlyDualPrimary,
    wasIsolated: input.profile.kind === 'Full' && isIsolatedPrimary(kernel),
    isGenerationRequested: record.isGenerationRequested === true && mayResumeWithoutPeer(input),
    // A request to promote without quorum is used up once this node is Primary.
    ...(quorumOverride !== undefined && kernel.role === 'Primary' && { quorumOverride }),
  }

  // A record without an optional field must compare equal to one where it is false or empty.
  const recordedFields = {
    discardOffers: 0,
    wasShared: false,
    wasIsolated: false,
    isGenerationRequested: false,
    lacksOwnData: false,
    unconfirmedTargets: [],
    unmarkedPeers: [],
    ...record,
  }

  const hasChanges = (Object.keys(currentFields) as (keyof typeof currentFields)[]).some(
    (key) => !sameData(currentFields[key], recordedFields[key]),
  )

  return hasChanges ? currentFields : undefined
}

/**
 * Returns the `verifyToken` to store in a resource's record. Each online verify request has its own
 * token, and the planner starts a verify while the stored token differs from the requested token.
 *
 * - No request, or a disconnected peer: '', so that an interrupted verify starts again.
 * - A verify is running on DRBD 8.4: the requested token, so that no second verify starts.
 * - Otherwise: the stored token, unchanged.
 */
function startedVerifyToken(
  { config, kernel, profile }: ResourcePlanInput,
  record: ResourceRecord,
): string {
  const { verifyToken } = config.replication
  const peers = peersToVerify(config, profile, kernel)
  const isRequested = verifyToken !== ''
  if (!isRequested) return ''

  const areAllConnected = peers.every((peer) => peer && isLinked(peer))
  if (!areAllConnected) return ''

  // On DRBD 8.4 either node may start the verify, so any running verify fulfills the request.
  const isDrbd84 = profile.kind !== 'Full'
  const isFulfilledByRunningVerify = isDrbd84 && kernel?.peers.some(isVerifying)
  return isFulfilledByRunningVerify ? verifyToken : record.verifyToken
}

function planRecordUpdate(input: ResourcePlanInput): PendingResourceStep | undefined {
  const text = 'has state changes to record'
  return findRecordUpdates(input) && { step: 'remember', text }
}

/**
 * Plans a reconnect, which makes two DRBD nodes compare their disk states again. Callers plan this
 * before a demotion, so that unsent writes are resynced before the peer can be promoted.
 */
function planHandshake({
  config,
  profile,
  record,
  kernel,
  isDue,
}: ResourcePlanInput): PendingResourceStep | undefined {
  // Case 1: the initial sync was skipped on DRBD 8.4, and the nodes have not reconnected since.
  if (record?.needsHandshake && kernel?.device?.disk === 'UpToDate') {
    return { step: 'confirmFirstSync', text: 'has not confirmed its initial sync' }
  }

  // Case 2: a peer's state is "disputed": this node sees it as Inconsistent, but no resync runs.
  const peer = findDisputedPeer(kernel)
  if (peer === undefined || !isDue('resolveDispute')) return undefined

  // DRBD 9 still replicates to such a peer, so only a promotion needs the dispute resolved.
  const awaitsPromotion = config.replication.primary && kernel?.role === 'Secondary'
  const isDrbd9 = profile.kind === 'Full'
  if (isDrbd9 && !awaitsPromotion) return undefined

  // Disconnecting two primaries would cause a split brain.
  if (kernel?.role === 'Primary' && peer.role === 'Primary') return undefined
  return { step: 'resolveDispute', text: 'has an Inconsistent peer, but no resync is running' }
}

function planDemotion({ config, kernel }: ResourcePlanInput): PendingResourceStep | undefined {
  if (config.replication.primary || kernel?.role !== 'Primary') return undefined
  return { step: 'demote', text: 'is primary, but should be secondary' }
}

/**
 * Plans for a primary that needs both a demotion and a reconnect; undefined in any other case. An
 * open device cannot be demoted and goes on writing, so the reconnect must not wait for the
 * demotion: only a handshake with the peers can prove that this replica is current.
 */
function planConnectBeforeDemotion(input: ResourcePlanInput): PendingResourceStep | undefined {
  const demotion = planDemotion(input)
  const connection = demotion && planConnections(input)
  if (!demotion || connection?.step !== 'connect') return undefined

  // Try the demotion first, because two primaries refuse to connect. If the device is open,
  // `tryDemote` goes into backoff, and the reconnect runs instead.
  return input.isDue('tryDemote') ? { ...demotion, step: 'tryDemote' } : connection
}

/** Whether DRBD has stopped trying to connect to a peer. */
export function hasDropped(kernel: KernelResource | undefined, nodeId: number): boolean {
  const peer = findPeer(kernel, nodeId)
  return peer === undefined || peer.connection === 'StandAlone'
}

/**
 * Plans a connection change: disconnects if the resource should have no peers, discards local
 * split-brain changes if that is requested, or else reconnects to peers that DRBD has dropped.
 */
function planConnections(input: ResourcePlanInput): PendingResourceStep | undefined {
  const { config, record, kernel, isDue } = input
  const desiredPeers = config.replication.peers
  const peers = kernel?.peers ?? []
  if (desiredPeers.length === 0) {
    const hasActivePeer = peers.some((peer) => peer.connection !== 'StandAlone')
    return hasActivePeer
      ? { step: 'disconnect', text: 'is waiting for a peer that it does not have' }
      : undefined
  }

  // Until the discard has happened, plan no plain reconnect: DRBD would refuse it as split brain.
  if (config.replication.discardChanges && !record?.discarded) {
    if (isRefusedAsUnrelated(input)) return { step: 'resetUnrelated', text: 'has unrelated data' }

    const text = 'has split-brain changes to discard'
    return isDue('discard') ? { step: 'discard', text } : undefined
  }

  // Reconnecting loses no data even after a split brain, because DRBD detects it and disconnects
  // again. The survivor must keep trying, so that the side that discards finds it listening.
  const droppedPeers = desiredPeers.filter(({ nodeId }) => hasDropped(kernel, nodeId))
  if (droppedPeers.length === 0 || !isDue('connect')) return undefined

  const names = droppedPeers.map(({ node }) => node).join(' and ')
  return { step: 'connect', text: `has dropped its connection to ${names}` }
}

/**
 * Plans restarting, from empty metadata, the initial sync of a new DRBD 9 replica that a peer keeps
 * refusing to connect to. The replica has never had usable data, so none is lost.
 */
function planSyncRestart(input: ResourcePlanInput): PendingResourceStep | undefined {
  const { config, isDue, kernel, profile, record } = input

  // `origin` says how the agent last wrote empty metadata: 'Created', or 'Reset' by such a restart.
  // If it is unset, the metadata is older than the record, and the disk may hold real data.
  const isNewReplica = record?.origin && !record.wasUpToDate
  const isDrbd9 = profile.kind === 'Full'
  if (!isDrbd9 || !isNewReplica) return undefined
  if (kernel?.role !== 'Secondary' || kernel.device?.disk !== 'Inconsistent') return undefined

  // A running sync is abandoned only once, so that it can eventually finish.
  const wasRestartedBefore = record?.origin === 'Reset'
  if (wasRestartedBefore && kernel.peers.some(isSyncTarget)) return undefined

  // Wait until the replica's creation has been recorded (`provisioned`). The restart detaches the
  // disk, and before that point a detached disk would fail the replica move that is adding it.
  if (!config.provisioned) return undefined

  // Try a plain reconnect first. A step is not due while it is in backoff after a failure.
  const hasReconnectFailed = !isDue('connect')
  if (!hasReconnectFailed || !isDue('restartSync')) return undefined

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
 * Whether this node may resolve a split brain by discarding its own side. DRBD sees a split brain
 * whenever two primaries disconnect, even if one wrote nothing. So this applies to an unused
 * Secondary that was in dual-primary mode (`wasShared`) with its only peer, unless an administrator
 * chose its data (`useOldData`). The caller must still check that this node wrote nothing.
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

/**
 * Plans the initial sync on the node that is designated to start it (`firstSync`). That overwrites
 * the peers, so no replica may have data: all must be connected, idle and Inconsistent.
 */
function planFirstSync({
  config,
  record,
  kernel,
}: ResourcePlanInput): PendingResourceStep | undefined {
  if (config.replication.firstSync === undefined) return undefined
  if (kernel?.device?.disk !== 'Inconsistent') return undefined
  if (record === undefined || record.wasUpToDate) return undefined

  const peers = diskfulPeers(config, kernel)
  const areAllEmpty = peers.every((peer) => peer && isLinked(peer) && peer.disk === 'Inconsistent')
  if (!areAllEmpty || peers.some((peer) => peer?.replication !== 'Established')) return undefined
  return { step: 'firstSync', text: 'has not started its initial sync' }
}

/** DRBD 8.4 keeps a disk Consistent until it hears from its peer, even if that peer is removed. */
function planLastReplica({
  config,
  kernel,
  isDue,
}: ResourcePlanInput): PendingResourceStep | undefined {
  const isIdle = kernel?.role === 'Secondary' && !config.replication.primary
  if (!isIdle || kernel.device?.disk !== 'Consistent') return undefined
  if (config.replication.peers.length > 0 || !isDue('clearOutdated')) return undefined

  return { step: 'clearOutdated', text: 'is Consistent, but has no peer to wait for' }
}

/**
 * Plans this node's part in the coordinator's order to mark Outdated data as UpToDate. The order
 * may be late, so the node checks again that all data replicas are Outdated and in sync.
 */
function planClearOutdated({
  config,
  kernel,
  isDue,
}: ResourcePlanInput): PendingResourceStep | undefined {
  if (!config.replication.clearOutdated || kernel === undefined) return undefined

  const isOutdatedAndInSync = (peer: KernelPeer | undefined): boolean =>
    peer?.disk === 'Outdated' && peer.replication === 'Established' && peer.outOfSyncBytes === 0
  if (!diskfulPeers(config, kernel).every(isOutdatedAndInSync)) return undefined

  // A diskless primary completes no I/O on Outdated data, but blocks the promotion that clears it.
  const isDisklessPrimary = config.disk === undefined && kernel.role === 'Primary'
  if (isDisklessPrimary) return { step: 'demote', text: 'is primary, but all data is Outdated' }

  const hasPrimary = [kernel, ...kernel.peers].some(({ role }) => role === 'Primary')
  if (kernel.device?.disk !== 'Outdated' || hasPrimary || !isDue('clearOutdated')) return undefined

  return { step: 'clearOutdated', text: 'is Outdated, but no replica has newer data' }
}

/**
 * Plans growing an UpToDate device to its desired size, once all diskful peers are connected and
 * none is resyncing or stuck as Inconsistent. Plans nothing while an earlier attempt is in backoff
 * (`isDue` is false).
 */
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

/**
 * Plans a requested promotion, if this node reaches usable data and may safely write to it. Returns
 * undefined otherwise, or while an earlier attempt is in backoff (`isDue` is false).
 */
function planPromotion(input: ResourcePlanInput): PendingResourceStep | undefined {
  const { config, kernel, profile, twoPrimaries: isDualPrimaryAllowed, isDue } = input
  if (!config.replication.primary || kernel?.role !== 'Secondary') return undefined
  // A peer that is Inconsistent without a resync could miss writes, so it is reconnected first.
  if (findDisputedPeer(kernel) || mustSyncBeforePromotion(input)) return undefined

  const { device, peers } = kernel
  const reachesUsableData =
    device?.disk === 'UpToDate' ||
    device?.disk === 'Consistent' ||
    acceptsOutdatedData(input) ||
    peers.some((peer) => isLinked(peer) && peer.disk === 'UpToDate')

  const isBlockedByPrimary = peers.some((peer) => peer.role === 'Primary') && !isDualPrimaryAllowed

  // In dual-primary mode, a node with no connected peer cannot know that its data is current.
  const mayBeStale = isDualPrimaryAllowed && !peers.some(isLinked)

  // DRBD 8.4 has no quorum, and would promote beside a peer that it knows to be behind.
  const hasQuorum =
    device?.quorum ?? hasEnoughDisks(kernel, quorumSettingOf(config.replication, profile))

  const lacksQuorum = !hasQuorum && !overridesQuorum(input)
  if (!reachesUsableData || isBlockedByPrimary || mayBeStale || lacksQuorum || !isDue('promote')) {
    return undefined
  }

  return { step: 'promote', text: 'is not primary' }
}

/** Precedes a demotion, after which DRBD would make an Outdated peer UpToDate without a resync. */
function planResend({ record, kernel, isDue }: ResourcePlanInput): PendingResourceStep | undefined {
  const resend = findResend(record, kernel)
  if (resend === undefined || !isDue('resend')) return undefined

  return { step: 'resend', text: `has writes that ${resend.peer.name} may lack` }
}

/** Pauses come first, so that a source never has two targets at a time. */
function planResyncPause({ config, kernel }: ResourcePlanInput): PendingResourceStep | undefined {
  if (peersToPauseOrResume(config, kernel, 'pause').length > 0) {
    return { step: 'pauseSync', text: 'needs its resync paused' }
  }

  return peersToPauseOrResume(config, kernel, 'resume').length > 0
    ? { step: 'resumeSync', text: 'needs its resync resumed' }
    : undefined
}

/** Plans a requested online verify, once the replicas to compare are connected and UpToDate. */
function planVerify({
  config,
  profile,
  record,
  kernel,
  isDue,
}: ResourcePlanInput): PendingResourceStep | undefined {
  // Each verify request has its own token, which is recorded once that verify has started.
  const { verifyToken } = config.replication
  const hasNewRequest = verifyToken !== '' && verifyToken !== record?.verifyToken
  if (!hasNewRequest || !isDue('verify')) return undefined

  const isReady = (peer: KernelPeer | undefined) =>
    peer?.disk === 'UpToDate' && (peer.replication === 'Established' || isVerifying(peer))
  if (kernel?.device?.disk !== 'UpToDate') return undefined

  // Leftover out-of-sync blocks would count as differences, so they have to be cleared first.
  if (kernel.peers.some((peer) => hasLeftoverMarks(kernel, peer)) && isDue('clearMarks')) {
    return { step: 'clearMarks', text: 'has leftover out-of-sync blocks, and a verify pending' }
  }

  if (activePeersOf(kernel).some((peer) => canClearOutOfSyncBlocks(kernel, peer))) return undefined
  if (!peersToVerify(config, profile, kernel).every(isReady)) return undefined
  return { step: 'verify', text: 'has an online verify pending' }
}

/** Whether an online verify with the peer is running. */
export function isVerifying({ replication }: KernelPeer): boolean {
  return replication.startsWith('Verify')
}

/**
 * The diskful peers with which this node starts an online verify; an entry is undefined if the
 * kernel does not list that peer. On DRBD 9 (`Full`), these are only the peers with a higher node
 * ID, so that each pair is compared once.
 */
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
