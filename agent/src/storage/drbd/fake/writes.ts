/**
 * Simulates writes to a DRBD device: they complete when all connected replicas have them, and are
 * suspended without quorum.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { beginGeneration, dirtyBlocksFor } from './metadata.ts'
import {
  activeLinks,
  attachedMetadataOf,
  connectedTo,
  type Fabric,
  ioSuspendReasons,
  isUpToDate,
  type Member,
  nodeOf,
  type PendingWrite,
  peerOf,
  type ReplicaGroup,
  reachableFrom,
} from './replica-group.ts'

/**
 * Writes on `primary`; resolves when it is acknowledged. The write is `sent` to the replicas. Each
 * peer is `waiting` until the primary has its acknowledgement, and then `done`; it is `applied` as
 * soon as it has stored the write. `onChange` must advance the volume's pending writes.
 */
export function write(
  fabric: Fabric,
  group: ReplicaGroup,
  { primary, offset, text }: Pick<PendingWrite, 'primary' | 'offset' | 'text'>,
  onChange: () => void,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const id = ++fabric.writes
    const pending: PendingWrite = {
      id,
      primary,
      offset,
      text,
      sent: undefined,
      waiting: new Set(),
      done: new Set(),
      applied: new Set(),
      settle(error) {
        group.writes.delete(pending)
        if (error) reject(error)
        else resolve()
      },
    }

    group.writes.add(pending)
    onChange()
  })
}

/** Fails the pending writes of a node that is down or no longer primary. */
export function failWrites(group: ReplicaGroup, primary: Member, error: Error): void {
  for (const pending of [...group.writes]) {
    if (pending.primary !== primary) continue

    reconcileSurvivors(group, pending)
    pending.settle(error)
  }
}

/**
 * A write whose primary is gone may or may not survive, but connected replicas must agree on it:
 * DRBD resyncs the in-flight writes between the remaining replicas.
 */
function reconcileSurvivors(group: ReplicaGroup, pending: PendingWrite): void {
  const holder = [...pending.applied].find(
    (member) => member !== pending.primary && isUpToDate(member),
  )
  if (holder === undefined) return

  const others = connectedTo(group, holder).filter(
    (peer) => peer !== pending.primary && isUpToDate(peer),
  )

  for (const other of others) {
    if (!pending.applied.has(other)) apply(pending, other)
  }

  markInSync([holder, ...others], pending.offset)
}

/** Advances every pending write as far as possible. Returns whether any has ended. */
export function advanceWrites(fabric: Fabric, group: ReplicaGroup, onChange: () => void): boolean {
  const pendingBefore = group.writes.size
  for (const pending of [...group.writes]) {
    const { primary } = pending
    const { onNoQuorum } = primary.config.replication
    const suspended = ioSuspendReasons(group, primary)
    if (primary.failsIo || (onNoQuorum === 'IOError' && !primary.quorum)) {
      reconcileSurvivors(group, pending)
      pending.settle(new KeelsonError('UNAVAILABLE', 'input/output error: no quorum or no disk'))
      continue
    }

    if (!pending.sent && suspended.length === 0) send(fabric, group, pending, onChange)

    // A `user` suspension, as for a snapshot, lets sent writes complete. Lost quorum or data holds
    // them back.
    if (
      pending.sent &&
      pending.waiting.size === 0 &&
      suspended.every((reason) => reason === 'user')
    ) {
      finish(fabric, group, pending)
    }

    // `finish` resets `sent` if the write was lost with its link. No later event would resend it.
    if (!pending.sent && suspended.length === 0) send(fabric, group, pending, onChange)
  }

  // A suspension (`lease`) waits to be told that its node has no more writes in flight.
  for (const member of group.members.values()) {
    if (![...group.writes].some(({ primary, sent }) => primary === member && sent)) {
      member.lease?.drained()
    }
  }

  return group.writes.size < pendingBefore
}

/**
 * Stores a write on the primary's disk, if it has one, and sends it to the connected replicas that
 * take writes. Calls `onChange` for each acknowledgement.
 */
function send(
  fabric: Fabric,
  group: ReplicaGroup,
  pending: PendingWrite,
  onChange: () => void,
): void {
  const { primary } = pending
  beginGenerationIfPeerAbsent(fabric, group, primary)

  const targets = activeLinks(group, primary).filter((link) => takesWrites(peerOf(link, primary)))
  const sent = new Set([primary, ...targets.map((link) => peerOf(link, primary))])
  pending.sent = sent
  outdateOthers(group, primary, sent)
  if (primary.volume) pending.done.add(primary)

  apply(pending, primary)

  for (const link of targets) {
    const peer = peerOf(link, primary)
    pending.waiting.add(peer)

    // Every message is lost with its connection.
    const travel = (from: Member, to: Member, arrive: () => void): void => {
      if (fabric.lossy.has(`${nodeOf(from)}>${nodeOf(to)}`)) return

      fabric.clock.after(link.travelMs, () => group.links.has(link) && arrive())
    }

    travel(primary, peer, () => {
      apply(pending, peer)
      travel(peer, primary, () => {
        if (!pending.waiting.delete(peer)) return

        pending.done.add(peer)
        onChange()
      })
    })
  }
}

/**
 * A reachable replica that misses a write is marked outdated, so that it is not considered up to
 * date when the others are gone. A second primary is not (`local_disk_may_be_outdated`).
 */
