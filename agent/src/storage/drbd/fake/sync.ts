/** Simulates DRBD resync: its direction, blocks and duration. */

import {
  addDirtyBlocks,
  BLOCK_BYTES,
  compareGenerations,
  copyContent,
  type DirtyBlocks,
  dirtyBlockBytes,
  dirtyBlocksFor,
} from './metadata.ts'
import {
  activeLinks,
  attachedMetadataOf,
  awaitsBitmap,
  connectedTo,
  type Fabric,
  type FakeResync,
  isUpToDate,
  type Link,
  linkBetween,
  type Member,
  missesWrites,
  nodeOf,
  type PendingWrite,
  peerOf,
  type ReplicaGroup,
} from './replica-group.ts'

/** What a handshake decides. */
export type HandshakeResult = 'connected' | 'refused'

/**
 * Compares the data at both ends of a link, and starts a resync if it differs. A link that has just
 * come up (`isNewLink`) skips the check for differences: its resync copies every marked block, and
 * is empty if there is none. Refused: split brain, with neither side set to discard its changes.
 */
export function runSyncHandshake(
  group: ReplicaGroup,
  link: Link,
  { isNewLink }: { readonly isNewLink: boolean },
): HandshakeResult {
  const [a, b] = link.ends
  const dataA = attachedMetadataOf(a)
  const dataB = attachedMetadataOf(b)
  if (!dataA || !dataB || link.sync?.running) return 'connected'

  link.sync = undefined

  const relation = compareGenerations(dataA, dataB)
  if (relation === 'apart' || relation === 'unrelated') {
    const victim = link.ends.find((end) => end.discard.has(nodeOf(peerOf(link, end))))
    if (relation === 'unrelated' || !victim || victim.primary) return 'refused'

    beginSync(group, link, peerOf(link, victim), victim)
    return 'connected'
  }

  const needsResync = isNewLink || relation !== 'equal' || hasDifferences(group, link)
  const newerOrOlder = relation === 'equal' ? undefined : relation
  const source = needsResync ? chooseSource(a, b, newerOrOlder) : undefined
  if (!source) return 'connected'

  const target = peerOf(link, source)
  // Data in use on a primary cannot be overwritten by a resync.
  if (target.primary && isUpToDate(target)) return 'refused'

  beginSync(group, link, source, target)
  return 'connected'
}

/** Whether the disk states differ, or blocks are marked. Writes that reach both do not count. */
function hasDifferences(group: ReplicaGroup, { ends: [a, b] }: Link): boolean {
  const dataA = attachedMetadataOf(a)!
  const dataB = attachedMetadataOf(b)!
  if (dataA.state !== dataB.state) return true

  const bitmap = mergeBitmaps(a, b)
  for (const write of group.writes) {
    if (reaches(write, a) && reaches(write, b)) bitmap.blocks.delete(write.offset)
  }

  return dirtyBlockBytes(bitmap) > 0
}

function mergeBitmaps(a: Member, b: Member): DirtyBlocks {
  const bitmap: DirtyBlocks = { wholeBytes: 0, blocks: new Set() }
  addDirtyBlocks(bitmap, attachedMetadataOf(a)?.dirt.get(nodeOf(b)))
  addDirtyBlocks(bitmap, attachedMetadataOf(b)?.dirt.get(nodeOf(a)))
  return bitmap
}

/**
 * As in DRBD, the disk states decide only between equal generations, so an Inconsistent disk never
 * syncs from an older one. `relation` compares the generation of `a` with that of `b`, and is
 * undefined if they are equal.
 */
function chooseSource(
  a: Member,
  b: Member,
  relation: 'newer' | 'older' | undefined,
): Member | undefined {
  const dataA = attachedMetadataOf(a)!
  const dataB = attachedMetadataOf(b)!
  const isConsistentA = dataA.state !== 'Inconsistent'
  const isConsistentB = dataB.state !== 'Inconsistent'
  if (!isConsistentA && !isConsistentB) return undefined
  if (relation === 'newer') return isConsistentA ? a : undefined
  if (relation === 'older') return isConsistentB ? b : undefined
  if (isConsistentA !== isConsistentB) return isConsistentA ? a : b
  if (isUpToDate(a) !== isUpToDate(b)) return isUpToDate(a) ? a : b
  if (a.primary !== b.primary) return a.primary ? a : b

  // If the primary failed with writes in flight, the replica with the newest write has them all.
  return dataB.newestWrite > dataA.newestWrite ? b : a
}

