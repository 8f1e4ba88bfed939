/** Performs the real DRBD planner's steps on a simulated kernel. */
import { KeelsonError } from '@keelson/shared/errors'
import type { FakeVolume } from '../../pools/index.ts'
import type { ResourceConfig } from '../driver.ts'
import { dataBytes } from '../metadata-size.ts'
import {
  canAutoResolveSplitBrain,
  findRecordUpdates,
  type ResourcePlanInput,
  type StepName,
} from '../plan.ts'
import {
  acceptsOutdatedData,
  isIsolatedPrimary,
  needsForcedDemotion,
  overridesQuorum,
} from '../plan-role.ts'
import type { ResourceRecord } from '../records.ts'
import {
  beginGeneration,
  dirtyBlockBytes,
  dirtyBlocksFor,
  makeMetadata,
  readMetadata,
} from './metadata.ts'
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
} from './replica-group.ts'
import { dropLink, forceSecondary, removeMember, settleReplicaGroup } from './settle.ts'
import { beginVerify, runSyncHandshake } from './sync.ts'
import { toKernelResource } from './view.ts'

/** One resource during a driver call. */
export interface FakeResourceContext {
  readonly fabric: Fabric
  readonly kernel: FakeKernel
  readonly group: ReplicaGroup
  readonly config: ResourceConfig
  readonly situation: ResourcePlanInput
  remember(change: Partial<ResourceRecord>): void
}

/** Does one step; false when it had no effect and is to be tried again later. */
export type FakeStep = (place: FakeResourceContext) => boolean | undefined

/** Every step by name. */
export const FAKE_STEPS: Readonly<Record<StepName, FakeStep>> = {
  takeDown(place) {
    takeDown(place, memberOf(place))
    place.remember({ configHash: '' })
    return true
  },
  makeMetadata: createMetadata,
  configure,
  attach: configure,
  remember({ situation, remember }) {
    remember(findRecordUpdates(situation) ?? {})
    return true
  },
  demote: (place) => setPrimary(place, false),
  tryDemote: giveWay,
  yield: giveWay,
  promote: (place) => setPrimary(place, true),
  discard: (place) => reconnect(place, true),
  connect: (place) =>
    reconnect(place, canAutoResolveSplitBrain(place.situation) && isUnwritten(place)),
  disconnect: () => true,
  restartSync,
  firstSync,
  confirmFirstSync: repeatHandshake,
  resolveDispute: repeatHandshake,
  resize,
  pauseSync: (place) => setPaused(place, true),
  resumeSync: (place) => setPaused(place, false),
  verify,
}

