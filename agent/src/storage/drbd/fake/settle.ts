/**
 * Recomputes a simulated DRBD volume after any change: connections, outdated data, quorum, resyncs
 * and pending writes.
 */
import { assert, KeelsonError } from '@keelson/shared/errors'
import { type DesiredPeer, isRefusedPeer } from '@keelson/shared/model'
import { QUORUM_OFF } from '../quorum-setting.ts'
import { mayDemoteItself } from '../render.ts'
import { freezeAtLoss, resendFrozenWrites, thawAtConnect, usesFencing } from './fencing.ts'
import { runDisconnectedHandler } from './handler.ts'
import { compareGenerations, type FakeMetadata } from './metadata.ts'
import { updateQuorum } from './quorum.ts'
import {
  activeLinks,
  allowsDualPrimary,
  attachedMetadataOf,
  connectedTo,
  type Fabric,
  type FakeKernel,
  ioSuspendReasons,
  isUpToDate,
  type Link,
  linkBetween,
  type Member,
  nodeOf,
  peerOf,
  type ReplicaGroup,
  reachableFrom,
  reachesData,
} from './replica-group.ts'
import { advanceResyncs, runSyncHandshake, stopSync } from './sync.ts'
import { advanceWrites, failWrites, markMissingOnPeers, outdateOthers } from './writes.ts'

/** How long nodes take to connect. */
const HANDSHAKE_MS = 200
const RETRY_MS = 1_000
const EVENT_MS = 5
/** The random part of a link's one-way latency is at most this. */
const TRAVEL_MS = 2
/** Far more than the resyncs and writes that can end at one moment. */
const MAX_ROUNDS = 1_000

export const nodePairKey = (a: string, b: string): string => [a, b].sort().join('|')

/** Derives everything that follows from the present state of a volume. */
export function settleReplicaGroup(fabric: Fabric, group: ReplicaGroup): void {
  const resettle = () => settleReplicaGroup(fabric, group)
  const lostLinks = [...group.links].filter(({ ends }) => !mayConnect(fabric, group, ...ends))
  for (const link of lostLinks) loseLink(fabric, group, link)

  // When a primary loses a link, the replicas that it now reaches only indirectly become Outdated.
  for (const end of lostLinks.flatMap(({ ends, up }) => (up ? ends : []))) {
    if (end.primary && reachesData(group, end)) {
      outdateOthers(group, end, new Set(connectedTo(group, end)))
    }
  }

  const members = [...group.members.values()]
  members.forEach((member, index) => {
    for (const other of members.slice(index + 1)) {
      if (!linkBetween(group, member, nodeOf(other)) && mayConnect(fabric, group, member, other)) {
        beginLink(fabric, group, member, other)
      }
    }
  })

  for (const member of members) {
    if (!isUpToDate(member)) noteSupersededData(group, member)

    const isDisklessPrimary = !member.volume && member.primary
    if (isDisklessPrimary) outdateSupersededPeers(group, member)
  }

  // Quorum counts UpToDate disks, which change as resyncs begin and end.
  for (let hasChanged = true, rounds = 0; hasChanged; rounds++) {
    assert(rounds < MAX_ROUNDS, 'the resyncs of the simulated DRBD start each other forever')
    hasChanged = advanceResyncs(fabric, group, resettle)
    updateQuorum(fabric, group)
    hasChanged ||= advanceWrites(fabric, group, resettle)
  }

  restoreVotesOfUpToDatePeers(group)
  for (const { kernel } of members) notifyWatchers(fabric, kernel)
  if (members.length === 0) fabric.groups.delete(group.uid)
}

/** Settles the volume after a write. Most writes change no state, and cause no DRBD event. */
export function settleWrites(fabric: Fabric, group: ReplicaGroup): void {
  const dataStates = (): string =>
    [...group.members.values()]
      .map(attachedMetadataOf)
      .map((data) => data && data.state + data.generation)
      .join()

  const before = dataStates()
  advanceWrites(fabric, group, () => settleWrites(fabric, group))

  const isResyncing = [...group.links].some(({ sync }) => sync)
  const mustResend = [...group.writes].some(({ sent }) => !sent)
  if (isResyncing || mustResend || dataStates() !== before) settleReplicaGroup(fabric, group)
}

/** A node that depends on its peers' data remembers which generations they have left behind. */
function noteSupersededData(group: ReplicaGroup, member: Member): void {
  for (const { ancestors } of upToDatePeersOf(group, member)) {
    for (const generation of ancestors) member.superseded.add(generation)
  }
}

