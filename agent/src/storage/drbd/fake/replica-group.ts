/**
 * The data model of simulated DRBD: one volume's replicas and connections, with queries for
 * reachability, quorum and suspended I/O.
 */
import { assert } from '@keelson/shared/errors'
import type { Clock, Rng, Timer } from '@keelson/shared/runtime'
import type { FakeDisk, FakeVolume } from '../../pools/index.ts'
import type { ResourceConfig } from '../driver.ts'
import type { QuorumSetting } from '../quorum-setting.ts'
import type { ResourceRecord } from '../records.ts'
import type { DrbdProfile } from '../versions.ts'
import { type FakeMetadata, readMetadata } from './metadata.ts'

/** State shared by all simulated nodes. */
export interface Fabric {
  readonly clock: Clock
  readonly rng: Rng
  readonly syncBytesPerSecond: number
  readonly profile: DrbdProfile
  readonly kernels: Map<string, FakeKernel>
  readonly groups: Map<string, ReplicaGroup>
  /** Pairs of nodes that are partitioned from each other. */
  readonly cuts: Set<string>
  /** Directions, as "from>to", in which packets are lost without either node knowing yet. */
  readonly lossy: Set<string>
  readonly promotionListeners: Set<(member: Member) => void>
  writes: number
}

/** The kernel of one node. */
export interface FakeKernel {
  readonly node: string
  disk: FakeDisk
  powered: boolean
  /** The node's on-disk resource records, by UID. */
  records: Map<string, ResourceRecord>
  /** Called shortly after the node's resources change. */
  readonly watchers: Set<() => void>
  /** Runs while a notification is pending. */
  notifyTimer: Timer | undefined
}

/** The replicas of one volume. */
export interface ReplicaGroup {
  readonly uid: string
  /** By node; contains a replica while its node's kernel has it. */
  readonly members: Map<string, Member>
  readonly links: Set<Link>
  /** Not yet acknowledged, oldest first. */
  readonly writes: Set<PendingWrite>
}

/** One replicated device in its node's kernel. */
export interface Member {
  readonly kernel: FakeKernel
  config: ResourceConfig
  /** The attached backing device; undefined if diskless. */
  volume: FakeVolume | undefined
  /** The device size, used while the replica is diskless. */
  sizeBytes: number
  primary: boolean
  /** The nodes with which resyncs are paused until resumed, in both directions. */
  readonly pausedPeers: Set<string>
  /** The device is open. */
  open: boolean
  /** It was demoted while open, and fails all I/O until it is closed. */
  failsIo: boolean
  /** The quorum options of DRBD 9, or the fencing policy of 8.4. */
  setting: QuorumSetting
  /** As enforced and reported: always true while quorum is turned off, and on DRBD 8.4. */
  quorum: boolean
  /** The state in which the node has too few disks for its setting, and yet keeps quorum. */
  unenforcedIn: string | undefined
  /** DRBD 8.4 has suspended I/O at the loss of the peer. */
  isFrozen: boolean
  /** DRBD 8.4 with fencing shows complete data as Consistent, until it knows about the peer's. */
  isUnproven: boolean
  /** It may read from no peer, so it stays suspended although it reaches data. */
  isHeld: boolean
  /** Replicas that have connected since the connections were created. */
  readonly met: Set<Member>
  /** The nodes whose last time as a primary ended while they were connected. */
  readonly steppedDown: Set<string>
  /** The generation in which a forced demotion has failed writes that are on its disk. */
  failedWritesIn: string | undefined
  /** The data generations that the node has seen superseded while it lacked its own data. */
  readonly superseded: Set<string>
  /** Nodes that were reachable, directly or through others, after the last change. */
  reachable: ReadonlySet<string>
  lease: Lease | undefined
  /** Peers to which it no longer tries to connect. */
  readonly standAlone: Set<string>
  /** Peers whose data replaces the local data at the next connection, in case of split brain. */
  readonly discard: Set<string>
  /** Disconnected peers for which a new data generation has already been started. */
  readonly missed: Set<string>
}

/** A time-limited suspension of writes. */
export interface Lease {
  readonly timer: Timer
  /** Called when no write is in flight any more. */
  readonly drained: () => void
}

/** A connection between two nodes for one volume. */
export interface Link {
  readonly ends: readonly [Member, Member]
  /** One-way latency; the same for all messages, so that they arrive in order. */
  readonly travelMs: number
  /** Whether the handshake has completed. */
  up: boolean
  timer: Timer | undefined
  sync: FakeResync | undefined
  /** Fires when the running online verify ends. */
  verify: Timer | undefined
}

