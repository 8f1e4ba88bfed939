/**
 * Moves each writer through its stages:
 *
 *   Waiting → Attached → Detaching → (gone)
 *                            ↓          ↑
 *                        Replaced → CutOff
 */

import { isDiskful, type PossibleWriter, type Replica, type Volume } from '@keelson/shared/model'
import {
  dataReplicas,
  dualPrimaryDisks,
  hasLocalAccess,
  isLimitedToTwoNodes,
  type StateView,
  usualCopies,
  writesAloneByDesign,
} from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { hasFailedDisk, sourcesOf } from './client-sources.ts'
import { inSyncWith, isCurrent, isGivenUp } from './current-replicas.ts'
import { withBothPrimaries } from './dual-primary.ts'
import { hasApplied, isFresh, withNewEpoch } from './epochs.ts'
import {
  afterConfirmation,
  afterRelease,
  findSoleCopy,
  needsEveryDisk,
  withoutSoleCopy,
} from './sole-copies.ts'
import { findReplica, withStatus } from './status.ts'
import { isConfirmedOff } from './unreachable-node.ts'
import {
  activeWriters,
  findWriter,
  isOutvoted,
  lacksDisks,
  stopsWithoutPeers,
  withWriter,
} from './writers.ts'

/** Brings the writers in line with the attachments. */
export function followAttachments(state: StateView, original: Volume): Volume {
  const { attachments = [], replicas, writers = [] } = original.status
  const isAttached = (node: string): boolean => attachments.some((one) => one.node === node)
  let volume = original

  for (const writer of writers) {
    if (!isAttached(writer.node)) volume = afterDetach(state, volume, writer)
  }

  for (const { node } of attachments) volume = afterAttach(state, volume, node)

  // A node can be primary without an attachment, such as after booting with an old desired state.
  for (const { node, phase, replication } of replicas) {
    if (phase === 'Deleting' || replication?.role !== 'Primary') continue
    if (findWriter(volume, node)) continue

    volume = withWriter(volume, node, { node, stage: 'Detaching', isUnconfirmed: true })
  }

  return volume
}

function afterDetach(state: StateView, volume: Volume, writer: PossibleWriter): Volume {
  const { node, stage } = writer
  if (stage === 'Waiting') return withWriter(volume, node, undefined)
  if (stage !== 'Attached') return volume

  // A second primary may have missed the last writes of the one that leaves.
  let detached = withWriter(volume, node, { ...writer, stage: 'Detaching' })
  for (const other of activeWriters(volume)) {
    if (other.node === node || needsEveryDisk(volume, node)) continue

    detached = withWriter(detached, other.node, { ...other, isUnconfirmed: true })
    detached = withNewEpoch(state, detached, other.node)
  }

  // Only a report in this epoch acknowledges the detach: a promotion may follow an older one.
  return withNewEpoch(state, detached, node)
}

function afterAttach(state: StateView, volume: Volume, node: string): Volume {
  const writer = findWriter(volume, node)
  if (!writer) return withWriter(volume, node, { node, stage: 'Waiting' })
  if (writer.stage !== 'Detaching') return volume

  // It has not stopped writing, so no other node has begun. But it may have given up its disk.
  const doubt = volume.status.discardingNode === node && { isUnconfirmed: true }
  const attached = withWriter(volume, node, { ...writer, stage: 'Attached', ...doubt })
  return withNewEpoch(state, attached, node)
}

/** Has the peers refuse each detached writer that cannot acknowledge it. */
export function replaceLostWriters(state: StateView, original: Volume): Volume {
  let volume = original
  for (const { node, stage } of original.status.writers ?? []) {
    if (stage !== 'Detaching' || isOnline(state, node)) continue

    // The stored record has the node's last configuration, and this one the latest reports.
    const stored = state.volumes.get(volume.meta.name) ?? volume
    const wasOutvoted = isOutvoted(state, stored, node) || isOutvoted(state, volume, node)
    const isMember = (findReplica(volume, node)?.phase ?? 'Deleting') !== 'Deleting'
    if (wasOutvoted || !isMember || isConfirmedOff(state, volume, node)) {
      volume = withWriter(volume, node, {
        node,
        stage: 'Replaced',
        ...(wasOutvoted && { wasOutvoted }),
      })
    }
  }

  return volume
}

