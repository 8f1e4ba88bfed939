/** Looks up which directions of a VM's traffic its present or former security groups close. */
import { parseSelector, type SecurityGroup, type SecurityGroupSpec } from '@keelson/shared/model'
import {
  type ClosedDirections,
  createGrouping,
  type StateView,
  type VmRecord,
} from '../../state/index.ts'
import type { Labels } from './command.ts'

const groupsOfTenant = createGrouping(({ meta }: SecurityGroup) => meta.tenant ?? '')

/** A stored group with an invalid selector has no members, and can still be repaired or deleted. */
export function selectorOf({ spec }: SecurityGroup): (labels: Labels) => boolean {
  try {
    return parseSelector(spec.machineSelector)
  } catch {
    return () => false
  }
}

/** The groups that select a VM. */
export function groupsOf(state: StateView, { meta }: VmRecord): readonly SecurityGroup[] {
  const groups = groupsOfTenant(state.table('securityGroup'), meta.tenant ?? '')
  return groups.filter((group) => selectorOf(group)(meta.labels))
}

/** The directions that these groups close for a member; undefined without a group. */
export function closedBy(
  groups: readonly { readonly spec: SecurityGroupSpec }[],
): ClosedDirections | undefined {
  if (groups.length === 0) return undefined

  const rules = groups.flatMap(({ spec }) => spec.rules)
  return rules.some(({ direction }) => direction === 'Egress') ? ['Ingress', 'Egress'] : ['Ingress']
}

/** What a VM's present or former groups close; undefined if it was never in one. */
export function closedDirections(state: StateView, vm: VmRecord): ClosedDirections | undefined {
  return closedBy(groupsOf(state, vm)) ?? vm.closed
}

/** What a copy stores. Its source may have joined a group after the snapshot or backup. */
export function closedForCopy(
  state: StateView,
  copy: VmRecord,
  source: {
    readonly name: string
    readonly uid: string
    readonly closed?: ClosedDirections | undefined
  },
): ClosedDirections | undefined {
  if (groupsOf(state, copy).length > 0) return undefined

  const live = state.virtualMachines.get(source.name)
  return (
    (live?.meta.uid === source.uid ? closedDirections(state, live) : undefined) ?? source.closed
  )
}

/** Why a VM in no group is closed, and how to open it. */
export function describeClosed(closed: ClosedDirections): string {
  const what = closed.includes('Egress') ? 'neither accepts nor opens' : 'accepts no'
  return `it has left its last security group, so it ${what} connections; to open it, put it in a group, such as one with --in any`
}

/** The same for a VM; undefined if it is in a group, was never in one, or has no port to close. */
export function closedReason(state: StateView, vm: VmRecord): string | undefined {
  const hasPort = vm.status.interfaces.some(({ portKey }) => portKey !== undefined)
  if (!vm.closed || !hasPort || groupsOf(state, vm).length > 0) return undefined

  return describeClosed(vm.closed)
}
