/** Performs the real DRBD planner's steps on a simulated kernel. */

import { KeelsonError } from '@keelson/shared/errors'
import type { FakeVolume } from '../../pools/index.ts'
import { configForAttach } from '../absent-peers.ts'
import type { ResourceConfig } from '../driver.ts'
import { findPeerToReconnect, quorumSettingNow } from '../held-writes.ts'
import { ONLY_PEER } from '../kernel/index.ts'
import { dataBytes } from '../metadata-size.ts'
import { peersToPauseOrResume } from '../paused-peers.ts'
import {
  canAutoResolveSplitBrain,
  findRecordUpdates,
  type ResourcePlanInput,
  type StepName,
} from '../plan.ts'
import {
  acceptsOutdatedData,
  canFailIo,
  isIsolatedPrimary,
  needsForcedDemotion,
  needsNewGeneration,
  overridesQuorum,
} from '../plan-role.ts'
import { QUORUM_OFF, type QuorumSetting, quorumSettingOf } from '../quorum-setting.ts'
import { peerRecordsOf, peersToCutOff, type ResourceRecord } from '../records.ts'
import { afterResend, findResend } from '../skipped-writes.ts'
import { type AdjustOptions, keepsDiskDetached, newDiskFields } from '../sync-source.ts'
import { discardOffersAfterNext } from '../unrelated-data.ts'
import { usesFencing } from './fencing.ts'
import { forceResyncOnPeerChange, forgetPeers, trackNewPeers } from './membership.ts'
import { beginGeneration, dirtyBlockBytes, makeMetadata, readMetadata } from './metadata.ts'
import { changeSetting, needsForQuorum } from './quorum.ts'
import {
  activeLinks,
  allowsDualPrimary,
  attachedMetadataOf,
  connectedTo,
  type Fabric,
  type FakeKernel,
  type Member,
  nodeOf,
  peerOf,
  type ReplicaGroup,
  reachableFrom,
  reachesData,
} from './replica-group.ts'
import {
  dropLink,
  forceSecondary,
  reconnectAtOnce,
  removeMember,
  resyncAfterDemotion,
  settleReplicaGroup,
} from './settle.ts'
import { beginVerify, runSyncHandshake } from './sync.ts'
import { toKernelResource } from './view.ts'
import { rewriteFirstBlock } from './writes.ts'

/** One resource during a driver call. */
export interface FakeResourceContext {
  readonly fabric: Fabric
  readonly kernel: FakeKernel
  readonly group: ReplicaGroup
  readonly config: ResourceConfig
  /** What the planner saw when it chose the step. Its `kernel` is the state reported then. */
  readonly situation: ResourcePlanInput
  hashOf(config: ResourceConfig): string
  remember(change: Partial<ResourceRecord>): void
}

/** Does one step; false when it had no effect and is to be tried again later. */
export type FakeStep = (resource: FakeResourceContext) => boolean | undefined

/** The results of a step: `DONE` resets its backoff, and `RETRY_LATER` starts or extends it. */
const DONE = true
const RETRY_LATER = false

/** Every step by name. */
export const FAKE_STEPS: Readonly<Record<StepName, FakeStep>> = {
  takeDown(resource) {
    takeDown(resource, memberOf(resource))
    resource.remember({ configHash: '' })
    return DONE
  },
  // The fake's steps are atomic, so none leaves a promotion behind.
  endPreparation: () => RETRY_LATER,
  setQuorum: (resource) => setQuorum(resource, quorumSettingNow(resource.situation)),
  requestGeneration,
  renewConnections,
  holdResume,
  endResumeHold,
  makeMetadata: createMetadata,
  configure: (resource) => configure(resource),
  attach,
  detach,
  remember({ situation, remember }) {
    remember(findRecordUpdates(situation) ?? {})
    return DONE
  },
  demote: (resource) => setPrimary(resource, false),
  tryDemote: demoteIfClosed,
  yield: demoteIfClosed,
  promote: (resource) => setPrimary(resource, true),
  discard(resource) {
    const result = reconnect(resource, true)
    resource.remember({ discardOffers: discardOffersAfterNext(resource.situation) })
    return result
  },
  connect: (resource) =>
    reconnect(resource, canAutoResolveSplitBrain(resource.situation) && isUnwritten(resource)),
  disconnect: () => DONE,
  restartSync,
  resetUnrelated,
  firstSync,
  confirmFirstSync: repeatHandshake,
  resolveDispute: repeatHandshake,
  clearOutdated,
  resize,
  resend,
  pauseSync: (resource) => setPaused(resource, 'pause'),
  resumeSync: (resource) => setPaused(resource, 'resume'),
  clearMarks: repeatHandshake,
  verify,
}

