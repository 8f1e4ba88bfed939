/** Tells nodes and users what the safety rule has changed in a volume's record. */

import { isRetired, type Replica, type Volume } from '@keelson/shared/model'
import { type Draft, heldSource, writesAloneByDesign } from '../../../state/index.ts'
import { isUnprovenSource } from './client-sources.ts'
import { mayResetReplica } from './current-replicas.ts'
import { findReplica } from './status.ts'

/** Compares the volume with its stored record. Call it before the volume is stored. */
export function announceSafetyChanges(draft: Draft, volume: Volume): void {
  const stored = draft.state.volumes.get(volume.meta.name)
  if (!stored) return

  const hasLeft = (replica: Replica): boolean => replica.phase === 'Deleting'
  const subject = `volume/${volume.meta.name}`

  for (const replica of volume.status.replicas) {
    const { node } = replica
    const before = findReplica(stored, node)
    if (!before) continue

    const wasRetired = isRetired(stored, before)
    const isChanged =
      before.epoch !== replica.epoch ||
      hasLeft(before) !== hasLeft(replica) ||
      wasRetired !== isRetired(volume, replica) ||
      mayResetReplica(stored, before) !== mayResetReplica(volume, replica) ||
      volume.status.replicas.some(
        (peer) => isUnprovenSource(stored, node, peer) !== isUnprovenSource(volume, node, peer),
      )
    if (isChanged) draft.touchNode(node)

    // The end of an undone move has an event of its own.
    const isUndone = heldSource(stored)?.node === node && !volume.status.move
    if (wasRetired && !hasLeft(replica) && !isUndone) {
      const message = `the replica on ${node} stays, because no other is known to have every write`
      draft.event('Warning', 'ReplicaKept', subject, message)
    }

    // Peers remember which writes a retired replica has missed, until it is released.
    if (wasRetired && !isRetired(volume, replica)) {
      for (const peer of volume.status.replicas) draft.touchNode(peer.node)
    }
  }

  announceSoleCopies(draft, stored, volume)
}

function announceSoleCopies(draft: Draft, stored: Volume, volume: Volume): void {
  // A volume that is not meant to have two disks gets a grant at every attach.
  if (writesAloneByDesign(draft.state, volume)) return

  const subject = `volume/${volume.meta.name}`
  const nodesAlone = ({ status }: Volume): readonly string[] =>
    status.soleCopies?.flatMap(({ node, stage }) => (stage === 'Alone' ? node : [])) ?? []

  const [before, after] = [nodesAlone(stored), nodesAlone(volume)]
  for (const node of after.filter((one) => !before.includes(one))) {
    const message = `${node} writes alone until another replica is in sync`
    draft.event('Warning', 'SoleCopyGranted', subject, message)
  }

  const isOver = stored.status.soleCopies && !volume.status.soleCopies
  if (isOver && volume.meta.deletionRequestedAt === undefined) {
    draft.event('Normal', 'SoleCopyEnded', subject, 'every write is replicated')
  }
}
