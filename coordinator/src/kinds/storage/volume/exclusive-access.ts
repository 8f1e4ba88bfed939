/**
 * Ensures that a volume is attached elsewhere only after every possible writer has detached or is
 * fenced.
 */
import type { Replica, Volume } from '@keelson/shared/model'
import { membershipOf, type StateView } from '../../../state/index.ts'
import type { CommandOf } from '../../common/command.ts'
import { isOnline } from '../../common/lookup.ts'
import { refuseVolumeInUse } from '../../common/refuse.ts'
import { isOutvoted } from '../replica/possible-writers.ts'
import { applySafetyRule, findWriter } from '../replica/safety-rule.ts'
import { connectedPeerOf, isConfirmedOff, isUsedOn } from '../replica/unreachable-node.ts'
import { wouldHoldDeletion } from '../replica/unrecorded-writers.ts'
import { findReplica } from '../replica/volume-record.ts'

/**
 * Raises FAILED_PRECONDITION if another node uses or might use the volume. Returns the offline
 * writers that may have unreplicated writes, but are confirmed off or overridden with `force`.
 */
export function requireUnused(
  state: StateView,
  volume: Volume,
  { force, node }: Pick<CommandOf<'AttachVolume'>, 'force' | 'node'>,
): readonly string[] {
  const { attachments = [], discardingNode: splitBrainVictim } = volume.status
  const attachedNodes = attachments.map((attachment) => attachment.node)
  const writers = new Set([...attachedNodes, ...nodesUsingReplicas(state, volume)])
  writers.delete(node)

  const fencedWriters: string[] = []
  for (const writer of writers) {
    if (state.nodes.get(writer)?.status.phase === 'Online') {
      refuseUsed(state, volume, writer, attachedNodes.includes(writer))
    }

    // An offline writer needs no fencing if its changes are already being discarded.
    if (writer === splitBrainVictim) continue

    // Nor does it if it has lost quorum and a peer has all of its writes. A forced attach may use a
    // replica that lacks those writes, so it lists the writer regardless.
    if (!force && areWritesReplicated(state, volume, writer)) continue

    if (!force && !isConfirmedOff(state, volume, writer)) {
      refuseUnreachableWriter(state, volume, writer, 'was last used')
    }

    fencedWriters.push(writer)
  }

  return fencedWriters
}

/** The nodes that use their replica of the volume, or may still use it. */
function nodesUsingReplicas(state: StateView, volume: Volume): readonly string[] {
  // A replica that was removed while its node was offline can still show the role Primary from its
  // last report. Ignore that, unless the node is still listed as a writer.
  const isRetired = (replica: Replica): boolean =>
    replica.phase === 'Deleting' &&
    !isOnline(state, replica.node) &&
    !findWriter(volume, replica.node)

  return volume.status.replicas
    .filter((replica) => isUsedOn(volume, replica.node) && !isRetired(replica))
    .map((replica) => replica.node)
}

/** Raises FAILED_PRECONDITION because the node `writer` is attached, or is still detaching. */
function refuseUsed(state: StateView, volume: Volume, writer: string, isAttached: boolean): never {
  if (isAttached) {
    refuseVolumeInUse(
      volume,
      `is attached on ${writer}`,
      `keelson volume detach ${volume.meta.name} --node ${writer}`,
    )
  }

  // Only the deletion demotes a removed replica, so waiting for the detach would not help.
  const replica = findReplica(volume, writer)
  if (replica?.phase === 'Deleting' && wouldHoldDeletion(state, volume, writer)) {
    refuseVolumeInUse(
      volume,
      `may still be primary on ${writer}, where deletions are held since the restore`,
      `if its data there is not needed: keelson cluster deletions confirm volume/${volume.meta.name} --node ${writer}`,
    )
  }

  const detail = replica?.message
  return refuseVolumeInUse(
    volume,
    `is still primary on ${writer}, being detached${detail ? `: ${detail}` : ''}`,
  )
}

/**
 * Whether an unreachable node has certainly stopped writing: it is confirmed to be powered off, or
 * its peers hold quorum without it.
 */
export function isWriterFencedOrOutvoted(state: StateView, volume: Volume, node: string): boolean {
  return isConfirmedOff(state, volume, node) || areWritesReplicated(state, volume, node)
}

/**
 * Whether an unreachable node can be replaced without fencing. Its peers must hold quorum without
 * it, so that it cannot write, and one of them must have all of its acknowledged writes.
 */
export function areWritesReplicated(state: StateView, original: Volume, node: string): boolean {
  const volume = applySafetyRule(state, original)

  // A VM can be assigned to a node before its volumes are attached there. Such a node is not listed
  // as a writer, so check a stand-in entry with the present set of voters.
  const memberships = [membershipOf(state, volume)]
  const writer = findWriter(volume, node) ?? { node, stage: 'Released', memberships }
  return isOutvoted(state, volume, writer)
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