/** Removes a resource from its kernel. Throws `in-use` while the device is open. */
export function takeDown(
  resource: Pick<FakeResourceContext, 'fabric' | 'group'>,
  member: Member,
): void {
  const { group } = resource
  releaseDevice(resource, member)

  const isNeeded = connectedTo(group, member).some((peer) => needsForQuorum(group, peer, member))
  if (isNeeded && resource.fabric.profile.kind === 'Full') {
    throw new KeelsonError('UNAVAILABLE', 'waiting until its primary can do without it', {
      reason: 'peer-not-ready',
    })
  }

  removeMember(resource.fabric, resource.group, member, { isCleanShutdown: true })
}

/** Demotes a primary, and leaves its connections up. Throws `in-use` while the device is open. */
export function demote(
  resource: Pick<FakeResourceContext, 'fabric' | 'group'>,
  member: Member,
): void {
  releaseDevice(resource, member)
  applyRole(resource, member, { primary: false })
}

function releaseDevice(
  { fabric, group }: Pick<FakeResourceContext, 'fabric' | 'group'>,
  member: Member,
): void {
  // As the real driver does, because suspended writes would keep the device open for ever.
  if (canFailIo(fabric.profile) && isIsolatedPrimary(toKernelResource(fabric, group, member))) {
    failIo({ fabric, group }, member)
    settleReplicaGroup(fabric, group)
  }

  checkClosed(group, member)
}

/** DRBD 9 demotes the primary. DRBD 8.4 detaches its disk, and then refuses its peer's data. */
function failIo(resource: Pick<FakeResourceContext, 'fabric' | 'group'>, member: Member): void {
  const { fabric, group } = resource
  forceSecondary(group, member)
  if (fabric.profile.kind === 'Full') return

  replaceDisk(resource, member, undefined)
  for (const { node } of member.config.replication.peers) member.standAlone.add(node)
  member.isFrozen = false
  member.primary = member.open
}

/** The fake drops no generation, but the reconnect takes its time. */
function requestGeneration(resource: FakeResourceContext): boolean {
  const { fabric, group, config, situation, remember } = resource
  const member = memberOf(resource)
  const peer = findPeerToReconnect(situation)
  const link = activeLinks(group, member).find((one) => nodeOf(peerOf(one, member)) === peer?.name)
  if (link) dropLink(fabric, group, link)

  remember({ isGenerationRequested: true })
  return setQuorum(resource, quorumSettingOf(config.replication, fabric.profile))
}

function renewConnections(resource: FakeResourceContext): boolean {
  memberOf(resource).met.clear()
  resource.remember({ wasIsolated: false })
  return DONE
}

function holdResume(resource: FakeResourceContext): boolean {
  memberOf(resource).isHeld = true
  resource.remember({ isResumeHeld: true })
  reconnect(resource, false)
  return DONE
}

/** Only a writer that was held keeps the generation that it begins as it resumes. */
function endResumeHold(resource: FakeResourceContext): boolean {
  const member = memberOf(resource)
  member.isHeld = false
  member.missed.clear()

  settleReplicaGroup(resource.fabric, resource.group)
  resource.remember({ isResumeHeld: false })
  return DONE
}

