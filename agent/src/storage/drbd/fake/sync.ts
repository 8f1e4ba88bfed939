/** Simulates DRBD resync: its direction, blocks and duration. */

import {
  addDirtyBlocks,
  BLOCK_BYTES,
  compareGenerations,
  copyContent,
  type DirtyBlocks,
  dirtyBlockBytes,
  dirtyBlocksFor,
  type FakeMetadata,
} from './metadata.ts'
import {
  activeLinks,
  attachedMetadataOf,
  type Fabric,
  type FakeResync,
  isUpToDate,
  type Link,
  linkBetween,
  type Member,
  nodeOf,
  type PendingWrite,
  peerOf,
  type ReplicaGroup,
} from './replica-group.ts'

/** What a handshake decides. */
export type HandshakeResult = 'connected' | 'refused'

/**
 * Compares the data at both ends of a link, and starts a resync if it differs. `fresh` means that
 * the link has just come up; otherwise in-flight writes do not count as differences. Refused: split
 * brain, with neither side set to discard its changes.
 */
export function runSyncHandshake(group: ReplicaGroup, link: Link, fresh: boolean): HandshakeResult {
  const [a, b] = link.ends
  const [dataA, dataB] = [attachedMetadataOf(a), attachedMetadataOf(b)]
  if (!dataA || !dataB || link.sync?.running) return 'connected'

  link.sync = undefined

  const relation = compareGenerations(dataA, dataB)
  if (relation === 'apart' || relation === 'unrelated') {
    const victim = link.ends.find((end) => end.discard.has(nodeOf(peerOf(link, end))))
    if (relation === 'unrelated' || !victim || victim.primary) return 'refused'

    beginSync(link, peerOf(link, victim), victim)
    return 'connected'
  }

  const differs = fresh || relation !== 'equal' || differences(group, link) > 0
  const source = differs
    ? chooseSource(a, b, relation === 'equal' ? undefined : relation)
    : undefined
  if (!source) return 'connected'

  const target = peerOf(link, source)
  // Data in use on a primary cannot be overwritten by a resync.
  if (target.primary && isUpToDate(target)) return 'refused'

  beginSync(link, source, target)
  return 'connected'
}

/** What differs on a link that is up, without writes that are on their way to both. */
function differences(group: ReplicaGroup, { ends: [a, b] }: Link): number {
  const [dataA, dataB] = [attachedMetadataOf(a)!, attachedMetadataOf(b)!]
  if (dataA.state !== dataB.state) return 1

  const dirt = unite(dataA, a, dataB, b)
  for (const write of group.writes) {
    if (reaches(write, a) && reaches(write, b)) dirt.blocks.delete(write.offset)
  }

  return dirtyBlockBytes(dirt)
}

function unite(dataA: FakeMetadata, a: Member, dataB: FakeMetadata, b: Member): DirtyBlocks {
  const dirt: DirtyBlocks = { wholeBytes: 0, blocks: new Set() }
  addDirtyBlocks(dirt, dataA.dirt.get(nodeOf(b)))
  addDirtyBlocks(dirt, dataB.dirt.get(nodeOf(a)))
  return dirt
}

/** Like DRBD, prefers data that is whole to data that is newer but was being overwritten. */
function chooseSource(
  a: Member,
  b: Member,
  relation: 'newer' | 'older' | undefined,
): Member | undefined {
  const [dataA, dataB] = [attachedMetadataOf(a)!, attachedMetadataOf(b)!]
  const [wholeA, wholeB] = [dataA, dataB].map(({ state }) => state !== 'Inconsistent')
  if (!wholeA && !wholeB) return undefined
  if (wholeA !== wholeB) return wholeA ? a : b
  if (relation) return relation === 'newer' ? a : b
  if (isUpToDate(a) !== isUpToDate(b)) return isUpToDate(a) ? a : b
  if (a.primary !== b.primary) return a.primary ? a : b

  // If the primary failed with writes in flight, the replica with the newest write has them all.
  return dataB.newestWrite > dataA.newestWrite ? b : a
}