/**
 * Queues a resync for `advanceResyncs` to start. Both ends get the union of their out-of-sync
 * bitmaps (`dirt`), and a target with blocks to copy becomes Inconsistent.
 */
function beginSync(group: ReplicaGroup, link: Link, source: Member, target: Member): void {
  const from = attachedMetadataOf(source)!
  const to = attachedMetadataOf(target)!
  const bitmap = mergeBitmaps(source, target)

  // Newly created metadata has no generation. A full resync covers the single blocks too.
  const needsFullResync = to.generation === ''
  if (needsFullResync) bitmap.wholeBytes = from.sizeBytes

  from.dirt.set(nodeOf(target), bitmap)
  to.dirt.set(nodeOf(source), { wholeBytes: bitmap.wholeBytes, blocks: new Set(bitmap.blocks) })

  // Until the bitmaps are exchanged, the target's data is complete, but does not count as current.
  if (awaitsBitmap(group, target)) {
    if (to.state === 'UpToDate') to.state = 'Outdated'
  } else if (dirtyBlockBytes(bitmap) > 0) {
    to.state = 'Inconsistent'
  }

  link.sync = { source, target, running: undefined }
}

/** Starts, pauses and completes resyncs. Returns whether any ended. */
export function advanceResyncs(fabric: Fabric, group: ReplicaGroup, onChange: () => void): boolean {
  let ended = false
  for (const link of group.links) {
    const { sync } = link
    if (!sync) continue

    const bytes = dirtyBlockBytes(attachedMetadataOf(sync.source)?.dirt.get(nodeOf(sync.target)))
    if (bytes > 0 && !awaitsBitmap(group, sync.target)) {
      attachedMetadataOf(sync.target)!.state = 'Inconsistent'
    }

    if (!mayRun(group, link)) {
      stopSync(fabric, link)
    } else if (bytes === 0) {
      finishSync(group, link)
      ended = true
    } else if (!sync.running) {
      sync.running = {
        since: fabric.clock.now(),
        timer: fabric.clock.after((bytes / syncRateOf(fabric, sync.target)) * 1000, () => {
          const bitmap = dirtyBlocksFor(attachedMetadataOf(sync.source)!, nodeOf(sync.target))
          copy(group, sync, bitmap)
          updateThirdReplicaBitmaps(group, sync.source, sync.target, bitmap)
          finishSync(group, link)
          onChange()
        }),
      }
    }
  }

  return ended
}

/** Copies the marked blocks to the target, which may already have stored newer, pending writes. */
function copy(group: ReplicaGroup, { source, target }: FakeResync, bitmap: DirtyBlocks): void {
  const content = new Map(copyContent(source.volume!.content, target.volume!.content, bitmap))

  for (const write of group.writes) {
    const { applied, done, offset, primary, text } = write
    if (!applied.has(target) || content.get(offset) === text) continue

    // A write can reach the target before it reaches the source. It stays if the primary still
    // relies on the target's acknowledgement, or if the source gets it too.
    const reachesPrimary = primary === target || linkBetween(group, primary, nodeOf(target))?.up
    if (reachesPrimary || reaches(write, source)) {
      content.set(offset, text)
      continue
    }

    // The resync overwrites it, so the target counts as having neither stored nor acknowledged it.
    // The primary's bitmap still has the block for when it reconnects.
    applied.delete(target)
    done.delete(target)
  }

  target.volume!.content = content
}

/** Allows one resync per target at a time, from a consistent source, unless paused. */
function mayRun(group: ReplicaGroup, link: Link): boolean {
  const { source, target } = link.sync!
  if (attachedMetadataOf(source)!.state === 'Inconsistent') return false
  if (link.ends.some((end) => end.pausedPeers.has(nodeOf(peerOf(link, end))))) return false
  if (missesWrites(group, target)) return false
  return !isBusyTarget(group, link, target)
}

/** Whether a node resyncs over another link than this one. */
export function isBusyTarget(group: ReplicaGroup, link: Link, target: Member): boolean {
  return activeLinks(group, target).some(
    (other) => other !== link && other.sync?.target === target && other.sync.running,
  )
}