/** Ends the writers that have acknowledged their detach, or that enough peers refuse. */
export function endWriters(state: StateView, original: Volume, now: number): Volume {
  let volume = original
  for (const writer of original.status.writers ?? []) {
    const { node, stage } = writer
    if (stage === 'Waiting' || stage === 'Attached') continue

    if (hasReleased(state, volume, writer)) {
      volume = withWriter(afterRelease(state, volume, writer, now), node, undefined)
    } else if (stage === 'Replaced' && isRefusedByEnough(state, volume, node)) {
      const outvoted = stopsWithoutPeers(state, volume, node) && { wasOutvoted: true }
      volume = withWriter(volume, node, { ...writer, stage: 'CutOff', ...outvoted })
    }
  }

  return volume
}

function hasReleased(state: StateView, volume: Volume, { node, stage }: PossibleWriter): boolean {
  const replica = findReplica(volume, node)

  // Without a replica, the node has deleted it, or has been deleted as lost and may still run.
  if (!replica) return isOnline(state, node) || stage === 'CutOff'
  return isFresh(state, replica) && replica.replication?.role !== 'Primary'
}

function isRefusedByEnough(state: StateView, volume: Volume, node: string): boolean {
  return lacksDisks(volume, node, (replica) => hasApplied(state, replica))
}

/**
 * Two primaries of DRBD 8.4 that have lost each other cannot reconnect, and a frozen one cannot be
 * demoted. Nor can a primary resync. One that is detached or replaced, or that may lack the writes
 * of a sole copy, is therefore told to fail its pending I/O.
 */
export function separateFrozenPrimaries(state: StateView, volume: Volume): Volume {
  const { discardingNode, soleCopies = [], writers = [] } = volume.status
  if (discardingNode !== undefined) return volume

  const diskOf = (node: string): string | undefined => {
    const replica = findReplica(volume, node)
    return replica && isFresh(state, replica) ? replica.replication?.disk : undefined
  }

  // A sole copy has every write after its attachment too, and after a boot, when it is Consistent.
  const hasSoleCopy = soleCopies.some(
    ({ node, remote }) => !remote && ['UpToDate', 'Consistent'].includes(diskOf(node) ?? ''),
  )

  const frozen = writers.find(({ isUnconfirmed, node, stage }) => {
    // Without a grant, it has completed no write that the other one lacks.
    if (stage === 'Waiting' || findSoleCopy(volume, node)) return false

    const { suspended } = findReplica(volume, node)?.replication ?? {}
    if (diskOf(node) !== 'UpToDate' || !suspended?.includes('fencing')) return false

    const other = activeWriters(volume).find((writer) => writer.node !== node)
    if (stage === 'Attached') return isUnconfirmed && hasSoleCopy && !other
    return hasSoleCopy || (other !== undefined && diskOf(other.node) === 'UpToDate')
  })

  return frozen ? withStatus(volume, { discardingNode: frozen.node }) : volume
}

/** Lets an attached node write once no other may, and it is proven to read current data. */
export function confirmWriters(state: StateView, original: Volume, now: number): Volume {
  let volume = original
  for (const { isUnconfirmed, node, stage } of original.status.writers ?? []) {
    const awaitsProof = stage === 'Waiting' || isUnconfirmed
    const replica = findReplica(volume, node)
    if (!awaitsProof || !replica) continue

    // A detached node needs the proof only for a grant, without which DRBD 8.4 cannot step down.
    const isAlone = activeWriters(volume).length === 1
    if (stage === 'Detaching' && !(isAlone && isLimitedToTwoNodes(state, volume))) continue
    if (!mayWrite(state, volume, replica)) continue

    // The primary that it had to give way to has ended without writing alone.
    if (volume.status.discardingNode === node && !isGivenUp(volume, node)) {
      volume = withStatus(volume, { discardingNode: undefined })
    }

    const sources = sourcesOf(state, volume, replica)
    const confirmed: PossibleWriter = { node, stage: stage === 'Waiting' ? 'Attached' : stage }
    volume = withWriter(volume, node, { ...confirmed, ...(sources && { sources }) })
    volume = withBothPrimaries(afterConfirmation(state, volume, replica, now))
    volume = withNewEpoch(state, volume, node)
  }

  return volume
}

