/**
 * Ensures that a volume is attached elsewhere only after every possible writer has detached or is
 * fenced.
 */

import type { Volume } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import type { CommandOf } from '../../common/command.ts'
import { isOnline } from '../../common/lookup.ts'
import { refuseVolumeInUse } from '../../common/refuse.ts'
import { replicasWithAllWrites } from '../replica/current-replicas.ts'
import { findReplica } from '../replica/status.ts'
import { connectedPeerOf, isConfirmedOff } from '../replica/unreachable-node.ts'
import { findWriter, isOutvoted, isReplaced } from '../replica/writers.ts'

/**
 * Raises FAILED_PRECONDITION if another node uses or might use the volume. An offline one must be
 * fenced or outvoted, unless `force` overrides it.
 */
export function requireUnused(
  state: StateView,
  volume: Volume,
  { force, node }: Pick<CommandOf<'AttachVolume'>, 'force' | 'node'>,
): void {
  const { attachments = [], discardingNode, writers = [] } = volume.status

  // The peers refuse a replaced writer, and the new one is not promoted before they do.
  for (const { node: writer } of writers) {
    if (writer === node || isReplaced(volume, writer)) continue

    const isAttached = attachments.some((attachment) => attachment.node === writer)
    if (isOnline(state, writer)) refuseUsed(volume, writer, isAttached)

    if (force || writer === discardingNode) continue

    if (!isWriterFencedOrOutvoted(state, volume, writer)) {
      refuseUnreachableWriter(state, volume, writer, 'was last used')
    }
  }
}

/** Raises FAILED_PRECONDITION because the node `writer` is attached, or is still detaching. */
function refuseUsed(volume: Volume, writer: string, isAttached: boolean): never {
  if (isAttached) {
    refuseVolumeInUse(
      volume,
      `is attached on ${writer}`,
      `keelson volume detach ${volume.meta.name} --node ${writer}`,
    )
  }

  const detail = findReplica(volume, writer)?.message
  return refuseVolumeInUse(
    volume,
    `is still primary on ${writer}, being detached${detail ? `: ${detail}` : ''}`,
  )
}

/**
 * Whether an unreachable node has stopped writing: it was never promoted, is confirmed to be
 * powered off, or has lost quorum.
 */
export function isWriterFencedOrOutvoted(state: StateView, volume: Volume, node: string): boolean {
  if (findWriter(volume, node)?.stage === 'Waiting' || isReplaced(volume, node)) return true
  return isConfirmedOff(state, volume, node) || isOutvoted(state, volume, node)
}

/**
 * Whether an unreachable node can be replaced without fencing: it has lost quorum, and another
 * replica has all of its acknowledged writes.
 */
export function areWritesReplicated(state: StateView, volume: Volume, node: string): boolean {
  return isOutvoted(state, volume, node) && replicasWithAllWrites(state, volume).length > 0
}

/**
 * Raises FAILED_PRECONDITION with the reason `in-use` for an unreachable node that may write.
 * `problem` is a phrase such as "was last used", which the message continues with "on NODE".
 */
export function refuseUnreachableWriter(
  state: StateView,
  volume: Volume,
  node: string,
  problem: string,
): never {
  const { offlineSince } = state.nodes.get(node)?.status ?? {}
  const since = offlineSince ? ` since ${new Date(offlineSince).toISOString()}` : ''
  const connectedPeer = connectedPeerOf(state, volume, node)
  if (connectedPeer !== undefined) {
    refuseVolumeInUse(
      volume,
      `${problem} on ${node}, whose agent is unreachable${since}; but ${connectedPeer} still sees the node`,
      `start its agent again, or switch ${node} off`,
    )
  }

  return refuseVolumeInUse(
    volume,
    `${problem} on ${node}, which is offline${since} and may still write`,
    `if ${node} is powered off: keelson node confirm-off ${node}`,
  )
}