function attach(resource: FakeResourceContext): boolean {
  const config = configForAttach(resource.config, resource.situation.kernel)
  const situation = { ...resource.situation, configHash: resource.hashOf(config) }

  configure({ ...resource, config, situation }, { isAttachStep: true })
  return !situation.record?.lacksOwnData
}

function setQuorum(resource: FakeResourceContext, setting: QuorumSetting): boolean {
  const { fabric, group, remember } = resource
  const member = memberOf(resource)
  changeSetting(group, member, setting)
  if (setting === QUORUM_OFF) member.isFrozen = false

  settleReplicaGroup(fabric, group)
  remember({ quorum: setting })
  return DONE
}

function memberOf({ group, kernel }: FakeResourceContext): Member {
  return group.members.get(kernel.node)!
}

/** A pending write means that the device is open. */
function checkClosed(group: ReplicaGroup, member: Member): void {
  if (!member.open && ![...group.writes].some(({ primary }) => primary === member)) return

  const problem = `volume ${member.config.name} is held open on ${nodeOf(member)}`
  throw new KeelsonError('FAILED_PRECONDITION', problem, { reason: 'in-use' })
}

function createMetadata(resource: FakeResourceContext): boolean {
  const { fabric, kernel, config, situation, remember } = resource
  const volume = findDevice(kernel, config)
  const usableBytes = dataBytes(fabric.profile.kind, volume.sizeBytes)
  if (usableBytes < config.sizeBytes) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `${config.disk} has room for ${usableBytes} bytes`,
    )
  }

  if (config.provisioned) checkMetadata(config, volume)
  else volume.replication = makeMetadata(config.sizeBytes)

  remember({ hasMetadata: true, ...(!config.provisioned && newDiskFields(situation.kernel)) })
  return DONE
}

function checkMetadata({ name }: ResourceConfig, volume: FakeVolume): void {
  if (readMetadata(volume)) return
  throw new KeelsonError('DATA_LOSS', `the replica of volume ${name} has lost its metadata`)
}

function findDevice({ disk }: FakeKernel, config: ResourceConfig): FakeVolume {
  for (const { volumes } of disk.pools.values()) {
    for (const volume of volumes.values()) {
      if (volume.attached && `/dev/fake-${volume.uid}` === config.disk) return volume
    }
  }

  throw new KeelsonError('FAILED_PRECONDITION', `${config.disk} is not there`)
}