function mayWrite(state: StateView, volume: Volume, replica: Replica): boolean {
  const others = activeWriters(volume).filter(({ node }) => node !== replica.node)

  return (
    others.every((source) => acceptsSecondPrimary(state, volume, source)) &&
    readsCurrentData(state, volume, replica)
  )
}

/** Whether a writer is the source of a live migration, and requires the target's disk. */
function acceptsSecondPrimary(state: StateView, volume: Volume, writer: PossibleWriter): boolean {
  const source = findReplica(volume, writer.node)
  if (!source || writer.stage !== 'Attached' || writer.isUnconfirmed) return false
  if (writesAloneByDesign(state, volume)) return true
  if (findSoleCopy(volume, writer.node)?.stage === 'Alone') return false

  // DRBD applies a quorum setting only while it has the disks for it.
  const hasDisks = inSyncWith(state, volume, source).length >= usualCopies(volume)

  // A source without a disk, or whose disk fails, must find no other node that lends it quorum.
  const bound = [source, ...dualPrimaryDisks(volume)]
  return hasDisks && bound.every((replica) => hasApplied(state, replica))
}

/** Whether the node's own replica is current or, if it has no data, one that it is connected to. */
function readsCurrentData(state: StateView, volume: Volume, replica: Replica): boolean {
  if (!isFresh(state, replica)) return false

  // A running primary accepts no data that lacks its own writes.
  const isPrimary = replica.replication?.role === 'Primary'
  const judged = isPrimary ? withoutSoleCopy(volume, replica.node) : volume
  const sources = inSyncWith(state, volume, replica)
  const own = sources.find(({ node }) => node === replica.node)

  // Local access promotes no replica on its peers' data. A running primary keeps its guest. With an
  // incomplete disk, DRBD would also read from a stale peer that is connected beside a current one.
  const needsOwnData = hasLocalAccess(state, volume) || !hasFailedDisk(replica)
  if (!own && !isPrimary && isDiskful(replica) && needsOwnData) return false

  return (own ? [own] : sources).some((source) => isCurrent(state, judged, source))
}

/** After its reboot, a writer that may have written only to its peers would accept stale data. */
export function afterReboot(state: StateView, volume: Volume, node: string): Volume {
  const writer = findWriter(volume, node)
  if (!writer || !activeWriters(volume).includes(writer)) return volume

  // With two peers, it goes on when its disk fails. That disk can work again after the boot.
  const mayHaveLostDisk = writer.stage === 'Attached' && dataReplicas(volume).length > 2
  if (!mayHaveLostDisk && !findSoleCopy(volume, node)?.remote) return volume

  // Its last writes may be newer than every report.
  return withNewEpoch(state, withWriter(volume, node, { ...writer, isUnconfirmed: true }))
}

/** Deletes the diskless clients that no longer write. */
export function dropIdleClients(volume: Volume): Volume {
  const isIdleClient = (replica: Replica): boolean => {
    if (isDiskful(replica) || replica.phase === 'Deleting') return false

    const stage = findWriter(volume, replica.node)?.stage
    return stage === undefined || stage === 'Replaced' || stage === 'CutOff'
  }

  if (!volume.status.replicas.some(isIdleClient)) return volume

  const replicas = volume.status.replicas.map((replica) =>
    isIdleClient(replica) ? { ...replica, phase: 'Deleting' as const } : replica,
  )

  return withStatus(volume, { replicas })
}
