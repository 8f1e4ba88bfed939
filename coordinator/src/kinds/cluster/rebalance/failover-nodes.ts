/** Assigns the failover nodes of VMs, and reassigns them after a replica moves. */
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
const MAX_VMS_PER_VOLUME = 4

/**
 * After a replica has moved, picks a new failover node for each VM of the volume whose failover
 * node was the move's source. The VMs themselves do not move. If no other failover node is found,
 * the VM's record is unchanged.
 */
export function moveFailoverNodes(draft: Draft, { fromNode, ...move }: Move): void {
  const { stamp, state } = draft
  const names = [...state.nodeIndex.vmsOf(moveSubjectName(move))]
    .sort()
    .slice(0, MAX_VMS_PER_VOLUME)

  for (const name of names) {
    const vm = draft.get('virtualMachine', name)
    if (vm?.status.standbyNode !== fromNode) continue

    // Placing the VM on its current node again makes the scheduler choose a new failover node.
    const explain = false
    const placement = placeExistingVm(state, vm, { nodes: [vm.status.node] }, explain)
    const isPlaced = placement.node !== ''
    if (!isPlaced || placement.standbyNode === fromNode) continue

    draft.put('virtualMachine', name, withPlacement(state, vm, placement, stamp.now))
  }
}

/** Maximum VMs without a failover node that an event lists. */
const MAX_LISTED = 10

/**
 * Stores the planned failover node (`standbyNode`) of each VM, after checking the plan against the
 * current state. A VM that a failover guarantee covers but that gets no failover node is marked
 * with a condition. One warning event lists the VMs that were not marked before.
 */
export function decideAssignFailoverNodes(
  state: StateView,
  { failoverNodes, stamp }: CommandOf<'AssignFailoverNodes'>,
): Decision {
  const draft = createDraft(state, stamp)
  const validated = revalidateFailoverNodes(state, failoverNodes)
  const newlyUnprotected: string[] = []
  for (const { vm: name, standbyNode: failoverNode } of validated.failoverNodes) {
    const before = state.virtualMachines.get(name)
    if (!before) continue

    const reassigned = { ...before, status: { ...before.status, standbyNode: failoverNode } }
    const lacksFailoverNode = failoverNode === ''
    const breaksGuarantee = lacksFailoverNode && isCovered(state, before)
    if (breaksGuarantee && !isReportedUnprotected(before)) newlyUnprotected.push(name)

    const withCondition = breaksGuarantee ? withBrokenGuarantee(reassigned, stamp.now) : reassigned
    const after = withDerivedStatus(state, withCondition, stamp.now)
    if (!sameData(after, before)) draft.put('virtualMachine', name, after)
  }

  if (newlyUnprotected.length > 0) {
    const message = `${describeUnprotected(newlyUnprotected)}; ${validated.shortages.join('; ')}`
    draft.event('Warning', 'GuaranteeBroken', `policy/${policyId('Cluster', '')}`, message)
  }

  return draft.decision({ name: '' })
}

/** Builds a message such as "2 VMs have no failover node: db, web". */
function describeUnprotected(vms: readonly string[]): string {
  const listed = vms.slice(0, MAX_LISTED).join(', ')
  const more = vms.length > MAX_LISTED ? ` and ${vms.length - MAX_LISTED} more` : ''
  const have = vms.length === 1 ? 'VM has' : 'VMs have'
  return `${vms.length} ${have} no failover node: ${listed}${more}`
}

/** Whether the VM was already reported as having no failover node. */
function isReportedUnprotected({ status }: VirtualMachine): boolean {
  return status.conditions.some(
    (condition) => condition.type === GUARANTEED_CONDITION && condition.status === 'False',
  )
}

/** Returns the VM with a status condition that says that it has no failover node. */
function withBrokenGuarantee(vm: VirtualMachine, now: number): VirtualMachine {
  const condition = {
    type: GUARANTEED_CONDITION,
    status: 'False' as const,
    reason: 'NoStandby',
    message: 'no node in another failure domain has failover capacity for it',
  }

  const conditions = setCondition(vm.status.conditions, condition, now)
  return { ...vm, status: { ...vm.status, conditions } }
}

/**
 * `plan` proposes, for each listed VM, the node that reserves capacity for its failover. The plan
 * may be outdated, so this returns only the entries that still need action: a change of that node,
 * or a first warning that the VM has none.
 */
export function pendingFailoverNodes(
  state: StateView,
  plan = planFailoverNodes(state),
): readonly FailoverNodeChange[] {
  return plan.filter(({ vm: name, standbyNode: failoverNode }) => {
    const vm = state.virtualMachines.get(name)
    if (!vm) return false

    const changesFailoverNode = failoverNode !== vm.status.standbyNode
    if (changesFailoverNode) return true

    // The plan also lists VMs that remain without a failover node. Each needs only one warning.
    return !isReportedUnprotected(vm)
  })
}
