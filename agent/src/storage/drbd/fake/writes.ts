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

/** Writes on `primary`; resolves when it is acknowledged. */
export function write(
  fabric: Fabric,
  group: ReplicaGroup,
  { primary, offset, text }: Pick<PendingWrite, 'primary' | 'offset' | 'text'>,
  again: () => void,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const id = ++fabric.writes
    const item: PendingWrite = {
      id,
      primary,
      offset,
      text,
      sent: undefined,
      waiting: new Set(),
      done: new Set(),
      applied: new Set(),
      settle(error) {
        group.writes.delete(item)
        if (error) reject(error)
        else resolve()
      },
    }

    group.writes.add(item)
    again()
  })
}

/** Fails the pending writes of a node that is down or no longer primary. */
export function failWrites(group: ReplicaGroup, primary: Member, error: Error): void {
  for (const item of [...group.writes]) {
    if (item.primary !== primary) continue

    evenOut(group, item)
    item.settle(error)
  }
}

/**
 * A write whose writer is gone may be there or not, but not on one of two connected replicas alone:
 * DRBD copies what was under way between those that stay.
 */
function evenOut(group: ReplicaGroup, item: PendingWrite): void {
  const holder = [...item.applied].find((member) => member !== item.primary && isUpToDate(member))
  if (holder === undefined) return

  const others = connectedTo(group, holder).filter((one) => one !== item.primary && isUpToDate(one))
  for (const other of others) {
    if (!item.applied.has(other)) apply(item, other)
  }

  clearDirt([holder, ...others], item.offset)
}

/** Lets every write go as far as it can. Whether any has ended. */
export function advanceWrites(fabric: Fabric, group: ReplicaGroup, again: () => void): boolean {
  const before = group.writes.size
  for (const item of [...group.writes]) {
    const { primary } = item
    const { onNoQuorum } = primary.config.replication
    const suspended = ioSuspendReasons(group, primary)
    if (onNoQuorum === 'IOError' && !primary.quorum) {
      evenOut(group, item)
      item.settle(new KeelsonError('UNAVAILABLE', 'input/output error: no quorum'))
      continue
    }

    if (!item.sent && suspended.length === 0) send(fabric, group, item, again)

    // Writes sent before the suspension still complete.
    if (item.sent && item.waiting.size === 0 && suspended.every((reason) => reason === 'user')) {
      finish(group, item)
    }

    // No further event would resend a write that was lost with its link.
    if (!item.sent && suspended.length === 0) send(fabric, group, item, again)
  }

  for (const member of group.members.values()) {
    if (![...group.writes].some(({ primary, sent }) => primary === member && sent)) {
      member.lease?.drained()
    }
  }

  return group.writes.size < before
}

function send(fabric: Fabric, group: ReplicaGroup, item: PendingWrite, again: () => void): void {
  const { primary } = item
  noteAbsent(fabric, group, primary)

  const targets = activeLinks(group, primary).filter((link) => takesWrites(peerOf(link, primary)))
  const sent = new Set([primary, ...targets.map((link) => peerOf(link, primary))])
  item.sent = sent
  outdateOthers(group, primary, sent)
  if (primary.volume) item.done.add(primary)

  apply(item, primary)

  for (const link of targets) {
    const peer = peerOf(link, primary)
    item.waiting.add(peer)

    // Every message is lost with its connection.
    const travel = (from: Member, to: Member, arrive: () => void): void => {
      if (fabric.lossy.has(`${nodeOf(from)}>${nodeOf(to)}`)) return

      fabric.clock.after(link.travelMs, () => group.links.has(link) && arrive())
    }

    travel(primary, peer, () => {
      apply(item, peer)
      travel(peer, primary, () => {
        if (!item.waiting.delete(peer)) return

        item.done.add(peer)
        again()
      })
    })
  }
}

/**
 * A reachable replica that misses a write is marked outdated, so that it is not considered up to
 * date when the others are gone.
 */
export function outdateOthers(
  group: ReplicaGroup,
  primary: Member,
  targets: ReadonlySet<Member>,
): void {
  const reachable = reachableFrom(group, primary)
  for (const member of reachable) {
    const data = attachedMetadataOf(member)
    if (targets.has(member) || !data || !isUpToDate(member)) continue

    data.state = 'Outdated'

    for (const witness of [primary, ...reachable]) {
      attachedMetadataOf(witness)?.outdated.add(nodeOf(member))
    }
  }
}

const takesWrites = (peer: Member): boolean =>
  (attachedMetadataOf(peer)?.state ?? 'Outdated') !== 'Outdated'

/** A write that some replica will miss begins a generation, so that it is known to be behind. */
function noteAbsent(fabric: Fabric, group: ReplicaGroup, primary: Member): void {
  const connected = connectedTo(group, primary)
  const present = new Set(connected.filter(takesWrites).map(nodeOf))
  const absent = primary.config.replication.peers
    .filter(({ node, role }) => role === 'Diskful' && !present.has(node))
    .map(({ node }) => node)
  if (absent.every((node) => primary.missed.has(node))) return

  for (const node of absent) primary.missed.add(node)
  const generation = fabric.rng.hex(8)

  // One instant for all; a primary that dies between two of them is not simulated.
  for (const member of [primary, ...connected]) {
    if (isUpToDate(member)) beginGeneration(attachedMetadataOf(member)!, generation)
  }
}

function apply(item: PendingWrite, member: Member): void {
  const data = attachedMetadataOf(member)
  if (!data || !member.volume) return

  member.volume.content = new Map(member.volume.content).set(item.offset, item.text)
  data.newestWrite = Math.max(data.newestWrite, item.id)
  item.applied.add(member)

  for (const { node, role } of member.config.replication.peers) {
    if (role === 'Diskful') dirtyBlocksFor(data, node).blocks.add(item.offset)
  }
}

function finish(group: ReplicaGroup, item: PendingWrite): void {
  const { done, offset, primary } = item
  const reachable = [primary, ...connectedTo(group, primary)]
  if (!reachable.some((member) => done.has(member) && isUpToDate(member))) {
    // All replicas that had the write are gone, so it is resent to those that now have the data.
    item.sent = undefined
    return
  }

  // A diskless primary cannot resync a returning peer, so it resends what was lost with the link.
  const hasMissed = (peer: Member): boolean =>
    isUpToDate(peer) && item.sent!.has(peer) && !item.applied.has(peer)
  if (!primary.volume && reachable.some(hasMissed)) {
    item.sent = undefined
    return
  }

  clearDirt([...done], offset)
  item.settle()
}

/** These have the same at this offset. */
function clearDirt(members: readonly Member[], offset: number): void {
  for (const member of members) {
    for (const other of members) {
      if (member !== other) {
        attachedMetadataOf(member)?.dirt.get(nodeOf(other))?.blocks.delete(offset)
      }
    }
  }
}
