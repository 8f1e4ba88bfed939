/**
 * Detects VMs that cannot write because their node, although online, has lost DRBD quorum, and
 * decides whether they can restart on a node that has it. No timer is needed for safety here: the
 * new node waits until the old one reports that it has removed the guest.
 */

import type { Replica, VirtualMachine, Volume } from '@keelson/shared/model'
import { findConflict } from '../../../operations/index.ts'
import { sharesVolume } from '../../../placement/index.ts'
import { hasLocalAccess, type StateView, wantedCopies } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { isQuorate } from '../../storage/replica/connections.ts'
import { inSyncWith, replicasWithAllWrites } from '../../storage/replica/current-replicas.ts'
import { whyNoneCurrent } from '../../storage/replica/proof.ts'
import { findSoleCopy } from '../../storage/replica/sole-copies.ts'
import { whyNotWritable } from '../../storage/replica/write-waits.ts'
import { remedyForNoData } from '../../storage/volume/attach-checks.ts'
import { LIBVIRT } from './libvirt.ts'
import { runsOnAssignedNode } from './phase.ts'

/** The reason in the Ready condition of a VM whose node has lost quorum. */
export const NO_QUORUM = 'NoQuorum'

/** The volumes of a running or starting VM for which its online node reports no quorum. */
export function volumesWithoutQuorum(state: StateView, vm: VirtualMachine): readonly Volume[] {
  const { node } = vm.status
  if (!runsOnAssignedNode(vm) || !isOnline(state, node)) return []

  return volumesOf(state, vm).filter((volume) =>
    volume.status.replicas.some((replica) => replica.node === node && lacksQuorum(volume, replica)),
  )
}

/** Whether the VM's stored Ready condition says that it has no quorum. */
export function showsNoQuorum({ status }: VirtualMachine): boolean {
  return status.conditions.some(({ reason, type }) => type === 'Ready' && reason === NO_QUORUM)
}

/** Whether the VM has lost quorum on an online node, and a restart elsewhere would help. */
export function canRestartOnQuorateNode(state: StateView, vm: VirtualMachine): boolean {
  return volumesWithoutQuorum(state, vm).length > 0 && !whyWaitsForQuorum(state, vm)
}

/** Why a VM without quorum has to stay on its node; undefined if its volumes let it leave. */
export function whyWaitsForQuorum(state: StateView, vm: VirtualMachine): string | undefined {
  if (vm.status.engine?.name !== LIBVIRT) return 'only libvirt VMs are restarted'

  // A restart elsewhere detaches the volumes from this node, which would cut off the other VMs too.
  if (sharesVolume(state, vm.meta.name)) return 'it shares a volume with other VMs'

  for (const volume of volumesWithoutQuorum(state, vm)) {
    const { meta, status } = volume

    // The guest continues here once quorum returns, or its node is granted the sole copy.
    if (!hasBetterReplica(state, volume, vm.status.node)) {
      const obstacle = whyNotWritable(state, volume) ?? whyNoneCurrent(state, volume)
      if (obstacle) return `${obstacle.problem}; ${obstacle.remedy}`

      const [remedy = `reconnect ${vm.status.node} to its peers`] = remedyForNoData(state, volume)
      return `no other replica is known to have every write; ${remedy}`
    }

    if (status.migration || findConflict(state, `volume/${meta.name}`, 'detach')) {
      return `an operation is using volume ${meta.name}`
    }
  }

  // The VM takes all its disks along, also those that still have quorum here.
  const { node } = vm.status
  const tied = volumesOf(state, vm).find(
    (volume) =>
      hasLocalAccess(state, volume) &&
      replicasWithAllWrites(state, volume).every((replica) => replica.node === node),
  )

  return (
    tied &&
    `no other node is known to have every write to volume ${tied.meta.name}; reconnect ${node} to its peers`
  )
}

/**
 * Whether another node could write sooner. Between two current replicas without quorum, a VM would
 * move back and forth, and each move would restart the wait for a grant.
 */
function hasBetterReplica(state: StateView, volume: Volume, node: string): boolean {
  const current = replicasWithAllWrites(state, volume)
  const isOwnCurrent = current.some((replica) => replica.node === node)

  // During a migration, a replica lacks quorum without the primaries' disks, which a restart ends.
  const wouldHaveQuorum = (other: Replica): boolean =>
    isQuorate(state, other) || inSyncWith(state, volume, other).length >= wantedCopies(volume)

  return current.some((other) => other.node !== node && (!isOwnCurrent || wouldHaveQuorum(other)))
}

/** The nodes on which the VM could not write either. */
export function nodesWithoutQuorum(state: StateView, vm: VirtualMachine): readonly string[] {
  return volumesOf(state, vm).flatMap((volume) => {
    // A current replica that lacks quorum is granted the sole copy once it is the writer.
    const current = replicasWithAllWrites(state, volume).filter(
      ({ node }) => node !== vm.status.node,
    )

    return volume.status.replicas
      .filter((replica) => lacksQuorum(volume, replica) && !current.includes(replica))
      .map(({ node }) => node)
  })
}

function volumesOf(state: StateView, { status }: VirtualMachine): readonly Volume[] {
  return status.disks.flatMap(({ volume }) => state.volumes.get(volume) ?? [])
}

/**
 * Whether the replica's node cannot write to the volume because it has no DRBD quorum. Also true if
 * the node reaches no up-to-date data, which blocks writes even with quorum turned off.
 */
function lacksQuorum(volume: Volume, { node, phase, replication, role }: Replica): boolean {
  const { status } = volume
  if (!replication) return false

  // A primary that counted toward quorum and has been replaced is left without peers. Its last
  // report is never updated, so the quorum flag below cannot be trusted for it.
  const isReplacedVoter = phase === 'Deleting' && role !== 'Diskless'
  if (isReplacedVoter && replication.role === 'Primary') return true

  const isGranted = findSoleCopy(volume, node)?.stage === 'Alone'
  if (replication.quorum === false && !isGranted) return true
  if (replication.suspended.includes('no-data')) return true

  // DRBD reports "no-data" only on a primary. An attached node that is still secondary just fails
  // to be promoted, so detect that case from the disk states.
  const isAttached = status.attachments?.some((attachment) => attachment.node === node) ?? false
  const reachesData = [replication, ...replication.peers].some(({ disk }) => disk === 'UpToDate')
  return status.initialized === true && isAttached && !reachesData
}