/** A resync from one replica to another. */
export interface FakeResync {
  readonly source: Member
  readonly target: Member
  /** Undefined while the resync is paused or queued. */
  running: { readonly since: number; readonly timer: Timer } | undefined
}

/** A write that is not acknowledged yet. */
export interface PendingWrite {
  readonly id: number
  /** In bytes. Also identifies the block in the out-of-sync bitmaps. */
  readonly offset: number
  readonly text: string
  readonly primary: Member
  /** The recipients, including the primary; undefined while the write is suspended. */
  sent: ReadonlySet<Member> | undefined
  /** The recipients that have not acknowledged the write. */
  readonly waiting: Set<Member>
  /** The replicas that have acknowledged the write. */
  readonly done: Set<Member>
  /** The replicas that have stored the write, whether or not the primary knows. */
  readonly applied: Set<Member>
  readonly settle: (error?: Error) => void
}

/** A volume's replicas; empty if it is not up on any node. */
export function getReplicaGroup({ groups }: Fabric, uid: string): ReplicaGroup {
  return groups.get(uid) ?? { uid, members: new Map(), links: new Set(), writes: new Set() }
}

/** Metadata of an attached replica. */
export function attachedMetadataOf(member: Member): FakeMetadata | undefined {
  return member.volume && readMetadata(member.volume)
}

/** The name of a member's node. */
export const nodeOf = ({ kernel }: Member): string => kernel.node

/** The other end of a link. */
export function peerOf({ ends }: Link, member: Member): Member {
  assert(ends.includes(member), 'not an end of this link')
  return ends[0] === member ? ends[1] : ends[0]
}

/** Links of a member that are up. */
export function activeLinks(group: ReplicaGroup, member: Member): Link[] {
  return [...group.links].filter(({ up, ends }) => up && ends.includes(member))
}

/** The link between two nodes, whether up or down. */
export function linkBetween(group: ReplicaGroup, member: Member, node: string): Link | undefined {
  for (const link of group.links) {
    if (link.ends.includes(member) && nodeOf(peerOf(link, member)) === node) return link
  }

  return undefined
}

/** Members that are connected to this one. */
export function connectedTo(group: ReplicaGroup, member: Member): Member[] {
  return activeLinks(group, member).map((link) => peerOf(link, member))
}

/** All other members that this member reaches, directly or indirectly. */
export function reachableFrom(group: ReplicaGroup, member: Member): Set<Member> {
  const found = new Set([member])
  for (const next of found) {
    for (const peer of connectedTo(group, next)) found.add(peer)
  }

  found.delete(member)
  return found
}

/** Whether a replica holds the newest data. */
export const isUpToDate = (member: Member): boolean =>
  attachedMetadataOf(member)?.state === 'UpToDate'

/** Whether a member can read and write the newest data, here or elsewhere. */
export function reachesData(group: ReplicaGroup, member: Member): boolean {
  return isUpToDate(member) || connectedTo(group, member).some(isUpToDate)
}

/** Whether all these members currently allow dual-primary mode. */
export function allowsDualPrimary(now: number, ...members: readonly Member[]): boolean {
  return members.every(({ config }) => (config.replication.twoPrimariesUntil ?? 0) > now)
}

/** Whether writes are under way that began before the primary and this replica were connected. */
export function missesWrites(group: ReplicaGroup, target: Member): boolean {
  return blockingPrimaries(group, target).length > 0
}

/** Whether a frozen write blocks the exchange of bitmaps with this replica. */
export function awaitsBitmap(group: ReplicaGroup, target: Member): boolean {
  return blockingPrimaries(group, target).some(({ quorum }) => !quorum)
}

function blockingPrimaries(group: ReplicaGroup, target: Member): Member[] {
  return [...group.writes]
    .filter(({ sent }) => sent && !sent.has(target))
    .map(({ primary }) => primary)
    .filter((primary) => linkBetween(group, primary, nodeOf(target))?.up)
}

/** The reasons for which I/O is suspended, as DRBD names them. */
export function ioSuspendReasons(group: ReplicaGroup, member: Member): string[] {
  const { onNoQuorum } = member.config.replication
  const reasons: string[] = []
  if (member.lease) reasons.push('user')
  if (member.isFrozen) reasons.push('fencing')
  if (!member.quorum && onNoQuorum === 'SuspendIO') reasons.push('quorum')
  if (member.primary && (member.isHeld || !reachesData(group, member))) reasons.push('no-data')
  return reasons
}