/** A diskless primary does not accept data that is older than what it has already exposed. */
function outdateSupersededPeers(group: ReplicaGroup, primary: Member): void {
  for (const data of upToDatePeersOf(group, primary)) {
    if (primary.superseded.has(data.generation)) data.state = 'Outdated'
  }
}

function upToDatePeersOf(group: ReplicaGroup, member: Member): FakeMetadata[] {
  return connectedTo(group, member)
    .filter(isUpToDate)
    .map((peer) => attachedMetadataOf(peer)!)
}

/** Events reach the agent a moment later, several at once. */
function notifyWatchers({ clock }: Fabric, kernel: FakeKernel): void {
  if (kernel.watchers.size === 0) return

  kernel.notifyTimer ??= clock.after(EVENT_MS, () => {
    kernel.notifyTimer = undefined
    for (const watcher of kernel.watchers) watcher()
  })
}

function mayConnect(fabric: Fabric, group: ReplicaGroup, a: Member, b: Member): boolean {
  const toB = peerConfig(a, b)
  const toA = peerConfig(b, a)
  if (!toA || !toB || a.config.replication.secret !== b.config.replication.secret) return false

  // DRBD 8.4 accepts a call from any address, so the driver gives a refused peer another secret.
  const canCall = [isAt(toA, a), isAt(toB, b)]
  if (fabric.profile.kind === 'Full' ? canCall.includes(false) : !canCall.includes(true)) {
    return false
  }

  if (isRefusedPeer(toA) || isRefusedPeer(toB)) return false

  // DRBD has no bitmap for such a peer: "The peer is configured to be diskless but presents ...".
  if ((a.volume && toA.role !== 'Diskful') || (b.volume && toB.role !== 'Diskful')) return false
  if (fabric.cuts.has(nodePairKey(nodeOf(a), nodeOf(b)))) return false
  if (a.standAlone.has(nodeOf(b)) || b.standAlone.has(nodeOf(a))) return false
  if (!a.primary || !b.primary || allowsDualPrimary(fabric.clock.now(), a, b)) return true
  if (isStalePrimary(group, a, b) || isStalePrimary(group, b, a)) return true

  // Two primaries keep an established connection, but cannot make a new one.
  return linkBetween(group, a, nodeOf(b))?.up ?? false
}

/** Whether a suspended primary meets a peer that went on without it. `shakeHands` demotes it. */
function isStalePrimary(group: ReplicaGroup, member: Member, peer: Member): boolean {
  if (!member.primary || !ioSuspendReasons(group, member).includes('quorum')) return false

  // The handshake fails if the primary's data is older, or in split brain (`apart`). DRBD then
  // demotes a suspended primary, whether or not the peer has quorum.
  const own = attachedMetadataOf(member)
  const other = attachedMetadataOf(peer)
  if (own && other && ['older', 'apart'].includes(compareGenerations(own, other))) return true
  if (!peer.quorum) return false

  const isReplaced = [peer, ...connectedTo(group, peer)].some(
    (replica) => replica !== member && replica.primary,
  )

  return isReplaced && member.config.replication.twoPrimariesUntil === undefined
}

/** Demotes a primary although it is open. Its pending writes fail. */
export function forceSecondary(group: ReplicaGroup, member: Member): void {
  const hasStoredWrites = [...group.writes].some(
    ({ applied, primary }) => primary === member && applied.has(member),
  )
  if (hasStoredWrites) member.failedWritesIn = attachedMetadataOf(member)?.generation

  failWrites(group, member, new KeelsonError('UNAVAILABLE', 'input/output error: forced demotion'))
  member.primary = false
  member.failsIo = member.open
  member.missed.clear()
  resyncAfterDemotion(group)
}

/** A peer that was partitioned only from the former primary can now resync from the others. */
export function resyncAfterDemotion(group: ReplicaGroup): void {
  for (const link of group.links) {
    if (link.up) runSyncHandshake(group, link, { isNewLink: false })
  }
}

/** The entry for `other` among the peers of `member`; undefined if the configurations disagree. */
function peerConfig(member: Member, other: Member) {
  return member.config.replication.peers.find(
    (peer) => peer.node === nodeOf(other) && peer.nodeId === other.config.nodeId,
  )
}

/** Whether a member listens where a peer's entry for it says. */
function isAt({ address, port }: DesiredPeer, { config }: Member): boolean {
  return address === config.replication.address && port === config.port
}