/** Brings the resource up, or applies the desired configuration and disk to a running one. */
function configure(resource: FakeResourceContext, purpose: AdjustOptions = {}): boolean {
  const { fabric, group, kernel, config, situation, remember } = resource
  const { record, kernel: reportedState, twoPrimaries: isDualPrimaryAllowed } = situation
  const isDiskless =
    config.disk === undefined || keepsDiskDetached(fabric.profile, record, reportedState, purpose)

  const setting = quorumSettingNow(situation)
  const volume = isDiskless ? undefined : findDevice(kernel, config)
  if (volume) checkMetadata(config, volume)

  let member = group.members.get(kernel.node)
  if (member && member.config.nodeId !== config.nodeId) {
    takeDown(resource, member)
    member = undefined
  }

  if (!member) {
    member = {
      kernel,
      config,
      volume: undefined,
      sizeBytes: config.sizeBytes,
      lease: undefined,
      primary: false,
      open: false,
      setting,
      quorum: false,
      unenforcedIn: undefined,
      isFrozen: false,
      isUnproven: false,
      isHeld: false,
      met: new Set(),
      steppedDown: new Set(),
      failedWritesIn: undefined,
      superseded: new Set(),
      pausedPeers: new Set(),
      standAlone: new Set(),
      discard: new Set(),
      missed: new Set(),
      failsIo: false,
      reachable: new Set(),
    }
    fabric.groups.set(group.uid, group)
    group.members.set(kernel.node, member)
  }

  // DRBD refuses to turn dual-primary mode off while two primaries are connected.
  const isDualPrimary = member.primary && connectedTo(group, member).some((other) => other.primary)
  if (isDualPrimary && !isDualPrimaryAllowed) {
    throw new KeelsonError('FAILED_PRECONDITION', 'two primaries are not forbidden while there are')
  }

  const isAttachingToPrimary = member.primary && !member.volume && volume !== undefined
  const isIncomplete = volume && readMetadata(volume)?.state === 'Inconsistent'
  if (isAttachingToPrimary && isIncomplete && !reachesData(group, member)) {
    throw new KeelsonError('FAILED_PRECONDITION', 'can only attach to data with the current UUID')
  }

  const connectedPeers = connectedTo(group, member)
  if (member.volume !== volume) replaceDisk(resource, member, volume)

  // A connection with a new address is set up anew.
  for (const { node } of peersToCutOff(record, config)) member.standAlone.delete(node)

  member.config = config
  changeSetting(group, member, setting)
  forgetPeers(member)
  trackNewPeers(member)
  if (fabric.profile.kind !== 'Full') forceResyncOnPeerChange(fabric, record, member)

  // A primary negotiates over its existing connections, so that it keeps its access to the data.
  if (isAttachingToPrimary) reconnectAtOnce(fabric, group, member, connectedPeers)

  settleReplicaGroup(fabric, group)

  const { twoPrimariesUntil = 0 } = config.replication
  remember({
    configHash: situation.configHash,
    minor: config.minor,
    twoPrimariesUntil,
    sizeBytes: Math.max(config.sizeBytes, record?.sizeBytes ?? 0),
    peers: peerRecordsOf(config),
    quorum: setting,
  })

  return DONE
}

function detach(resource: FakeResourceContext): boolean {
  replaceDisk(resource, memberOf(resource), undefined)
  resource.remember({ lacksOwnData: true })
  settleReplicaGroup(resource.fabric, resource.group)
  return DONE
}

/** Attaching or detaching a disk changes the data state, so all connections restart. */
function replaceDisk(
  { fabric, group }: Pick<FakeResourceContext, 'fabric' | 'group'>,
  member: Member,
  volume: FakeVolume | undefined,
): void {
  for (const link of activeLinks(group, member)) dropLink(fabric, group, link)
  if (member.volume) member.volume.inUse = false
  if (volume) volume.inUse = true

  // A pending write is no longer on a disk that the node can use.
  for (const { applied, done } of group.writes) {
    applied.delete(member)
    done.delete(member)
  }

  member.volume = volume
  member.isUnproven = usesFencing(fabric, member) && attachedMetadataOf(member)?.outdated.size === 0
}

function setPrimary(resource: FakeResourceContext, primary: boolean): boolean {
  const { fabric, group } = resource
  const member = memberOf(resource)

  // A normal demotion needs a closed device. So does a promotion while the device is still open
  // from before a forced demotion (`failsIo`), because that opener must not write again.
  if (!primary && needsForcedDemotion(resource.situation)) {
    failIo(resource, member)
    renewConnections(resource)
  }

  if (primary ? member.failsIo : member.primary) checkClosed(group, member)

  const others = [...reachableFrom(group, member)].filter((other) => other.primary)
  // DRBD asks every reachable node before a promotion, including indirectly connected nodes.
  if (primary && others.length > 0 && !allowsDualPrimary(fabric.clock.now(), member, ...others)) {
    return RETRY_LATER
  }

  const data = attachedMetadataOf(member)
  if (primary && data && acceptsOutdatedData(resource.situation)) {
    beginGeneration(data, fabric.rng.hex(8))
    data.state = 'UpToDate'
  }

  if (primary && !member.quorum && overridesQuorum(resource.situation)) {
    for (const { node } of member.config.replication.peers) {
      if (!member.reachable.has(node)) data?.outdated.add(node)
    }
  }

  // DRBD 8.4 begins a generation by itself when it is promoted without its peer.
  const isAlone = fabric.profile.kind !== 'Full' && connectedTo(group, member).length === 0
  applyRole(resource, member, { primary })

  if (primary && (isAlone || needsNewGeneration(resource.situation))) {
    rewriteFirstBlock(fabric, group, member)
    settleReplicaGroup(fabric, group)
  }

  return DONE
}

