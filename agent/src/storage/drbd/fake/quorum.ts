/**
 * Computes quorum for the simulated DRBD 9, as the module's `calc_quorum` does.
 * `../conformance/transitions.ts` checks it against recordings of the real module.
 */
import { copiesOf, QUORUM_OFF, type QuorumSetting } from '../quorum-setting.ts'
import {
  attachedMetadataOf,
  connectedTo,
  type Fabric,
  isUpToDate,
  type Member,
  nodeOf,
  type ReplicaGroup,
  reachableFrom,
} from './replica-group.ts'

/** Recomputes quorum on every node. Diskless nodes go last, because they follow their peers. */
export function updateQuorum({ profile }: Fabric, group: ReplicaGroup): void {
  const members = [...group.members.values()]
  for (const member of members) {
    if (profile.kind !== 'Full') member.quorum = true
    else if (member.volume) vote(group, member)
  }

  for (const member of members) {
    if (profile.kind === 'Full' && !member.volume) vote(group, member)
  }

  for (const member of members) {
    const reachable = [...reachableFrom(group, member)]
    member.reachable = new Set(reachable.map(nodeOf))
  }
}

/**
 * Changes a node's quorum setting. DRBD stores any setting, but refuses the state change that would
 * take quorum from a primary. That primary then writes on until its next state change.
 */
export function changeSetting(group: ReplicaGroup, member: Member, setting: QuorumSetting): void {
  if (member.setting === setting) return

  member.setting = setting
  member.unenforcedIn = member.primary && member.quorum ? describeState(group, member) : undefined
}

/** Whether a primary would lose quorum if `leaving` shut down, which that primary then refuses. */
export function needsForQuorum(group: ReplicaGroup, primary: Member, leaving: Member): boolean {
  if (!primary.primary || !primary.quorum || copiesOf(primary.setting) === 0) return false

  const remaining = connectedTo(group, primary).filter((peer) => peer !== leaving)
  return !hasQuorum(primary, remaining, leaving)
}

function vote(group: ReplicaGroup, member: Member): void {
  if (member.unenforcedIn !== undefined && member.unenforcedIn === describeState(group, member)) {
    return
  }

  const peers = connectedTo(group, member)
  member.quorum = hasQuorum(member, peers)

  // DRBD votes only at a state change, so a tie that it has won lasts until the next one.
  const hasTooFewDisks = [member, ...peers].filter(isUpToDate).length < copiesOf(member.setting)
  const hasWonTie = member.quorum && member.volume && hasTooFewDisks
  member.unenforcedIn = hasWonTie ? describeState(group, member) : undefined
}

/** The roles and disk states that a node knows. */
function describeState(group: ReplicaGroup, member: Member): string {
  return [member, ...connectedTo(group, member)]
    .map((node) => `${nodeOf(node)} ${node.primary} ${attachedMetadataOf(node)?.state}`)
    .join()
}

/** How a node counts the members of a resource, itself included. */
interface Votes {
  upToDate: number
  /** Connected, but resyncing, Outdated or without its disk. */
  behind: number
  /** Absent, and known to be Outdated. */
  outdated: number
  /** Already unreachable at the previous vote, at which this node had quorum. */
  departed: number
  /** Absent, and possibly in a partition with quorum. */
  unknown: number
  diskless: number
  missingDiskless: number
}

const majorityOf = (count: number): number => Math.floor(count / 2) + 1

function hasQuorum(member: Member, peers: readonly Member[], leaving?: Member): boolean {
  const { setting } = member
  if (setting === QUORUM_OFF) return true

  // A node without a disk borrows quorum from any one peer, whatever its own setting.
  if (!member.volume && peers.some((peer) => peer.quorum && isUpToDate(peer))) return true

  const votes = countVotes(member, peers, leaving)
  const { upToDate, behind, outdated, departed, unknown, diskless, missingDiskless } = votes
  const present = upToDate + behind
  const absent = outdated + departed + unknown
  const neededOf = (voters: number): number =>
    setting === 'majority' ? majorityOf(voters) : setting

  // Absent nodes keep their votes only if one of them may be promoted. An Outdated node cannot be.
  // A departed node was left without quorum, and regains it only if enough nodes are absent.
  const mayHaveRival = unknown > 0 || (departed > 0 && absent >= neededOf(present + absent))
  const voters = mayHaveRival ? present + absent : present
  if (present >= neededOf(voters) && upToDate >= copiesOf(setting)) return true

  // Any diskless node is a tiebreaker, which ignores minimum redundancy. It keeps quorum but never
  // grants it: a rebooted node may have missed writes.
  const isTie = voters > 0 && voters % 2 === 0 && present === neededOf(voters) - 1
  return isTie && member.quorum && diskless > missingDiskless
}

function countVotes(member: Member, peers: readonly Member[], leaving?: Member): Votes {
  const data = attachedMetadataOf(member)
  const votes: Votes = {
    upToDate: 0,
    behind: 0,
    outdated: 0,
    departed: 0,
    unknown: 0,
    diskless: 0,
    missingDiskless: 0,
  }

  if (data) votes[isUpToDate(member) ? 'upToDate' : 'behind']++
  else votes[member.config.disk === undefined ? 'diskless' : 'unknown']++

  // `quorum` and `reachable` still describe the previous vote. Unlike `peers`, `reachable` includes
  // the nodes that were reached only through others.
  const hasDeparted = (node: string): boolean => member.quorum && !member.reachable.has(node)

  for (const { node, role } of member.config.replication.peers) {
    const peer = peers.find((candidate) => nodeOf(candidate) === node)
    if (role !== 'Diskful') votes[peer ? 'diskless' : 'missingDiskless']++
    else if (peer && isUpToDate(peer)) votes.upToDate++
    else if (peer) votes[data || peer.volume ? 'behind' : 'diskless']++
    else if (data?.outdated.has(node) || node === leaving?.kernel.node) votes.outdated++
    else if (hasDeparted(node)) votes.departed++
    else votes.unknown++
  }

  return votes
}
