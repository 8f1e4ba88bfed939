/**
 * Decides when a VM on an unreachable node can fail over without confirmation: the node lacks
 * quorum on every volume that the VM writes to, and its agent self-fences such guests.
 */
import type { VirtualMachine } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { type AssignmentRecord, assignmentRecordId } from '../../common/assignment.ts'
import { isOnline } from '../../common/lookup.ts'
import { whyMembershipFrozen } from '../../storage/replica/membership.ts'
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
 * Why the unreachable node may keep running the VM; undefined if loss of quorum rules that out now.
 */
export function whyNoQuorumFailover(state: StateView, vm: VirtualMachine): string | undefined {
  const { node } = vm.status
  if (!hasSelfFencing(state, vm)) return `${node} does not support self-fencing`

  const writableVolumes = vm.spec.disks.filter(({ readOnly }) => !readOnly).map(volumeOf)
  if (writableVolumes.length === 0) return 'it writes to no volume that is protected by quorum'

  const unprotected = writableVolumes.find((name) => {
    const volume = state.volumes.get(name)
    return !volume || !areWritesReplicated(state, volume, node)
  })

  return unprotected && describeUnprotected(state, unprotected, node)
}

/**
 * A starting VM can wait for another node to release it, such as the target of a failed migration.
 * If that node is unreachable and has lost quorum, this returns the VM as if it were still there,
 * because the wait ends under the same conditions as a failover.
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

/** The offline node that has yet to release a starting VM, if there is one. */
export function offlineHolderOf(
  state: StateView,
  { meta, status }: VirtualMachine,
): string | undefined {
  const assignmentOn = (node: string): AssignmentRecord | undefined =>
    state.table('hostItem').get(assignmentRecordId(node, { kind: 'machine', name: meta.name }))

  const node = status.phase === 'Starting' ? assignmentOn(status.node)?.heldBy : undefined
  const assignment = node === undefined || isOnline(state, node) ? undefined : assignmentOn(node)
  return assignment?.isLeaving && !assignment.isOutvoted ? node : undefined
}

/** The survivors can have quorum, and still be unable to prove that they have every write. */
function describeUnprotected(state: StateView, name: string, node: string): string {
  const volume = state.volumes.get(name)
  const hasQuorum = volume?.status.replicas.some(
    (replica) =>
      replica.node !== node && isOnline(state, replica.node) && replica.replication?.quorum,
  )

  const obstacle = volume && hasQuorum && whyMembershipFrozen(state, volume)

  return obstacle
    ? `volume ${name} has no replica that is known to be current: ${obstacle.problem} (${obstacle.remedy})`
    : `volume ${name} is not known to have quorum on other nodes`
}
