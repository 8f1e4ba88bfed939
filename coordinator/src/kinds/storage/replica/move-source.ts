/** Checks that a replica can be the source of a move. */

import { KeelsonError } from '@keelson/shared/errors'
import type { Replica, Volume } from '@keelson/shared/model'
import { dataReplicas, isLimitedToTwoNodes, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { refuseVolume, refuseVolumeInUse } from '../../common/refuse.ts'
import { vmRequiringLocalReplica } from './busy.ts'
import { isInFailedPool } from './failed-pools.ts'
import { describeReplicaPhases, isBeforeFirstSync } from './preconditions.ts'
import { type Obstacle, whyNoneCurrent } from './proof.ts'
import { requireRemovable } from './removal.ts'
import { findSoleCopy } from './sole-copies.ts'
import { isUsedOn } from './unreachable-node.ts'
import { findWriter } from './writers.ts'

/**
 * Returns the volume's replica on `fromNode`, after checking that it can be moved. Raises NOT_FOUND
 * if there is none, and FAILED_PRECONDITION if it cannot move now. `leavingVm` is migrating off
 * that node.
 */
export function findMovableReplica(
  state: StateView,
  volume: Volume,
  fromNode: string,
  leavingVm?: string,
): Replica {
  const { name } = volume.meta
  const { actualSizeBytes, replicas } = volume.status
  requireDeletionsFinished(state, volume)

  const leaving = replicas.find(({ node }) => node === fromNode)
  if (leaving?.phase === 'Deleting') {
    refuseVolume(volume, `is already removing its replica on ${fromNode}`)
  }

  if (!leaving) {
    throw new KeelsonError('NOT_FOUND', `volume "${name}" has no replica on "${fromNode}"`, {
      details: [`its replicas are on ${replicas.map(({ node }) => node).join(', ')}`],
    })
  }

  if (leaving.role === 'Diskless') {
    refuseVolume(volume, `is a diskless client on ${fromNode}: there is no replica to move`)
  }

  if (actualSizeBytes === 0) {
    refuseVolume(volume, 'is still being created; try again when it is Ready')
  }

  if (actualSizeBytes !== volume.spec.sizeBytes) {
    refuseVolume(volume, 'is growing; wait for the resize to finish')
  }

  if (isBeforeFirstSync(volume)) refuseVolume(volume, 'has not finished its initial sync')

  // The remaining checks apply only to DRBD volumes.
  if (leaving.drbdNodeId === undefined) return leaving

  requireSyncSource(state, volume, leaving)

  const vm = vmRequiringLocalReplica(state, volume, fromNode)
  if (vm !== undefined && vm !== leavingVm && !awaitsDeparture(state, volume, vm, fromNode)) {
    refuseVolume(volume, `is used by VM "${vm}" on ${fromNode}, which requires a local replica`)
  }

  return leaving
}

/**
 * Raises FAILED_PRECONDITION while a replica of the volume is being deleted. Deletions that may
 * never finish are ignored: those on an offline node, and those in a failed pool, unless that node
 * may still be writing.
 */
function requireDeletionsFinished(state: StateView, volume: Volume): void {
  const stillDeleting = volume.status.replicas.find((replica) => {
    if (replica.phase !== 'Deleting' || !isOnline(state, replica.node)) return false

    const mayBeWriting = findWriter(volume, replica.node) !== undefined
    return mayBeWriting || !isInFailedPool(state, replica)
  })
  if (stillDeleting) refuseVolume(volume, `is still being removed from ${stillDeleting.node}`)
}

/**
 * Raises FAILED_PRECONDITION unless the target of a move will have a Ready replica to sync from.
 * That can be the `leaving` replica only if the volume has no other.
 */
function requireSyncSource(state: StateView, volume: Volume, leaving: Replica): void {
  const { node } = leaving
  const others = dataReplicas(volume).filter((replica) => replica !== leaving)
  if (others.length === 0 && leaving.phase === 'Ready') return

  // DRBD 8.4 connects only two nodes, so the leaving replica is retired when the move starts. It
  // must therefore be unused, and the other replica must have all of its writes.
  if (others.length > 0 && isLimitedToTwoNodes(state, volume)) {
    if (isUsedOn(volume, node)) {
      refuseVolumeInUse(
        volume,
        `is in use on ${node}, whose DRBD version cannot connect the third node that a move needs`,
        `detach it from ${node} first, or move the replica on ${others[0]!.node}`,
      )
    }

    requireRemovable(state, volume, leaving)
  }

  if (others.some(({ phase }) => phase === 'Ready')) return

  const phases = describeReplicaPhases(others.length > 0 ? others : [leaving])
  const { problem, remedy } = whyNoSyncSource(state, volume, leaving, others)
  refuseVolume(volume, `has no other replica that is Ready: ${phases}`, problem, remedy)
}

/** Names the replica that has the writes, and how another one gets them. */
function whyNoSyncSource(
  state: StateView,
  volume: Volume,
  { node, phase }: Replica,
  others: readonly Replica[],
): Obstacle {
  const obstacle = whyNoneCurrent(state, volume)
  if (obstacle) return obstacle

  const offline = dataReplicas(volume).find((replica) => !isOnline(state, replica.node))?.node
  const { name } = volume.meta
  if (phase !== 'Ready') {
    const remedy = offline ? `bring ${offline} back` : `repair one; see keelson volume show ${name}`
    return { problem: 'a new replica would have none to sync from', remedy }
  }

  const role = findSoleCopy(volume, node) ? 'is the sole copy' : 'has the only healthy replica'
  const broken = offline ?? others.find((other) => other.phase === 'Failed')?.node
  return {
    problem: `${node} ${role}, and must stay until another replica is in sync`,
    remedy: broken
      ? `${offline ? `bring ${broken} back` : `repair the pool on ${broken}`}, or first replace its replica: keelson volume replica migrate ${name} --node ${broken}`
      : 'wait for the resync',
  }
}

/** The replica under a running VM may be copied. Its move then waits until that VM has left. */
function awaitsDeparture(state: StateView, volume: Volume, vm: string, node: string): boolean {
  const { spec, status } = state.virtualMachines.get(vm)!
  return spec.volumeLocality !== 'Required' && status.node === node && isUsedOn(volume, node)
}