function beginSync(link: Link, source: Member, target: Member): void {
  const [from, to] = [attachedMetadataOf(source)!, attachedMetadataOf(target)!]
  const dirt = unite(from, source, to, target)
  if (to.generation === '') dirt.wholeBytes = from.sizeBytes

  from.dirt.set(nodeOf(target), dirt)
  to.dirt.set(nodeOf(source), { wholeBytes: dirt.wholeBytes, blocks: new Set(dirt.blocks) })
  if (dirtyBlockBytes(dirt) > 0) to.state = 'Inconsistent'

  link.sync = { source, target, running: undefined }
}

/** Starts, pauses and completes resyncs. Returns whether any ended. */
export function advanceResyncs(fabric: Fabric, group: ReplicaGroup, changed: () => void): boolean {
  let ended = false
  for (const link of group.links) {
    const { sync } = link
    if (!sync) continue

    const bytes = dirtyBlockBytes(attachedMetadataOf(sync.source)?.dirt.get(nodeOf(sync.target)))
    if (!mayRun(group, link)) {
      stopSync(fabric, link)
    } else if (bytes === 0) {
      finishSync(group, link)
      ended = true
    } else if (!sync.running) {
      sync.running = {
        since: fabric.clock.now(),
        timer: fabric.clock.after((bytes / fabric.syncBytesPerSecond) * 1000, () => {
          const dirt = dirtyBlocksFor(attachedMetadataOf(sync.source)!, nodeOf(sync.target))
          copy(group, sync, dirt)
          spread(group, sync.source, sync.target, dirt)
          finishSync(group, link)
          changed()
        }),
      }
    }
  }

  return ended
}

function copy(group: ReplicaGroup, { source, target }: FakeResync, dirt: DirtyBlocks): void {
  const content = new Map(copyContent(source.volume!.content, target.volume!.content, dirt))

  for (const write of group.writes) {
    const { applied, done, offset, primary, text } = write
    if (!applied.has(target) || content.get(offset) === text) continue

    // A write can reach the target before it reaches the source.
    const isLinked = primary === target || linkBetween(group, primary, nodeOf(target))?.up
    if (isLinked || reaches(write, source)) {
      content.set(offset, text)
      continue
    }

    // The resync overwrites it. The primary's bitmap still has the block for when it reconnects.
    applied.delete(target)
    done.delete(target)
  }

  target.volume!.content = content
}

/** Allows one resync per target at a time, from a consistent source, unless paused. */
function mayRun(group: ReplicaGroup, link: Link): boolean {
  const { source, target } = link.sync!
  if (attachedMetadataOf(source)!.state === 'Inconsistent') return false
  if (link.ends.some(({ syncPaused }) => syncPaused)) return false
  if (missesWrites(group, target)) return false
  return !activeLinks(group, target).some(
    (other) => other !== link && other.sync?.target === target && other.sync.running,
  )
}

/** Whether writes are under way that began before the primary and this replica were connected. */
function missesWrites(group: ReplicaGroup, target: Member): boolean {
  return [...group.writes].some(
    ({ primary, sent }) =>
      sent && !sent.has(target) && linkBetween(group, primary, nodeOf(target))?.up,
  )
}

/** Interrupts copying; what was copied of a whole device need not be copied again. */
export function stopSync(fabric: Fabric, link: Link): void {
  const { sync } = link
  if (!sync?.running) return

  const left = outOfSyncBytes(fabric, link)
  sync.running.timer.cancel()
  sync.running = undefined

  for (const [one, other] of [
    [sync.source, sync.target],
    [sync.target, sync.source],
  ] as const) {
    const dirt = attachedMetadataOf(one)?.dirt.get(nodeOf(other))
    if (dirt && dirt.wholeBytes > 0) dirt.wholeBytes = Math.max(BLOCK_BYTES, left)
  }
}

