/**
 * Computes quorum for the simulated DRBD 9. `../conformance/transitions.ts` checks it against
 * recordings of the real module.
 */
import {
  attachedMetadataOf,
  connectedTo,
  isUpToDate,
  type Member,
  nodeOf,
  type ReplicaGroup,
  reachableFrom,
} from './replica-group.ts'

/** Recomputes quorum on every node. Diskless nodes go last, because they follow their peers. */
export function updateQuorum(group: ReplicaGroup): void {
  const members = [...group.members.values()]
  for (const member of members) {
    if (member.volume) vote(group, member)
  }

  for (const member of members) {
    if (!member.volume) vote(group, member)
  }

  for (const member of members) {
    const reachable = [...reachableFrom(group, member)]
    member.reachable = new Set(reachable.map(nodeOf))
  }
}

function vote(group: ReplicaGroup, member: Member): void {
  member.wonVote = hasQuorum(group, member)
  member.quorum = member.wonVote || !member.config.replication.quorum
}

/** How a node counts the members of a resource, itself included. */
interface Votes {
  present: number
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

function hasQuorum(group: ReplicaGroup, member: Member): boolean {
  const peers = connectedTo(group, member)
  const isDiskless = !member.volume
  if (isDiskless && peers.some((peer) => peer.quorum && isUpToDate(peer))) return true

  const { present, outdated, departed, unknown, diskless, missingDiskless } = countVotes(
    member,
    peers,
  )

  const absent = outdated + departed + unknown

  // Absent nodes keep their votes only if one of them may be promoted. An Outdated node cannot be.
  // A departed node was left without quorum, and regains it only if the absent are a majority.
  const mayHaveRival = unknown > 0 || (departed > 0 && absent >= majorityOf(present + absent))
  const voters = mayHaveRival ? present + absent : present
  if (present >= majorityOf(voters)) return true

  // A tiebreaker keeps quorum but never grants it: a rebooted node may have missed writes.
  const isTie = voters > 0 && present * 2 === voters
  const wonPreviousVote = member.wonVote
  return isTie && wonPreviousVote && diskless > missingDiskless
}

function countVotes(member: Member, peers: readonly Member[]): Votes {
  const data = attachedMetadataOf(member)
  const connected = new Set(peers.map(nodeOf))
  const votes: Votes = {
    present: 0,
    outdated: 0,
    departed: 0,
    unknown: 0,
    diskless: 0,
    missingDiskless: 0,
  }

  votes[data ? 'present' : 'diskless']++

  // `quorum` and `reachable` still describe the previous vote. Unlike `connected`, `reachable`
  // includes the nodes that were reached only through others.
  const hasDeparted = (node: string): boolean => member.quorum && !member.reachable.has(node)

  for (const { node, role } of member.config.replication.peers) {
    if (role !== 'Diskful') votes[connected.has(node) ? 'diskless' : 'missingDiskless']++
    else if (connected.has(node)) votes.present++
    else if (data?.outdated.has(node)) votes.outdated++
    else if (hasDeparted(node)) votes.departed++
    else votes.unknown++
  }

  return votes
}