/** Connects `member` to each of the `peers` that accepts it, without the usual delay. */
export function reconnectAtOnce(
  fabric: Fabric,
  group: ReplicaGroup,
  member: Member,
  peers: readonly Member[],
): void {
  const links = peers
    .filter((peer) => mayConnect(fabric, group, member, peer))
    .map((peer) => beginLink(fabric, group, member, peer))

  for (const link of links) {
    link.timer?.cancel()
    if (group.links.has(link)) shakeHands(fabric, group, link)
  }
}

function beginLink(fabric: Fabric, group: ReplicaGroup, a: Member, b: Member): Link {
  const link: Link = {
    ends: [a, b],
    up: false,
    travelMs: 1 + fabric.rng.next() * TRAVEL_MS,
    timer: undefined,
    sync: undefined,
    verify: undefined,
  }

  const delayMs = fabric.rng.next() * HANDSHAKE_MS
  link.timer = fabric.clock.after(delayMs, () => shakeHands(fabric, group, link))
  group.links.add(link)
  return link
}

/** Brings a new link up and compares the data at its ends, unless DRBD would refuse the link. */
function shakeHands(fabric: Fabric, group: ReplicaGroup, link: Link): void {
  link.timer = undefined

  const isStale = (end: Member): boolean => isStalePrimary(group, end, peerOf(link, end))
  const willingEnds = link.ends.filter(({ config }) => mayDemoteItself(config, fabric.profile))
  for (const end of willingEnds) {
    if (isStale(end)) forceSecondary(group, end)
  }

  // DRBD refuses such a link, and demotes a suspended primary, so that a later try can succeed.
  if (link.ends.some(isStale) || joinsPrimariesIndirectly(group, ...link.ends)) {
    const suspended = willingEnds.filter(
      (end) => end.primary && ioSuspendReasons(group, end).length > 0,
    )

    for (const end of suspended) forceSecondary(group, end)
    link.timer = fabric.clock.after(RETRY_MS, () => shakeHands(fabric, group, link))
    settleReplicaGroup(fabric, group)
    return
  }

  link.up = true

  for (const end of link.ends) {
    const peer = peerOf(link, end)
    if (peer.volume) attachedMetadataOf(end)?.seen.add(nodeOf(peer))

    attachedMetadataOf(end)?.outdated.delete(nodeOf(peer))
    // If this peer misses writes again, that needs another new data generation.
    end.missed.delete(nodeOf(peer))
  }

  agreeOnSize(link)
  resendFrozenWrites(group, link)
  overlookFailedWrites(link)

  if (runSyncHandshake(group, link, { isNewLink: true }) === 'refused') {
    for (const end of link.ends) end.standAlone.add(nodeOf(peerOf(link, end)))
  } else {
    for (const end of link.ends) end.met.add(peerOf(link, end))
    thawAtConnect(link)
    repeatOtherHandshakes(group, link)
    outdateBehindDisklessNode(group, link)
  }

  settleReplicaGroup(fabric, group)
}

/**
 * Two nodes that reconnect without a restart, in the same data generation, drop their bitmaps.
 * Unless a new primary has written, a former primary's failed writes so stay on one disk.
 */
function overlookFailedWrites(link: Link): void {
  if (!link.ends.every(isUpToDate)) return

  const former = link.ends.find((end) => end.failedWritesIn === attachedMetadataOf(end)!.generation)
  if (!former) return

  const peer = peerOf(link, former)
  const [own, other] = [attachedMetadataOf(former)!, attachedMetadataOf(peer)!]
  if (!former.met.has(peer) || compareGenerations(own, other) !== 'equal') return

  // The marks of a running primary stand for the frozen writes that DRBD resends.
  if (!former.primary) own.dirt.delete(nodeOf(peer))
  if (!peer.primary) other.dirt.delete(nodeOf(former))
}

/**
 * When a primary connects to a diskless node, the replicas that it reaches only through that node
 * outdate themselves, even if their data is newer. The primary does not learn of it.
 */
function outdateBehindDisklessNode(group: ReplicaGroup, link: Link): void {
  const primary = link.ends.find((end) => end.primary && isUpToDate(end))
  if (!primary || peerOf(link, primary).volume) return

  const neighbors = connectedTo(group, primary)
  for (const member of reachableFrom(group, primary)) {
    if (member === primary || neighbors.includes(member) || !isUpToDate(member)) continue

    attachedMetadataOf(member)!.state = 'Outdated'
  }
}

/** DRBD refuses to merge two partitions whose primaries would not be neighbors. */
function joinsPrimariesIndirectly(group: ReplicaGroup, a: Member, b: Member): boolean {
  if ((a.primary && b.primary) || reachableFrom(group, a).has(b)) return false
  return [a, b].every((end) => [end, ...reachableFrom(group, end)].some(({ primary }) => primary))
}