export function outdateOthers(
  group: ReplicaGroup,
  primary: Member,
  targets: ReadonlySet<Member>,
): void {
  const reachable = reachableFrom(group, primary)
  for (const member of reachable) {
    const data = attachedMetadataOf(member)
    if (targets.has(member) || member.primary || !data || !isUpToDate(member)) continue

    data.state = 'Outdated'

    for (const observer of [primary, ...reachable]) {
      attachedMetadataOf(observer)?.outdated.add(nodeOf(member))
    }
  }
}

const takesWrites = (peer: Member): boolean =>
  (attachedMetadataOf(peer)?.state ?? 'Outdated') !== 'Outdated'

/** Has the effect of a write that leaves the first block as it is, and that completes at once. */
export function rewriteFirstBlock(fabric: Fabric, group: ReplicaGroup, primary: Member): void {
  const holders = [primary, ...connectedTo(group, primary).filter(takesWrites)]
  beginGenerationIfPeerAbsent(fabric, group, primary)
  outdateOthers(group, primary, new Set(holders))

  const absent = primary.config.replication.peers.filter(
    ({ node, role }) => role === 'Diskful' && !holders.some((holder) => nodeOf(holder) === node),
  )

  for (const data of holders.flatMap((holder) => attachedMetadataOf(holder) ?? [])) {
    for (const { node } of absent) dirtyBlocksFor(data, node).blocks.add(0)
  }
}

/** A write that some replica will miss begins a generation, so that it is known to be behind. */
function beginGenerationIfPeerAbsent(fabric: Fabric, group: ReplicaGroup, primary: Member): void {
  const connected = connectedTo(group, primary)
  const present = new Set(connected.filter(takesWrites).map(nodeOf))
  const absent = primary.config.replication.peers
    .filter(({ node, role }) => role === 'Diskful' && !present.has(node))
    .map(({ node }) => node)

  // A peer can catch up without a new connection, and its next loss needs another generation.
  for (const node of present) primary.missed.delete(node)
  if (absent.every((node) => primary.missed.has(node))) return

  for (const node of absent) primary.missed.add(node)
  const generation = fabric.rng.hex(8)

  // All replicas switch at once. A primary that dies after telling only some is not simulated.
  for (const member of [primary, ...connected]) {
    if (isUpToDate(member)) beginGeneration(attachedMetadataOf(member)!, generation)
  }
}

/**
 * Stores a write on one replica, and marks its block as out of sync with every diskful peer, since
 * any of them may miss it. `finish` clears the marks between the replicas that acknowledge it.
 */
function apply(pending: PendingWrite, member: Member): void {
  const data = attachedMetadataOf(member)
  if (!data || !member.volume) return

  member.volume.content = new Map(member.volume.content).set(pending.offset, pending.text)
  data.newestWrite = Math.max(data.newestWrite, pending.id)
  pending.applied.add(member)

  for (const { node, role } of member.config.replication.peers) {
    if (role === 'Diskful') dirtyBlocksFor(data, node).blocks.add(pending.offset)
  }
}

function finish(fabric: Fabric, group: ReplicaGroup, pending: PendingWrite): void {
  const { done, offset, primary } = pending
  const reachable = [primary, ...connectedTo(group, primary)]
  if (!reachable.some((member) => done.has(member) && isUpToDate(member))) {
    // All replicas that had the write are gone, so it is resent to those that now have the data.
    pending.sent = undefined
    return
  }

  // A diskless primary cannot resync a returning peer, so it resends what was lost with the link.
  const hasMissed = (peer: Member): boolean =>
    isUpToDate(peer) && pending.sent!.has(peer) && !pending.applied.has(peer)
  if (!primary.volume && reachable.some(hasMissed)) {
    pending.sent = undefined
    return
  }

  // DRBD creates a new current UUID when it completes a request that a lost peer did not confirm.
  const hasLostPeer = [...pending.sent!].some((peer) => peer !== primary && !done.has(peer))
  if (hasLostPeer) beginGenerationIfPeerAbsent(fabric, group, primary)

  markInSync([...done], offset)
  markMissingOnPeers(group, pending, done)
  pending.settle()
}

/**
 * DRBD sets a write's out-of-sync marks when the primary announces who has acknowledged it, or when
 * a holder loses that primary (`cleanup_unacked_peer_requests`). A resync that ended while the
 * write was in flight therefore cannot have cleared them.
 */
export function markMissingOnPeers(
  group: ReplicaGroup,
  { offset, text }: PendingWrite,
  holders: Iterable<Member>,
): void {
  const hasWrite = ({ volume }: Member): boolean => volume?.content.get(offset) === text
  const lacking = [...group.members.values()].filter((member) => member.volume && !hasWrite(member))

  for (const holder of [...holders].filter(hasWrite)) {
    const data = attachedMetadataOf(holder)!
    for (const peer of lacking) dirtyBlocksFor(data, nodeOf(peer)).blocks.add(offset)
  }
}

/** Marks the block at `offset` as in sync between all these members. */
function markInSync(members: readonly Member[], offset: number): void {
  for (const member of members) {
    for (const other of members) {
      if (member !== other) {
        attachedMetadataOf(member)?.dirt.get(nodeOf(other))?.blocks.delete(offset)
      }
    }
  }
}
