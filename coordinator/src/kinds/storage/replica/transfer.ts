/**
 * Plans and tracks the copies that agents make without DRBD during a move: snapshots and
 * unreplicated volumes.
 */
import {
  contentUidOf,
  type DesiredTransfer,
  isExpendable,
  isLocalOnlyAddress,
  isMovingOffline,
  type ObservedReplica,
  type ReplicaMove,
  type Snapshot,
  TRANSFER_TIMEOUT_MS,
  type TransferPeer,
  type Volume,
  wasProvisioned,
} from '@keelson/shared/model'
import {
  createSelection,
  type Draft,
  isReplicated,
  poolId,
  type StateView,
} from '../../../state/index.ts'
import { findNode, isOnline } from '../../common/lookup.ts'
import { refuseVolume } from '../../common/refuse.ts'
import type { PoolLocation } from './allocation.ts'
import { limitedTransfer } from './copy-limit.ts'
import { copyOn, isLastCopy, offlineMs, snapshotsOn } from './snapshot-copies.ts'
import { withStatus } from './status.ts'

/** Why a node cannot take part in a transfer; undefined if it can. */
export function transferProblem(state: StateView, node: string): string | undefined {
  if (!isOnline(state, node)) return `node ${node} is offline`
  if (state.nodes.get(node)?.status.transferAddress !== undefined) return undefined
  return `node ${node} has no address for transfers`
}

/** Why a node cannot receive these snapshots; undefined if it can. */
export function targetProblem(
  state: StateView,
  snapshots: readonly Snapshot[],
  node: string,
): string | undefined {
  // A node holds only one copy of a snapshot, so a failed, unfinished or deleting copy is in the
  // way.
  const blocked = snapshots.find(
    (snapshot) =>
      snapshot.status.replicas.some((copy) => copy.node === node) &&
      copyOn(snapshot, node)?.phase !== 'Ready',
  )
  if (blocked) return `${node} still has an unusable copy of snapshot "${blocked.meta.name}"`
  return transferProblem(state, node)
}

/**
 * The snapshots to transfer off a node: all that can be read there. With `isMinimal`, only the
 * indispensable ones, which are the last copies of unscheduled snapshots. Raises
 * FAILED_PRECONDITION if one of those cannot be read.
 */
export function snapshotsToTransfer(
  state: StateView,
  volume: Volume,
  node: string,
  isMinimal = false,
): readonly Snapshot[] {
  return snapshotsOn(state, volume, node).filter((snapshot) => {
    const { name } = snapshot.meta
    const { message, phase } = copyOn(snapshot, node)!
    const problem = phase === 'Ready' ? transferProblem(state, node) : message || `it is ${phase}`
    const isIndispensable = !isExpendable(snapshot) && isLastCopy(state, volume, snapshot, node)
    if (problem !== undefined && isIndispensable) {
      refuseVolume(
        volume,
        `has the last copy of snapshot "${name}" on ${node}, which cannot be transferred: ${problem}`,
        `fix that, or give up the snapshot: keelson snapshot delete ${name}`,
      )
    }

    return problem === undefined && (isIndispensable || !isMinimal)
  })
}

/**
 * Why the target of a transfer cannot connect to its source; undefined if it can. If both have
 * loopback addresses, the two agents may be running on the same computer.
 */
export function whyUnreachable(
  state: StateView,
  source: string,
  target: string,
): string | undefined {
  const addressOf = (node: string) => findNode(state, node).status.transferAddress ?? ''
  const isCutOff = isLocalOnlyAddress(addressOf(source)) && !isLocalOnlyAddress(addressOf(target))
  return isCutOff ? `${target} cannot reach ${source} at ${addressOf(source)}` : undefined
}

/**
 * Adds a transfer to the move: the order for the agents to copy data without DRBD. It covers the
 * `wanted` snapshots that the target lacks and, in an offline move, the volume itself. Returns the
 * move unchanged if there is nothing to copy.
 */
export function withTransfer(
  state: StateView,
  volume: Volume,
  move: ReplicaMove,
  wanted: readonly Snapshot[],
  target: PoolLocation,
  source = move.fromNode,
): ReplicaMove {
  const snapshots = wanted.filter((snapshot) => !copyOn(snapshot, target.node))
  if (snapshots.length === 0 && !move.offline) return move

  const peer = (node: string): TransferPeer => {
    const { meta, status } = findNode(state, node)
    return { node, uid: meta.uid, address: status.transferAddress ?? '' }
  }

  const transfer: DesiredTransfer = {
    id: move.operation,
    source: peer(source),
    target: peer(target.node),
    snapshotUids: snapshots.map(({ meta }) => meta.uid),
    snapshotSizesBytes: snapshots.map(({ status }) => status.sizeBytes),
    replicated: isReplicated(volume),
    ...(move.offline && { volumeUid: contentUidOf(volume) }),
  }

  const problem = whyUnreachable(state, source, target.node)
  if (problem !== undefined) {
    refuseVolume(
      volume,
      `cannot be copied: ${problem}`,
      `fix: start the agent on ${source} with --replication-address`,
    )
  }

  return { ...move, transfer, transferPool: target.pool }
}

const transferring = createSelection(({ status }: Volume) => status.move?.transfer !== undefined)

/** All transfers that are copying or verifying. */
export function runningTransfers(state: StateView): readonly DesiredTransfer[] {
  return transferring(state.volumes).map((volume) => limitedTransfer(state, volume))
}

/** The transfers that a node sends or receives. */
export function transfersOn(state: StateView, node: string): readonly DesiredTransfer[] {
  return runningTransfers(state).filter(
    ({ source, target }) => source.node === node || target.node === node,
  )
}

