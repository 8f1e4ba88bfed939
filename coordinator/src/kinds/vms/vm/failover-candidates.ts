/** Selects the VMs that have to restart on another node. */
import type { Node, VirtualMachine } from '@keelson/shared/model'
import { createSelection, type StateView } from '../../../state/index.ts'
import { currentOffConfirmation } from '../../common/lookup.ts'
import { canRestartBesideQuorum, showsNoQuorum } from './lost-quorum.ts'
import { needsPlacement } from './phase.ts'
import { asOnOutvotedHolder, whyNoQuorumFailover } from './quorum-failover.ts'
import { nodesForStrandedVm } from './stranded.ts'

/**
 * VMs to restart elsewhere, highest priority first: their node is confirmed off, or was removed
 * while no other had capacity.
 */
export function vmsNeedingFailover(state: StateView): readonly string[] {
  const onOffNodes = off(state.nodes).flatMap(({ meta: { name: node } }) =>
    [...state.nodeIndex.vmsOn(node)]
      .map((name) => state.virtualMachines.get(name)!)
      .filter(({ status }) => status.node === node),
  )

  return movable([...hostless(state.virtualMachines), ...onOffNodes])
}

/** VMs that fail over if their node stays without quorum or usable data, in the same order. */
export function vmsWithoutQuorum(state: StateView): readonly string[] {
  const { virtualMachines } = state
  const held = starting(virtualMachines).filter((vm) => asOnOutvotedHolder(state, vm))
  const moving = movable([
    ...unknown(virtualMachines).filter((vm) => mayMove(vm) && !whyNoQuorumFailover(state, vm)),
    ...frozen(virtualMachines).filter((vm) => canRestartBesideQuorum(state, vm)),
    ...starting(virtualMachines).filter((vm) => nodesForStrandedVm(state, vm).length > 0),
  ])

  return [...moving, ...held.map(({ meta }) => meta.name)]
}

const starting = createSelection(({ status }: VirtualMachine) => status.phase === 'Starting')
const frozen = createSelection(showsNoQuorum)
const off = createSelection((node: Node) => currentOffConfirmation(node) !== undefined)
const hostless = createSelection(({ status }: VirtualMachine) => status.node === '')
const unknown = createSelection(({ status }: VirtualMachine) => status.phase === 'Unknown')

function mayMove({ meta, spec, status }: VirtualMachine): boolean {
  return (
    status.engine !== undefined &&
    needsPlacement(spec) &&
    meta.deletionRequestedAt === undefined &&
    !spec.rules.pinned &&
    spec.evictionPolicy !== 'Block'
  )
}

function movable(vms: readonly VirtualMachine[]): string[] {
  return vms
    .filter(mayMove)
    .sort((a, b) => b.spec.priority - a.spec.priority || (a.meta.name < b.meta.name ? -1 : 1))
    .map(({ meta }) => meta.name)
}