/** Interrupts a resync. A full resync keeps its progress. */
export function stopSync(fabric: Fabric, link: Link): void {
  const { sync } = link
  if (!sync?.running) return

  const remainingBytes = outOfSyncBytes(fabric, link)
  sync.running.timer.cancel()
  sync.running = undefined

  for (const [replica, other] of [
    [sync.source, sync.target],
    [sync.target, sync.source],
  ] as const) {
    const bitmap = attachedMetadataOf(replica)?.dirt.get(nodeOf(other))
    const isFullResync = bitmap && bitmap.wholeBytes > 0

    // The content is copied only at the end, and 0 would no longer mean a full resync.
    if (isFullResync) bitmap.wholeBytes = Math.max(BLOCK_BYTES, remainingBytes)
  }
}

/** The bytes that are currently left to resync over a link. */
export function outOfSyncBytes(fabric: Fabric, link: Link): number {
  const [a, b] = link.ends
  const bytes = dirtyBlockBytes(
    attachedMetadataOf(link.sync?.source ?? a)?.dirt.get(nodeOf(link.sync?.target ?? b)),
  )
  if (!link.sync?.running) return bytes

  const seconds = (fabric.clock.now() - link.sync.running.since) / 1000
  return Math.max(0, Math.round(bytes - seconds * syncRateOf(fabric, link.sync.target)))
}

/** The target sets the pace. Only a limit in KiB per second is understood. */
function syncRateOf({ syncBytesPerSecond }: Fabric, target: Member): number {
  const limit = /^(\d+)k$/.exec(target.config.replication.options['disk.c-max-rate'] ?? '')
  return limit ? Math.min(syncBytesPerSecond, Number(limit[1]) * 1024) : syncBytesPerSecond
}

/**
 * After a resync, updates the target's bitmap for each other replica. Such a third replica may now
 * differ from the target in the copied blocks, and wherever it differs from the source.
 */
function updateThirdReplicaBitmaps(
  group: ReplicaGroup,
  source: Member,
  target: Member,
  copied: DirtyBlocks,
): void {
  const from = attachedMetadataOf(source)!
  const to = attachedMetadataOf(target)!
  for (const { node, role } of target.config.replication.peers) {
    if (role !== 'Diskful' || node === nodeOf(source)) continue

    const bitmap = dirtyBlocksFor(to, node)
    const other = linkBetween(group, source, node)
    const third = other && peerOf(other, source)
    if (third && other.up && !other.sync && haveSameData(source, third)) {
      // The third is equal to the source, and so to the target from now on.
      for (const staleBitmap of [
        bitmap,
        dirtyBlocksFor(attachedMetadataOf(third)!, nodeOf(target)),
      ]) {
        staleBitmap.wholeBytes = 0
        staleBitmap.blocks.clear()

        // Except for writes in flight, which may still reach only one of the two.
        for (const { offset, primary, sent } of group.writes) {
          const inReach = [primary, ...connectedTo(group, primary)]
          const isInFlight = sent && [source, target, third].some((end) => inReach.includes(end))
          if (isInFlight) staleBitmap.blocks.add(offset)
        }
      }
    } else {
      addDirtyBlocks(bitmap, copied)
    }

    // The target also lacks the writes that the source has missed.
    addDirtyBlocks(bitmap, third ? differencesOf(group, source, third) : from.dirt.get(node))
  }
}

/** The blocks that either has marked for the other, except for frozen writes that both have. */
function differencesOf(group: ReplicaGroup, a: Member, b: Member): DirtyBlocks {
  const bitmap = mergeBitmaps(a, b)
  for (const { applied, offset, primary } of group.writes) {
    const isCutOff = connectedTo(group, primary).length === 0
    if (isCutOff && applied.has(a) && applied.has(b)) bitmap.blocks.delete(offset)
  }

  return bitmap
}

/**
 * Whether two connected replicas without a resync are equal. DRBD tells from the source's bitmap,
 * so two Outdated replicas count too, unless one has missed writes.
 */
