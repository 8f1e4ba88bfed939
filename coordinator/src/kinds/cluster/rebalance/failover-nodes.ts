/** Assigns the failover nodes (standbys) of VMs, and reassigns them after a replica moves. */
import { type Move, sameData, setCondition, type VirtualMachine } from '@keelson/shared/model'
import {
  type FailoverNodeChange,
  isCovered,
  planFailoverNodes,
  revalidateFailoverNodes,
} from '../../../placement/index.ts'
import { createDraft, type Draft, policyId, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import {
  GUARANTEED_CONDITION,
  placeExistingVm,
  withDerivedStatus,
  withPlacement,
} from '../../vms/vm/place.ts'
import { moveSubjectName } from './next-moves.ts'

export { hasFailoverNodes } from '../../../placement/index.ts'

/** Maximum VMs whose failover node follows one replica: all change in one transaction. */
const VMS_OF_A_VOLUME = 4

/**
 * After a replica has moved: VMs whose standby was beside it get one beside the data again, on the
 * node they are on. One that finds none keeps its record as it is.
 */
export function moveFailoverNodes(draft: Draft, { fromNode, ...move }: Move): void {
  const { stamp, state } = draft
  const names = [...state.nodeIndex.vmsOf(moveSubjectName(move))].sort().slice(0, VMS_OF_A_VOLUME)
  for (const name of names) {
    const vm = draft.get('virtualMachine', name)
    if (vm?.status.standbyNode !== fromNode) continue

    const placement = placeExistingVm(state, vm, { nodes: [vm.status.node] }, false)
    if (placement.node === '' || placement.standbyNode === fromNode) continue

    draft.put('virtualMachine', name, withPlacement(state, vm, placement, stamp.now))
  }
}

/** Maximum VMs without a failover node that an event lists. */
const MOST_NAMED = 10

/**
 * Assigns the planned failover nodes that still satisfy every rule, and removes useless ones. Each
 * VM without failover capacity is reported once.
 */
export function decideAssignFailoverNodes(
  state: StateView,
  { failoverNodes, stamp }: CommandOf<'AssignFailoverNodes'>,
): Decision {
  const draft = createDraft(state, stamp)
  const settled = revalidateFailoverNodes(state, failoverNodes)
  const without: string[] = []
  for (const { vm: name, standbyNode } of settled.failoverNodes) {
    const before = state.virtualMachines.get(name)
    if (!before) continue

    const moved = { ...before, status: { ...before.status, standbyNode } }
    const broken = standbyNode === '' && isCovered(state, before)
    if (broken && !isBroken(before)) without.push(name)

    const told = broken ? withoutStandby(moved, stamp.now) : moved
    const after = withDerivedStatus(state, told, stamp.now)
    if (!sameData(after, before)) draft.put('virtualMachine', name, after)
  }

  if (without.length > 0) {
    const named = without.slice(0, MOST_NAMED).join(', ')
    const more = without.length > MOST_NAMED ? ` and ${without.length - MOST_NAMED} more` : ''
    const have = without.length === 1 ? 'VM has' : 'VMs have'
    const why = settled.shortages.join('; ')
    const message = `${without.length} ${have} no failover node: ${named}${more}; ${why}`
    draft.event('Warning', 'GuaranteeBroken', `policy/${policyId('Cluster', '')}`, message)
  }

  return draft.decision({ name: '' })
}

/** Whether the VM was already reported as having no failover node. */
function isBroken({ status }: VirtualMachine): boolean {
  return status.conditions.some(
    ({ status: truth, type }) => type === GUARANTEED_CONDITION && truth === 'False',
  )
}

function withoutStandby(vm: VirtualMachine, now: number): VirtualMachine {
  const broken = {
    type: GUARANTEED_CONDITION,
    status: 'False' as const,
    reason: 'NoStandby',
    message: 'no node in another failure domain has failover capacity for it',
  }

  const conditions = setCondition(vm.status.conditions, broken, now)
  return { ...vm, status: { ...vm.status, conditions } }
}

/**
 * The pending failover node changes, without shortages that were already reported and cannot be
 * fixed. The plan may be based on an earlier state.
 */
export function pendingFailoverNodes(
  state: StateView,
  plan = planFailoverNodes(state),
): readonly FailoverNodeChange[] {
  return plan.filter(({ vm: name, standbyNode }) => {
    const vm = state.virtualMachines.get(name)
    if (!vm) return false
    return standbyNode !== vm.status.standbyNode || !isBroken(vm)
  })
}