function applyRole(
  { fabric, group }: Pick<FakeResourceContext, 'fabric' | 'group'>,
  member: Member,
  { primary }: Pick<Member, 'primary'>,
): void {
  if (primary && !member.primary) {
    for (const listener of fabric.promotionListeners) listener(member)
  }

  for (const peer of connectedTo(group, member)) {
    if (primary) peer.steppedDown.delete(nodeOf(member))
    else if (member.primary) peer.steppedDown.add(nodeOf(member))
  }

  member.primary = primary

  // A promotion cancels a pending discard: a primary's data is never given up in a split brain.
  if (primary) member.discard.clear()
  if (primary) member.isUnproven = false
  else member.isFrozen = false

  // After a role change, the first write that a peer misses begins a new data generation again.
  member.missed.clear()

  if (!primary) resyncAfterDemotion(group)

  settleReplicaGroup(fabric, group)
}

function demoteIfClosed(resource: FakeResourceContext): boolean {
  return !memberOf(resource).open && setPrimary(resource, false)
}

function isUnwritten(resource: FakeResourceContext): boolean {
  const bitmaps = attachedMetadataOf(memberOf(resource))?.dirt
  return (
    bitmaps !== undefined && [...bitmaps.values()].every((bitmap) => dirtyBlockBytes(bitmap) === 0)
  )
}

/**
 * Lets the dropped connections start again; with `discards`, this node gives up its side of a split
 * brain. Always backs off, because the handshakes run later and may be refused.
 */
function reconnect(resource: FakeResourceContext, discards: boolean): boolean {
  const { fabric, group } = resource
  const member = memberOf(resource)

  // The real driver refuses a discard on a primary as `in-use`. Marking it open forces that error.
  if (discards && member.primary) checkClosed(group, Object.assign(member, { open: true }))

  for (const { node } of member.config.replication.peers) {
    member.standAlone.delete(node)
    if (discards) member.discard.add(node)
    else member.discard.delete(node)
  }

  settleReplicaGroup(fabric, group)
  return RETRY_LATER
}

/** Simulated replicas have no bitmap UUIDs, so the order of the connections does not matter. */
function restartSync(resource: FakeResourceContext): boolean {
  const { fabric, group, kernel, config, remember } = resource
  const member = memberOf(resource)
  for (const link of activeLinks(group, member)) dropLink(fabric, group, link)
  findDevice(kernel, config).replication = makeMetadata(member.sizeBytes)
  remember({ origin: 'Reset' })
  return reconnect(resource, false)
}

function resetUnrelated(resource: FakeResourceContext): boolean {
  const { config, fabric, group, kernel, remember } = resource
  findDevice(kernel, config).replication = makeMetadata(memberOf(resource).sizeBytes)
  remember({ discardOffers: 0 })
  settleReplicaGroup(fabric, group)
  return DONE
}

/** Makes this node the initial sync source; the plan has checked that no replica has data. */
function firstSync(resource: FakeResourceContext): boolean {
  const { fabric, group, config } = resource
  const member = memberOf(resource)
  const skips = config.replication.firstSync === 'Skip' && fabric.profile.canSkipFirstSync
  const others = connectedTo(group, member).filter(({ volume }) => volume)
  const generation = fabric.rng.hex(8)
  for (const replica of skips ? [member, ...others] : [member]) {
    const data = attachedMetadataOf(replica)!
    beginGeneration(data, generation)
    data.state = 'UpToDate'
    // No block is out of sync yet. The handshake gives a peer without data a full resync.
    data.dirt.clear()
  }

  for (const link of activeLinks(group, member)) runSyncHandshake(group, link, { isNewLink: false })
  settleReplicaGroup(fabric, group)
  return DONE
}