/** Removes a resource from its kernel. Throws `in-use` while the device is open. */
export function takeDown(
  place: Pick<FakeResourceContext, 'fabric' | 'group'>,
  member: Member,
): void {
  const { fabric, group } = place
  // As the real driver does, because suspended writes would keep the device open for ever.
  if (
    fabric.profile.canForceSecondary &&
    isIsolatedPrimary(toKernelResource(fabric, group, member))
  ) {
    forceSecondary(group, member)
    settleReplicaGroup(fabric, group)
  }

  checkClosed(group, member)
  removeMember(fabric, group, member, true)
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

function createMetadata({ fabric, kernel, config, remember }: FakeResourceContext): boolean {
  const volume = findDevice(kernel, config)
  const room = dataBytes(fabric.profile.kind, volume.sizeBytes)
  if (room < config.sizeBytes) {
    throw new KeelsonError('FAILED_PRECONDITION', `${config.disk} has room for ${room} bytes`)
  }

  if (config.provisioned) checkMetadata(config, volume)
  else volume.replication = makeMetadata(config.sizeBytes)

  remember({ hasMetadata: true, ...(!config.provisioned && { origin: 'Created' }) })
  return true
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

function configure(place: FakeResourceContext): boolean {
  const { fabric, group, kernel, config, situation, remember } = place
  const volume = config.disk === undefined ? undefined : findDevice(kernel, config)
  if (volume) checkMetadata(config, volume)

  let member = group.members.get(kernel.node)
  if (member && member.config.nodeId !== config.nodeId) {
    takeDown(place, member)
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
      quorum: false,
      wonVote: false,
      superseded: new Set(),
      syncPaused: false,
      standAlone: new Set(),
      discard: new Set(),
      missed: new Set(),
      failsIo: false,
      reachable: new Set(),
    }
    fabric.groups.set(group.uid, group)
    group.members.set(kernel.node, member)
  }

  const isShared = member.primary && connectedTo(group, member).some((other) => other.primary)
  if (isShared && !situation.twoPrimaries) {
    throw new KeelsonError('FAILED_PRECONDITION', 'two primaries are not forbidden while there are')
  }

  if (member.volume !== volume) {
    // Attaching or detaching a disk changes the data state, so all connections restart.
    for (const link of activeLinks(group, member)) dropLink(fabric, group, link)
    if (member.volume) member.volume.inUse = false
    if (volume) volume.inUse = true

    member.volume = volume
  }

  member.config = config
  forgetPeers(member)
  trackNewPeers(member)
  if (fabric.profile.kind !== 'Full') partFromFormerPeer(place, member)

  settleReplicaGroup(fabric, group)

  const { peers, twoPrimariesUntil = 0 } = config.replication
  remember({
    configHash: situation.configHash,
    minor: config.minor,
    twoPrimariesUntil,
    sizeBytes: Math.max(config.sizeBytes, situation.record?.sizeBytes ?? 0),
    peers: peers.map(({ node, nodeId }) => ({ node, nodeId })),
  })

  return true
}

/**
 * Former peers have no vote. Writes that they miss are not tracked either, so one that returns with
 * old data gets a full resync.
 */
function forgetPeers(member: Member): void {
  const nodes = new Set(member.config.replication.peers.map(({ node }) => node))
  const data = attachedMetadataOf(member)
  for (const node of data?.seen ?? []) {
    if (data && !nodes.has(node)) dirtyBlocksFor(data, node).wholeBytes = data.sizeBytes
  }

  for (const known of [data?.seen, data?.outdated, member.missed, member.standAlone]) {
    for (const node of [...(known ?? [])]) {
      if (!nodes.has(node)) known?.delete(node)
    }
  }
}

/**
 * DRBD marks every write in its unused bitmap slots too. A peer that got its data from a third node
 * therefore also receives what was written here before this node knew of it.
 */
function trackNewPeers(member: Member): void {
  const data = attachedMetadataOf(member)
  if (!data || data.generation === '') return

  for (const { node, role } of member.config.replication.peers) {
    if (role !== 'Diskful') data.seen.delete(node)
    if (role !== 'Diskful' || data.seen.has(node)) continue

    const { blocks } = dirtyBlocksFor(data, node)
    for (const offset of member.volume!.content.keys()) blocks.add(offset)
  }
}

/** The driver starts a data generation when the one peer of 8.4 changes, for a full resync. */
function partFromFormerPeer({ fabric, situation }: FakeResourceContext, member: Member): void {
  const { peers } = member.config.replication
  const data = attachedMetadataOf(member)
  const hasParted = situation.record?.peers.some((old) =>
    peers.every(({ node }) => node !== old.node),
  )
  if (!hasParted || data?.state !== 'UpToDate') return

  beginGeneration(data, `${nodeOf(member)} at ${fabric.clock.now()}`)
  for (const { node } of peers) dirtyBlocksFor(data, node).wholeBytes = data.sizeBytes
}

function setPrimary(place: FakeResourceContext, primary: boolean): boolean {
  const { fabric, group } = place
  const member = memberOf(place)
  if (!primary && needsForcedDemotion(place.situation)) forceSecondary(group, member)
  else if (!primary || member.failsIo) checkClosed(group, member)

  const others = [...reachableFrom(group, member)].filter((other) => other.primary)
  // All who can be reached are asked, also by way of others.
  if (primary && others.length > 0 && !allowsDualPrimary(fabric.clock.now(), member, ...others)) {
    return false
  }

  const data = attachedMetadataOf(member)
  if (primary && data && acceptsOutdatedData(place.situation)) {
    beginGeneration(data, fabric.rng.hex(8))
    data.state = 'UpToDate'
  }

  if (primary && !member.quorum && overridesQuorum(place.situation)) {
    for (const { node } of member.config.replication.peers) {
      if (!member.reachable.has(node)) data?.outdated.add(node)
    }
  }

  member.primary = primary
  if (primary) member.discard.clear()

  member.missed.clear()

  // A peer that was partitioned only from this primary can now resync from the others.
  if (!primary) {
    for (const link of group.links) {
      if (link.up) runSyncHandshake(group, link, false)
    }
  }

  settleReplicaGroup(fabric, group)
  return true
}

function giveWay(place: FakeResourceContext): boolean {
  return !memberOf(place).open && setPrimary(place, false)
}

function isUnwritten(place: FakeResourceContext): boolean {
  const dirt = attachedMetadataOf(memberOf(place))?.dirt
  return dirt !== undefined && [...dirt.values()].every((one) => dirtyBlockBytes(one) === 0)
}

function reconnect(place: FakeResourceContext, discards: boolean): boolean {
  const { fabric, group } = place
  const member = memberOf(place)
  if (discards && member.primary) checkClosed(group, Object.assign(member, { open: true }))

  for (const { node } of member.config.replication.peers) {
    member.standAlone.delete(node)
    if (discards) member.discard.add(node)
    else member.discard.delete(node)
  }

  settleReplicaGroup(fabric, group)
  return false
}

/** Simulated replicas have no bitmap UUIDs, so the order of the connections does not matter. */
function restartSync(place: FakeResourceContext): boolean {
  const { fabric, group, kernel, config, remember } = place
  const member = memberOf(place)
  for (const link of activeLinks(group, member)) dropLink(fabric, group, link)
  findDevice(kernel, config).replication = makeMetadata(member.sizeBytes)
  remember({ origin: 'Reset' })
  return reconnect(place, false)
}

/** Makes this node the initial sync source; the plan has checked that no replica has data. */
function firstSync(place: FakeResourceContext): boolean {
  const { fabric, group, config } = place
  const member = memberOf(place)
  const skips = config.replication.firstSync === 'Skip' && fabric.profile.canSkipFirstSync
  const others = connectedTo(group, member).filter(({ volume }) => volume)
  const generation = fabric.rng.hex(8)
  for (const equal of skips ? [member, ...others] : [member]) {
    const data = attachedMetadataOf(equal)!
    beginGeneration(data, generation)
    data.state = 'UpToDate'
    data.dirt.clear()
  }

  for (const link of activeLinks(group, member)) runSyncHandshake(group, link, false)
  settleReplicaGroup(fabric, group)
  return true
}

/** Simulated peers share one state, so comparing their data is all that a handshake adds. */
function repeatHandshake(place: FakeResourceContext): boolean {
  const { fabric, group } = place
  for (const link of activeLinks(group, memberOf(place))) {
    if (link.up) runSyncHandshake(group, link, false)
  }

  settleReplicaGroup(fabric, group)
  return false
}

/** The device grows on all nodes at once, after the backing disks have grown. */
function resize(place: FakeResourceContext): boolean {
  const { fabric, group, config } = place
  const member = memberOf(place)
  const all = [member, ...connectedTo(group, member)]
  const diskful = all.filter(({ volume }) => volume)
  const lowest = Math.min(...diskful.map((one) => one.config.nodeId))
  if (!all.some(({ primary }) => primary) && lowest !== config.nodeId) return false

  const roomFor = ({ volume }: Member) =>
    volume ? dataBytes(fabric.profile.kind, volume.sizeBytes) : Number.POSITIVE_INFINITY
  if (all.some((one) => roomFor(one) < config.sizeBytes)) return false

  for (const one of all) {
    one.sizeBytes = config.sizeBytes
    const data = attachedMetadataOf(one)
    if (data) data.sizeBytes = config.sizeBytes
  }

  settleReplicaGroup(fabric, group)
  return true
}

function setPaused(place: FakeResourceContext, paused: boolean): boolean {
  memberOf(place).syncPaused = paused
  settleReplicaGroup(place.fabric, place.group)
  return true
}

function verify(place: FakeResourceContext): boolean {
  const { fabric, group, config, remember } = place
  const member = memberOf(place)
  for (const link of activeLinks(group, member)) {
    if (peerOf(link, member).volume && !link.sync && !link.verify) {
      beginVerify(fabric, link, () => settleReplicaGroup(fabric, group))
    }
  }

  remember({ verifyToken: config.replication.verifyToken })
  settleReplicaGroup(fabric, group)
  return true
}