function haveSameData(source: Member, third: Member): boolean {
  if (isUpToDate(source) && isUpToDate(third)) return true

  const from = attachedMetadataOf(source)
  const areOutdated = from?.state === 'Outdated' && attachedMetadataOf(third)?.state === 'Outdated'
  return areOutdated && dirtyBlockBytes(from.dirt.get(nodeOf(third))) === 0
}

function finishSync(group: ReplicaGroup, link: Link): void {
  const { running, source, target } = link.sync!
  // Writes can clear the last dirty blocks before the copy is due.
  running?.timer.cancel()

  const from = attachedMetadataOf(source)!
  const to = attachedMetadataOf(target)!

  // DRBD clears only the marks of blocks that it has copied. The target may have newer ones, for
  // writes of a primary that the source does not reach.
  const copied = dirtyBlocksFor(from, nodeOf(target))
  const marks = dirtyBlocksFor(to, nodeOf(source)).blocks
  const blocks = copied.wholeBytes > 0 ? new Set<number>() : marks.difference(copied.blocks)
  from.dirt.delete(nodeOf(target))
  to.dirt.set(nodeOf(source), { wholeBytes: 0, blocks })

  target.discard.delete(nodeOf(source))
  link.sync = undefined

  // Writes in flight lost their marks with the bitmaps, but may still miss one end if a link drops.
  for (const write of group.writes) {
    if (reaches(write, source) && reaches(write, target)) markOutOfSync(write, source, target)
  }

  // The target keeps its disk state and generation until a later resync.
  if (isUnstableResync(group, source, target)) return

  // An empty resync changes nothing while a paused one keeps the target Inconsistent.
  if (!running && to.generation === from.generation && awaitsBlocks(group, target)) return

  to.ancestors.clear()
  for (const ancestor of from.ancestors) to.ancestors.add(ancestor)
  to.generation = from.generation
  to.newestWrite = from.newestWrite
  to.state = from.state

  for (const other of activeLinks(group, target)) {
    if (other !== link) runSyncHandshake(group, other, { isNewLink: false })
  }
}

/** Whether a queued resync has blocks to copy to the member. */
function awaitsBlocks(group: ReplicaGroup, member: Member): boolean {
  return activeLinks(group, member).some(
    ({ sync }) =>
      sync?.target === member &&
      attachedMetadataOf(sync.source)!.state !== 'Inconsistent' &&
      dirtyBlockBytes(attachedMetadataOf(sync.source)!.dirt.get(nodeOf(member))) > 0,
  )
}

/** Whether the source is a secondary that gets writes from a primary which the target misses. */
function isUnstableResync(group: ReplicaGroup, source: Member, target: Member): boolean {
  const hasPrimaryPeer = (member: Member): boolean =>
    connectedTo(group, member).some(({ primary }) => primary)

  return !source.primary && !target.primary && hasPrimaryPeer(source) && !hasPrimaryPeer(target)
}

/** Keeps the block of an in-flight write marked out of sync until the write is acknowledged. */
function markOutOfSync({ offset }: PendingWrite, source: Member, target: Member): void {
  dirtyBlocksFor(attachedMetadataOf(source)!, nodeOf(target)).blocks.add(offset)
  dirtyBlocksFor(attachedMetadataOf(target)!, nodeOf(source)).blocks.add(offset)
}

/** A write whose message was lost with its link does not arrive. */
const reaches = ({ applied, waiting }: PendingWrite, member: Member): boolean =>
  applied.has(member) || waiting.has(member)

/** Starts an online verify, which marks differing blocks. The next connection resyncs them. */
export function beginVerify(fabric: Fabric, link: Link, onChange: () => void): void {
  const [a, b] = link.ends
  const { sizeBytes } = attachedMetadataOf(a)!
  link.verify = fabric.clock.after((sizeBytes / fabric.syncBytesPerSecond) * 1000, () => {
    link.verify = undefined
    const contentA = a.volume!.content
    const contentB = b.volume!.content
    for (const offset of new Set([...contentA.keys(), ...contentB.keys()])) {
      if (contentA.get(offset) !== contentB.get(offset)) {
        dirtyBlocksFor(attachedMetadataOf(a)!, nodeOf(b)).blocks.add(offset)
        dirtyBlocksFor(attachedMetadataOf(b)!, nodeOf(a)).blocks.add(offset)
      }
    }

    onChange()
  })
}