/** Simulated peers share one state, so comparing their data is all that a handshake adds. */
function repeatHandshake(resource: FakeResourceContext): boolean {
  const { fabric, group } = resource
  for (const link of activeLinks(group, memberOf(resource))) {
    if (link.up) runSyncHandshake(group, link, { isNewLink: false })
  }

  settleReplicaGroup(fabric, group)
  return RETRY_LATER
}

/** The fake skips no writes and drops no marks, so a handshake is all that a peer can need. */
function resend(resource: FakeResourceContext): boolean {
  const { kernel, record } = resource.situation
  resource.remember(afterResend(record!, findResend(record, kernel)!))
  return repeatHandshake(resource)
}

/**
 * Has the effect of the real step's forced promotion and immediate demotion: the data is UpToDate
 * in a new generation, which the peers adopt in an empty resync.
 */
function clearOutdated(resource: FakeResourceContext): boolean {
  const { fabric, group } = resource
  const member = memberOf(resource)
  checkClosed(group, member)

  const data = attachedMetadataOf(member)!
  beginGeneration(data, fabric.rng.hex(8))
  data.state = 'UpToDate'
  member.isUnproven = false

  applyRole(resource, member, { primary: false })
  return DONE
}

/** The device grows on all nodes at once, after the backing disks have grown. */
function resize(resource: FakeResourceContext): boolean {
  const { fabric, group, config } = resource
  const member = memberOf(resource)
  const replicas = [member, ...connectedTo(group, member)]
  const diskful = replicas.filter(({ volume }) => volume)

  // DRBD resizes only with a primary. If there is none, the real driver briefly promotes one node:
  // the diskful one with the lowest ID.
  const lowestNodeId = Math.min(...diskful.map((replica) => replica.config.nodeId))
  if (!replicas.some(({ primary }) => primary) && lowestNodeId !== config.nodeId) return RETRY_LATER

  const usableBytesOf = ({ volume }: Member) =>
    volume ? dataBytes(fabric.profile.kind, volume.sizeBytes) : Number.POSITIVE_INFINITY
  if (replicas.some((replica) => usableBytesOf(replica) < config.sizeBytes)) return RETRY_LATER

  for (const replica of replicas) {
    replica.sizeBytes = config.sizeBytes
    const data = attachedMetadataOf(replica)
    if (data) data.sizeBytes = config.sizeBytes
  }

  settleReplicaGroup(fabric, group)
  return DONE
}

function setPaused(resource: FakeResourceContext, action: 'pause' | 'resume'): boolean {
  const { config, situation } = resource
  const { pausedPeers } = memberOf(resource)

  for (const peer of peersToPauseOrResume(config, situation.kernel, action)) {
    // The single peer of DRBD 8.4 has no name.
    const node = peer.name === ONLY_PEER ? config.replication.peers[0]!.node : peer.name
    if (action === 'pause') pausedPeers.add(node)
    else pausedPeers.delete(node)
  }

  settleReplicaGroup(resource.fabric, resource.group)
  return DONE
}

function verify(resource: FakeResourceContext): boolean {
  const { fabric, group, config, remember } = resource
  const member = memberOf(resource)
  for (const link of activeLinks(group, member)) {
    if (peerOf(link, member).volume && !link.sync && !link.verify) {
      beginVerify(fabric, link, () => settleReplicaGroup(fabric, group))
    }
  }

  // The planner starts no further verify for a request whose token is recorded.
  remember({ verifyToken: config.replication.verifyToken })
  settleReplicaGroup(fabric, group)
  return DONE
}
