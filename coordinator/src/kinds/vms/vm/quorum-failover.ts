/**
 * Decides when a VM on an unreachable node can fail over without confirmation: the node lacks
 * quorum on every volume that the VM writes to, and its agent self-fences such guests.
 */
import type { VirtualMachine, Volume } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { type AssignmentRecord, assignmentRecordId } from '../../common/assignment.ts'
import { isOnline } from '../../common/lookup.ts'
import { replicasWithAllWrites } from '../../storage/replica/current-replicas.ts'
import { whyNoneCurrent } from '../../storage/replica/proof.ts'
import { isNodeLost } from '../../storage/replica/unreachable-node.ts'
import { findWriter } from '../../storage/replica/writers.ts'
import { areWritesReplicated } from '../../storage/volume/exclusive-access.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { LIBVIRT } from './libvirt.ts'

/** By engine, the capability of agents that kill its guests on loss of quorum. */
const SELF_FENCING_CAPABILITIES: ReadonlyMap<string | undefined, string> = new Map([
  [LIBVIRT, 'machine-watchdog'],
  ['KubeVirt', 'kubevirt-watchdog'],
])

/** Whether the VM's agent stops it when its volumes lose quorum. */
export function hasSelfFencing(state: StateView, { status }: VirtualMachine): boolean {
  const capabilities = state.nodes.get(status.node)?.status.capabilities ?? []
  const capability = SELF_FENCING_CAPABILITIES.get(status.engine?.name)
  return capability !== undefined && capabilities.includes(capability)
}

/**
 * Why the VM cannot fail over automatically from its unreachable node; undefined if that is safe.
 * It is safe if the node kills guests that lose quorum, and if for every writable volume the node
 * can no longer write and a surviving replica has all its writes.
 */
export function whyNoQuorumFailover(state: StateView, vm: VirtualMachine): string | undefined {
  const { node } = vm.status
  if (!hasSelfFencing(state, vm)) return `${node} does not support self-fencing`

  const writableVolumes = vm.spec.disks.filter(({ readOnly }) => !readOnly).map(volumeOf)
  if (writableVolumes.length === 0) return 'it writes to no volume that is protected by quorum'

  const unprotected = writableVolumes.find((name) => {
    const volume = state.volumes.get(name)
    return !volume || !(areWritesReplicated(state, volume, node) || cannotStart(state, vm, volume))
  })

  return unprotected && describeUnprotected(state, unprotected, node)
}

/** A guest that waits for its disk's attach or promotion cannot run, as long as none is ordered. */
function cannotStart(state: StateView, { status }: VirtualMachine, volume: Volume): boolean {
  const { engine, node } = status
  return (
    engine?.phase === 'Starting' &&
    engine.node === node &&
    (findWriter(volume, node)?.stage ?? 'Waiting') === 'Waiting' &&
    isNodeLost(state, volume, node) &&
    replicasWithAllWrites(state, volume).length > 0
  )
}

/**
 * Checks whether a starting VM is waiting for a "holder" that can be fenced. A holder is another
 * node that may still run the VM, such as the target of a failed migration. It can be fenced if it
 * is offline and has lost quorum.
 *
 * If so, returns a copy of the VM with the holder as its node, for use with the failover functions.
 */
export function asOnHolderWithoutQuorum(
  state: StateView,
  vm: VirtualMachine,
): VirtualMachine | undefined {
  const node = offlineHolderOf(state, vm)
  if (node === undefined) return undefined

  const vmOnHolder = { ...vm, status: { ...vm.status, node } }
  return whyNoQuorumFailover(state, vmOnHolder) ? undefined : vmOnHolder
}

/**
 * The offline node that blocks the start of a VM because it may still run the guest, if there is
 * one. That node was told to remove the VM (`isLeaving`), has not confirmed it, and is not yet
 * fenced by loss of quorum (`isOutvoted`).
 */
export function offlineHolderOf(
  state: StateView,
  { meta, status }: VirtualMachine,
): string | undefined {
  const assignmentOn = (node: string): AssignmentRecord | undefined =>
    state.table('hostItem').get(assignmentRecordId(node, { kind: 'machine', name: meta.name }))

  if (status.phase !== 'Starting') return undefined

  const holder = assignmentOn(status.node)?.heldBy
  if (holder === undefined || isOnline(state, holder)) return undefined

  const assignment = assignmentOn(holder)
  return assignment?.isLeaving && !assignment.isOutvoted ? holder : undefined
}

/**
 * Explains why the volume `name` prevents a failover from the unreachable `node`. Either the
 * surviving replicas cannot prove that they have every write, or the node may still be writing.
 */
function describeUnprotected(state: StateView, name: string, node: string): string {
  const volume = state.volumes.get(name)
  const obstacle = volume && whyNoneCurrent(state, volume)
  return obstacle
    ? `volume ${name} has no replica that is known to be current: ${obstacle.problem} (${obstacle.remedy})`
    : `${node} is not known to have lost quorum on volume ${name}`
}