/**
 * Preprocesses a replica report from the target of an offline move. Returns the volume with the
 * copy's progress, and the report adjusted so that a partial copy never looks usable: the size is 0
 * until the agent has verified the transfer, and the phase is never Ready. Reports from other nodes
 * pass through unchanged.
 */
export function withTransferReport(
  volume: Volume,
  node: string,
  item: ObservedReplica,
): readonly [Volume, ObservedReplica] {
  const { move } = volume.status
  if (!isMovingOffline(volume) || move?.toNode !== node) return [volume, item]

  const { copiedBytes = move.copiedBytes, receivedTransfer } = item
  const adjusted: ObservedReplica = {
    ...item,
    phase: item.phase === 'Failed' ? 'Failed' : 'Pending',
    sizeBytes: receivedTransfer === move.operation ? item.sizeBytes : 0,
  }
  if (copiedBytes === undefined || copiedBytes === move.copiedBytes) return [volume, adjusted]
  return [withStatus(volume, { move: { ...move, copiedBytes } }), adjusted]
}

/** One snapshot or volume of a transfer, as its target last reported it. */
interface TransferItem {
  readonly subject: string
  readonly sizeBytes: number
  readonly copiedBytes: number
  readonly isVerified: boolean
  readonly hasFailed: boolean
  readonly message: string
}

/**
 * The progress of each item that the volume's move copies without DRBD: the snapshots and, in an
 * offline move, the volume itself.
 */
function itemsOf(state: StateView, { meta, spec, status }: Volume): readonly TransferItem[] {
  const { copiedBytes = 0, offline, transfer } = status.move ?? {}
  if (!transfer) return []

  // One item per snapshot, with the progress of its copy on the target node.
  const isOnTarget = ({ node }: PoolLocation) => node === transfer.target.node
  const items = transfer.snapshotUids.map((uid, index): TransferItem => {
    const snapshot = state.snapshots.get(state.nodeIndex.snapshotByUid(uid) ?? '')
    const copy = snapshot?.status.replicas.find(isOnTarget)

    // A full pool can evict the source's copy while the snapshot lives on elsewhere.
    const hasSource =
      copy?.phase === 'Ready' || (snapshot && copyOn(snapshot, transfer.source.node))

    const isLost = !hasSource || snapshot?.status.phase === 'Deleting'
    return {
      subject: `snapshot ${snapshot?.meta.name ?? uid}`,
      sizeBytes: transfer.snapshotSizesBytes[index]!,
      copiedBytes: copy?.copiedBytes ?? 0,
      isVerified: copy?.phase === 'Ready',
      hasFailed: isLost || copy?.phase === 'Failed',
      message: isLost ? `it was deleted on ${transfer.source.node}` : (copy?.message ?? ''),
    }
  })

  const replica = status.replicas.find(isOnTarget)
  if (offline && replica) {
    items.push({
      subject: `volume ${meta.name}`,
      sizeBytes: spec.sizeBytes,
      copiedBytes,
      // The target stays Pending until the switchover, and gets a size only once it is verified.
      isVerified: replica.phase === 'Pending' && wasProvisioned(replica),
      hasFailed: replica.phase === 'Failed',
      message: replica.message,
    })
  }

  return items
}

/** Whether the target has verified every item, and both nodes are online for the switchover. */
export function isTransferred(state: StateView, volume: Volume): boolean {
  const { transfer } = volume.status.move ?? {}
  if (!transfer) return true
  if (!isOnline(state, transfer.source.node) || !isOnline(state, transfer.target.node)) return false
  return itemsOf(state, volume).every(({ isVerified }) => isVerified)
}

/** Why the volume's transfer cannot finish; undefined while it can. */
export function transferFailure(draft: Draft, volume: Volume): string | undefined {
  const { transfer, transferPool = '' } = volume.status.move ?? {}
  if (!transfer) return undefined

  const { source, target } = transfer
  const offlinePeer = [source, target].find(
    ({ node }) => offlineMs(draft, node) >= TRANSFER_TIMEOUT_MS,
  )
  if (offlinePeer) {
    return `node ${offlinePeer.node} is offline; move the volume again when it is back`
  }

  const pool = poolId(target.node, transferPool)

  // A target pool that no longer exists is treated as Deleting.
  const { phase = 'Deleting' } = draft.state.pools.get(pool)?.status ?? {}
  if (phase === 'Deleting' || phase === 'Failed') return `pool ${pool} is ${phase}`

  const failed = itemsOf(draft.state, volume).find(({ hasFailed }) => hasFailed)
  return failed && `cannot transfer ${failed.subject} to ${target.node}: ${failed.message}`
}

/** The progress of the volume's transfer; undefined if nothing is left to transfer. */
export function transferProgress(
  state: StateView,
  volume: Volume,
): { readonly percent: number; readonly message: string } | undefined {
  const items = itemsOf(state, volume)
  const current = items.find(({ isVerified }) => !isVerified)
  if (!current) return undefined

  const totalBytes = (subset: readonly TransferItem[]) =>
    subset.reduce((sum, item) => sum + item.sizeBytes, 0)

  const done = items.filter(({ isVerified }) => isVerified)
  const percent = Math.floor((100 * (totalBytes(done) + current.copiedBytes)) / totalBytes(items))

  const target = volume.status.move?.transfer?.target.node
  const step = `transferring ${current.subject} to ${target} (${done.length + 1} of ${items.length})`
  return {
    // An item is still unverified, even if all bytes have been copied.
    percent: Math.min(99, percent),
    message: current.message === '' ? step : `${step}: ${current.message}`,
  }
}
