/**
 * Detects VMs that cannot write because their node, although online, has lost DRBD quorum, and
 * decides whether they can restart on a node that has it. No timer is needed for safety here: the
 * new node waits until the old one reports that it has removed the guest.
 */
import type { Replica, VirtualMachine, Volume } from '@keelson/shared/model'
import { findConflict } from '../../../operations/index.ts'
import { sharesVolume } from '../../../placement/index.ts'
import type { StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { hasComparedWith } from '../../storage/replica/connections.ts'
import { replicasNewerThan } from '../../storage/replica/newer-data.ts'
import { dataReplicas } from '../../storage/replica/preconditions.ts'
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

/** Whether the VM has lost or regained quorum since its conditions were derived. */
export function hasStaleQuorumCondition(state: StateView, name: string): boolean {
  const vm = state.virtualMachines.get(name)
  if (!vm) return false

  const isLost = volumesWithoutQuorum(state, vm).length > 0
  return isLost !== showsNoQuorum(vm)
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
    const { meta, spec, status } = volume

    // If no node has quorum, a restart gains nothing. The guest continues when quorum returns.
    const quorate = status.replicas.filter((replica) => hasQuorumAndData(state, replica))
    if (quorate.length === 0) {
      const checkCommand = `keelson volume attach ${meta.name} --node ${vm.status.node} --dry-run`
      return `no other node has quorum; reconnect its replicas, or see what is missing: ${checkCommand}`
    }

    // Protocol A acknowledges writes that have not reached a peer.
    if (state.classes.get(spec.storageClass)?.spec.replication?.protocol === 'A') {
      return 'asynchronous replicas may lack its last writes'
    }

    // Replicas can regain quorum among themselves although all of them have missed writes.
    if (!quorate.some((replica) => hasAllWrites(state, volume, replica))) {
      return `the replicas with quorum may lack its last writes; reconnect ${vm.status.node} to them`
    }

    if (status.migration || findConflict(state, `volume/${meta.name}`, 'detach')) {
      return `an operation is using volume ${meta.name}`
    }
  }

  return undefined
}

/** The nodes on which the VM would have no quorum either. */
export function nodesWithoutQuorum(state: StateView, vm: VirtualMachine): readonly string[] {
  return volumesOf(state, vm).flatMap((volume) =>
    volume.status.replicas
      .filter((replica) => lacksQuorum(volume, replica))
      .map(({ node }) => node),
  )
}

function volumesOf(state: StateView, { status }: VirtualMachine): readonly Volume[] {
  return status.disks.flatMap(({ volume }) => state.volumes.get(volume) ?? [])
}

/**
 * Whether the replica's node cannot write to the volume because it has no DRBD quorum. Also true if
 * the node reaches no up-to-date data, which blocks writes even with quorum turned off.
 */
function lacksQuorum({ status }: Volume, { node, phase, replication, role }: Replica): boolean {
  if (!replication) return false

  // A primary that counted toward quorum and has been replaced is left without peers. Its last
  // report is never updated, so the quorum flag below cannot be trusted for it.
  const isReplacedVoter = phase === 'Deleting' && role !== 'Diskless'
  if (isReplacedVoter && replication.role === 'Primary') return true

  if (replication.quorum === false || replication.suspended.includes('no-data')) return true

  // DRBD reports "no-data" only on a primary. An attached node that is still secondary just fails
  // to be promoted, so detect that case from the disk states.
  const isAttached = status.attachments?.some((attachment) => attachment.node === node) ?? false
  const reachesData = [replication, ...replication.peers].some(({ disk }) => disk === 'UpToDate')
  return status.initialized === true && isAttached && !reachesData
}

/**
 * Whether the replica is known to have all writes to the volume. Either no other replica can be
 * newer, or DRBD has compared it with every other data replica and found nothing newer. The second
 * test suffices if the writer is diskless, because such a node stores no writes itself.
 */
function hasAllWrites(state: StateView, volume: Volume, replica: Replica): boolean {
  return (
    replicasNewerThan(state, volume, replica).length === 0 ||
    dataReplicas(volume).every(
      ({ node }) => node === replica.node || hasComparedWith(replica, node),
    )
  )
}

/**
 * Whether the replica is online, is UpToDate and has not lost quorum. The `quorum` flag is absent
 * for a volume with quorum turned off, so only `false` counts as lost.
 */
function hasQuorumAndData(state: StateView, { node, replication }: Replica): boolean {
  return isOnline(state, node) && replication?.disk === 'UpToDate' && replication.quorum !== false
}