/** What is left to copy over a link at this moment. */
export function outOfSyncBytes({ clock, syncBytesPerSecond }: Fabric, link: Link): number {
  const [a, b] = link.ends
  const bytes = dirtyBlockBytes(
    attachedMetadataOf(link.sync?.source ?? a)?.dirt.get(nodeOf(link.sync?.target ?? b)),
  )
  if (!link.sync?.running) return bytes

  const seconds = (clock.now() - link.sync.running.since) / 1000
  return Math.max(0, Math.round(bytes - seconds * syncBytesPerSecond))
}

/** A third replica may differ from the target in whatever was copied, and as the source does. */
function spread(group: ReplicaGroup, source: Member, target: Member, copied: DirtyBlocks): void {
  const [from, to] = [attachedMetadataOf(source)!, attachedMetadataOf(target)!]
  for (const { node, role } of target.config.replication.peers) {
    if (role !== 'Diskful' || node === nodeOf(source)) continue

    const dirt = dirtyBlocksFor(to, node)
    const other = linkBetween(group, source, node)
    const third = other && peerOf(other, source)
    if (third && other.up && !other.sync && isUpToDate(third) && isUpToDate(source)) {
      // The third is equal to the source, and so to the target from now on.
      for (const known of [dirt, dirtyBlocksFor(attachedMetadataOf(third)!, nodeOf(target))]) {
        known.wholeBytes = 0
        known.blocks.clear()

        for (const { offset, sent } of group.writes) {
          if (sent) known.blocks.add(offset)
        }
      }
    } else {
      addDirtyBlocks(dirt, copied)
    }

    addDirtyBlocks(dirt, from.dirt.get(node))

    // What passed the source by, the target misses from now on.
    if (third) addDirtyBlocks(dirt, attachedMetadataOf(third)?.dirt.get(nodeOf(source)))
  }
}

function finishSync(group: ReplicaGroup, link: Link): void {
  const { running, source, target } = link.sync!
  // Writes can clear the last dirty blocks before the copy is due.
  running?.timer.cancel()

  const [from, to] = [attachedMetadataOf(source)!, attachedMetadataOf(target)!]
  to.ancestors.clear()
  for (const ancestor of from.ancestors) to.ancestors.add(ancestor)
  to.generation = from.generation
  to.newestWrite = from.newestWrite
  to.state = from.state
  from.dirt.delete(nodeOf(target))
  to.dirt.delete(nodeOf(source))
  target.discard.delete(nodeOf(source))
  link.sync = undefined

  for (const write of group.writes) {
    if (reaches(write, source) && reaches(write, target)) noteWrite(write, source, target)
  }

  for (const other of activeLinks(group, target)) {
    if (other !== link) runSyncHandshake(group, other, false)
  }
}

/** What one end has and the other may still lack stays noted until it is acknowledged. */
function noteWrite({ offset }: PendingWrite, source: Member, target: Member): void {
  dirtyBlocksFor(attachedMetadataOf(source)!, nodeOf(target)).blocks.add(offset)
  dirtyBlocksFor(attachedMetadataOf(target)!, nodeOf(source)).blocks.add(offset)
}

/** A write whose message was lost with its link does not arrive. */
const reaches = ({ applied, waiting }: PendingWrite, member: Member): boolean =>
  applied.has(member) || waiting.has(member)

/** Reads both ends of a link and notes what differs; a later connection copies it. */
export function beginVerify(fabric: Fabric, link: Link, changed: () => void): void {
  const [a, b] = link.ends
  const { sizeBytes } = attachedMetadataOf(a)!
  link.verify = fabric.clock.after((sizeBytes / fabric.syncBytesPerSecond) * 1000, () => {
    link.verify = undefined
    const [one, other] = [a.volume!.content, b.volume!.content]
    for (const offset of new Set([...one.keys(), ...other.keys()])) {
      if (one.get(offset) !== other.get(offset)) {
        dirtyBlocksFor(attachedMetadataOf(a)!, nodeOf(b)).blocks.add(offset)
        dirtyBlocksFor(attachedMetadataOf(b)!, nodeOf(a)).blocks.add(offset)
      }
    }

    changed()
  })
}
