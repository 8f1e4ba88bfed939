/** Moves the reservation of a held VM to its disks, as after a failed offline move. */
import { createTrialState, type Draft, dataReplicas, type VmRecord } from '../../../state/index.ts'
import { findUnreachableDisk, hasVmHold, isAtRest } from '../../common/vm-holds.ts'
import { tryPlaceVmOnNode, withPlacement } from './place.ts'

/**
 * Reassigns a stopped VM whose node cannot reach one of its disks to a node that reaches them all,
 * preferring nodes that are not cordoned. Does nothing while an operation works on the disks.
 * Returns whether the VM was moved.
 */
export function moveVmToItsDisks(draft: Draft, vm: VmRecord): boolean {
  const { stamp, state } = draft
  const isStranded =
    hasVmHold(state, vm, 'DisksElsewhere') && !hasVmHold(state, vm, 'DiskOperation')
  if (!isStranded || !isAtRest(state, vm)) return false

  // The candidates are the allowed nodes that have the unreachable disk, and reach all others too.
  const allowedNodes = vm.spec.rules.nodes
  const unreachableVolume = findUnreachableDisk(state, vm, vm.status.node)!
  const candidates = dataReplicas(unreachableVolume)
    .filter(({ node }) => allowedNodes.length === 0 || allowedNodes.includes(node))
    .flatMap(({ node }) => state.nodes.get(node) ?? [])
    .filter(({ meta }) => !findUnreachableDisk(state, vm, meta.name))
    .sort((a, b) => Number(b.spec.schedulable) - Number(a.spec.schedulable))

  for (const node of candidates) {
    // Ignore cordons: a failed drain leaves its node cordoned, but the VM can run nowhere else.
    const id = node.meta.name
    const uncordoned = { ...node, spec: { ...node.spec, schedulable: true } }
    const trial = createTrialState(state)
    trial.apply([{ kind: 'node', id, value: uncordoned }], state.revision)

    const placement = tryPlaceVmOnNode(trial, vm, id)
    if (!placement) continue

    const { name } = vm.meta
    draft.put('virtualMachine', name, withPlacement(state, vm, placement, stamp.now))
    draft.event('Normal', 'VirtualMachineMoved', `vm/${name}`, `from ${vm.status.node} to ${id}`)
    return true
  }

  return false
}