/** A new replica adopts an existing replica's size. Two new replicas use the smaller size. */
function agreeOnSize({ ends }: Link): void {
  const [first, second] = ends.map(attachedMetadataOf)
  if (!first || !second) return

  const isNew = [first, second].map(({ generation }) => generation === '')
  if (isNew[0] && isNew[1]) {
    first.sizeBytes = second.sizeBytes = Math.min(first.sizeBytes, second.sizeBytes)
  } else if (isNew[0]) {
    first.sizeBytes = second.sizeBytes
  } else if (isNew[1]) {
    second.sizeBytes = first.sizeBytes
  }
}

/** The data on the other links of both ends may differ after this link's handshake. */
function repeatOtherHandshakes(group: ReplicaGroup, link: Link): void {
  for (const end of link.ends) {
    for (const other of activeLinks(group, end)) {
      if (other !== link) runSyncHandshake(group, other, { isNewLink: false })
    }
  }
}

/** Drops a connection that the agent of a writer at its end has not closed itself. */
function loseLink(fabric: Fabric, group: ReplicaGroup, link: Link): void {
  dropLink(fabric, group, link)
  runDisconnectedHandler(group, link)
}

/** Drops a connection. Its in-flight writes stay marked as out of sync. */
export function dropLink(fabric: Fabric, group: ReplicaGroup, link: Link): void {
  freezeAtLoss(fabric, link)
  stopSync(fabric, link)
  link.timer?.cancel()
  link.verify?.cancel()
  group.links.delete(link)

  // A target that loses its sync source continues from another peer.
  for (const other of link.sync ? activeLinks(group, link.sync.target) : []) {
    if (!other.sync) runSyncHandshake(group, other, { isNewLink: false })
  }

  for (const write of group.writes) {
    for (const end of link.ends) {
      if (write.primary !== end) continue

      const peer = peerOf(link, end)
      write.waiting.delete(peer)
      if (write.applied.has(peer)) markMissingOnPeers(group, write, [peer])
    }
  }

  for (const end of link.ends) {
    if (!end.primary) continue

    // The primary's peers may each have received different parts of its last writes.
    const cutOff = peerOf(link, end)
    for (const other of activeLinks(group, cutOff)) {
      // If the cut-off node is a primary too, it would become the sync source. It must not for a
      // peer that still gets the writes of `end`: that would clear the marks of writes it lacks.
      const peerStillGetsWrites = connectedTo(group, end).includes(peerOf(other, cutOff))
      if (!cutOff.primary || !peerStillGetsWrites) {
        runSyncHandshake(group, other, { isNewLink: false })
      }
    }
  }
}

/** Each replica stops counting a connected peer as Outdated once that peer is UpToDate. */
function restoreVotesOfUpToDatePeers(group: ReplicaGroup): void {
  for (const { ends, up } of group.links) {
    for (const [replica, other] of [ends, [...ends].reverse()] as const) {
      if (up && replica && other && isUpToDate(other)) {
        attachedMetadataOf(replica)?.outdated.delete(nodeOf(other))
      }
    }
  }
}

/**
 * Removes a replica from its kernel. After a clean shutdown, its peers know that it is outdated.
 */
export function removeMember(
  fabric: Fabric,
  group: ReplicaGroup,
  member: Member,
  { isCleanShutdown }: { readonly isCleanShutdown: boolean },
): void {
  const data = attachedMetadataOf(member)
  const others = connectedTo(group, member)

  // DRBD outdates only with quorum or fencing, and never the last data that a primary can reach.
  const keepsWriting = (peer: Member): boolean =>
    peer.primary &&
    [peer, ...connectedTo(group, peer)].some((replica) => replica !== member && isUpToDate(replica))

  const outdatesItself =
    fabric.profile.kind === 'Full'
      ? member.setting !== QUORUM_OFF
      : others.some((peer) => usesFencing(fabric, peer))
  if (isCleanShutdown && outdatesItself && data && others.some(keepsWriting)) {
    if (data.state === 'UpToDate') data.state = 'Outdated'

    for (const other of others) attachedMetadataOf(other)?.outdated.add(nodeOf(member))
  }

  failWrites(group, member, new KeelsonError('UNAVAILABLE', `${nodeOf(member)} has gone`))

  for (const link of [...group.links]) {
    if (link.ends.includes(member)) loseLink(fabric, group, link)
  }

  member.lease?.timer.cancel()
  member.lease?.drained()
  member.lease = undefined
  if (member.volume) member.volume.inUse = false

  group.members.delete(nodeOf(member))
  settleReplicaGroup(fabric, group)
}
