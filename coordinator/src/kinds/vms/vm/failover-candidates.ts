/** Selects the VMs that have to restart on another node. */

import type { Node, VirtualMachine } from '@keelson/shared/model'
import { createSelection, type StateView } from '../../../state/index.ts'
import type { AssignmentRecord } from '../../common/assignment.ts'
import { currentOffConfirmation } from '../../common/lookup.ts'
import { failedPools } from '../../storage/replica/failed-pools.ts'
import { showsAttachRefusal } from './attach-refusal.ts'
import { vmsWithFailedDisks } from './failed-disks.ts'
import { canRestartOnQuorateNode, showsNoQuorum } from './lost-quorum.ts'
import { isHaltedOrDeleted, whyTiedToNode } from './pending-stop.ts'
import { asOnHolderWithoutQuorum, whyNoQuorumFailover } from './quorum-failover.ts'
import { nodesForStrandedVm } from './stranded.ts'

/**
 * The VMs to restart on another node, highest priority first. Either their node is confirmed to be
 * powered off, or they have no node, because it was removed while no other node had capacity.
 */
export function vmsNeedingFailover(state: StateView): readonly string[] {
  // `vmsOn` also lists the VMs for which the node is only the migration target or failover node.
  const vmsOnPoweredOffNodes = confirmedOffNodes(state.nodes).flatMap(({ meta: { name: node } }) =>
    [...state.nodeIndex.vmsOn(node)]
      .map((name) => state.virtualMachines.get(name)!)
      .filter(({ status }) => status.node === node),
  )

  return candidatesByPriority([...unplacedVms(state.virtualMachines), ...vmsOnPoweredOffNodes])
}

/**
 * The VMs that fail over if their node stays without quorum or usable data, highest priority first.
 *
 * The list ends with VMs that stay on their node, but cannot start while another node may still run
 * them. That node is offline and has lost quorum, so it can be fenced as in a failover.
 */
export function vmsWithoutQuorum(state: StateView): readonly string[] {
  const { virtualMachines } = state
  const isBlockedByNodeWithoutQuorum = (vm: VirtualMachine): boolean =>
    asOnHolderWithoutQuorum(state, vm) !== undefined

  const awaitingRelease = heldVms(state).filter(isBlockedByNodeWithoutQuorum)

  const candidates = candidatesByPriority([
    // The node is offline, and its loss of quorum makes a failover safe.
    ...vmsOnOfflineNodes(virtualMachines).filter(
      (vm) => mayFailOver(vm) && !whyNoQuorumFailover(state, vm),
    ),
    // The node is online but has lost quorum, which another node has.
    ...vmsShowingNoQuorum(virtualMachines).filter((vm) => canRestartOnQuorateNode(state, vm)),
    // Only other nodes have usable replicas.
    ...[...vmsThatMayNotStart(state), ...vmsWithFailedDisks(state)].filter(
      (vm) => nodesForStrandedVm(state, vm).length > 0,
    ),
  ])

  return [...candidates, ...awaitingRelease.map(({ meta }) => meta.name)]
}

// A cold start has thousands of Starting VMs, so each pass looks only at those with an obstacle.

/** The VMs that another node may still have, by name. */
function heldVms(state: StateView): readonly VirtualMachine[] {
  const names = heldAssignments(state.table('hostItem')).map(({ name }) => name)
  return [...new Set(names)].sort().flatMap((name) => state.virtualMachines.get(name) ?? [])
}

/** The Starting VMs that were refused a volume, or whose node has a failed pool. */
function vmsThatMayNotStart(state: StateView): readonly VirtualMachine[] {
  const besideFailedPools = failedPools(state.pools)
    .flatMap(({ spec }) => [...state.nodeIndex.vmsOn(spec.node)])
    .map((name) => state.virtualMachines.get(name)!)

  return [...refusedVms(state.virtualMachines), ...besideFailedPools].filter(
    ({ status }) => status.phase === 'Starting',
  )
}

const heldAssignments = createSelection(
  ({ heldBy, kind }: AssignmentRecord) => kind === 'machine' && heldBy !== undefined,
)

const refusedVms = createSelection(showsAttachRefusal)
const vmsShowingNoQuorum = createSelection(showsNoQuorum)
const confirmedOffNodes = createSelection(
  (node: Node) => currentOffConfirmation(node) !== undefined,
)

const unplacedVms = createSelection(({ status }: VirtualMachine) => status.node === '')
const vmsOnOfflineNodes = createSelection(
  ({ status }: VirtualMachine) => status.phase === 'Unknown',
)

/** Whether an engine has the VM, the VM should run, and its spec lets it leave its node. */
export function mayFailOver(vm: VirtualMachine): boolean {
  return vm.status.engine !== undefined && !isHaltedOrDeleted(vm) && !whyTiedToNode(vm)
}

function candidatesByPriority(vms: readonly VirtualMachine[]): string[] {
  return [...new Set(vms)]
    .filter(mayFailOver)
    .sort((a, b) => b.spec.priority - a.spec.priority || (a.meta.name < b.meta.name ? -1 : 1))
    .map(({ meta }) => meta.name)
}
