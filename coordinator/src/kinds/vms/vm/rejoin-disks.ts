/** Moves the reservation of a held VM to its disks, as after a failed offline move. */
import { createTrialState, type Draft, type VmRecord } from '../../../state/index.ts'
import { findUnreachableDisk, hasVmHold, isAtRest } from '../../common/vm-holds.ts'
import { dataReplicas } from '../../storage/replica/preconditions.ts'
import { placeRunningVm, withPlacement } from './place.ts'

/** Returns whether the VM was moved. */
export function rejoinDisks(draft: Draft, vm: VmRecord): boolean {
  const { stamp, state } = draft
  const isStranded =
    hasVmHold(state, vm, 'DisksElsewhere') && !hasVmHold(state, vm, 'DiskOperation')
  if (!isStranded || !isAtRest(state, vm)) return false

  const allowed = vm.spec.rules.nodes
  const nodes = dataReplicas(findUnreachableDisk(state, vm, vm.status.node)!)
    .filter(({ node }) => allowed.length === 0 || allowed.includes(node))
    .flatMap(({ node }) => state.nodes.get(node) ?? [])
    .filter(({ meta }) => !findUnreachableDisk(state, vm, meta.name))
    .sort((a, b) => Number(b.spec.schedulable) - Number(a.spec.schedulable))

  for (const node of nodes) {
    // A failed drain leaves its node cordoned, but the VM can run nowhere else.
    const id = node.meta.name
    const value = { ...node, spec: { ...node.spec, schedulable: true } }
    const trial = createTrialState(state)
    trial.apply([{ kind: 'node', id, value }], state.revision)

    const placement = placeRunningVm(trial, vm, id)
    if (!placement) continue

    const { name } = vm.meta
    draft.put('virtualMachine', name, withPlacement(state, vm, placement, stamp.now))
    draft.event('Normal', 'VirtualMachineMoved', `vm/${name}`, `from ${vm.status.node} to ${id}`)
    return true
  }

  return false
}
