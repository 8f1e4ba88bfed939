/** Calls the scheduler for a VM, and writes the placement to its record. */

import { KeelsonError } from '@keelson/shared/errors'
import {
  COMPLIANT,
  type Condition,
  type ConditionStatus,
  setCondition,
  type VirtualMachine,
  type VirtualMachineDemand,
  type VirtualMachineSpec,
} from '@keelson/shared/model'
import {
  brokenRules,
  demandOfVolume,
  isCovered,
  networkReservations,
  placeVm,
  rescheduleFailedVm,
  rescheduleVm,
  rescheduleVmOn,
  type VmPlacement,
} from '../../../placement/index.ts'
import type { StateView, VmRecord } from '../../../state/index.ts'
import type { CommandOf, VmPlan } from '../../common/command.ts'
import { seedFitsOnNode } from '../cloud-init/index.ts'
import { withStartObstacle } from './attach-refusal.ts'
import { ENGINE_CONDITION_TYPES, engineConditions } from './engine-conditions.ts'
import { whyQemuTooOld } from './layout.ts'
import { needsPlacement, vmPhase } from './phase.ts'
import { HELD, heldCondition } from './run-state.ts'
import { unsupportedSettings } from './unsupported.ts'
import { newVolumesOf } from './volumes.ts'

/** The scheduler's input for a new VM. */
export function newVmDemand(spec: VirtualMachineSpec, tenant: string): VirtualMachineDemand {
  return {
    compute: spec.compute,
    rules: spec.rules,
    networks: [...new Set(spec.interfaces.map(({ network }) => network))],
    networkReservations: networkReservations(spec.interfaces),
    volumes: spec.disks.flatMap(({ source }) => (source.type === 'Volume' ? source.volume : [])),
    newVolumes: newVolumesOf(spec).map((volume) =>
      demandOfVolume({ meta: { tenant }, spec: volume.spec }),
    ),
    volumeLocality: spec.volumeLocality,
    tenant,
  }
}

type NewVmRequest = Omit<CommandOf<'CreateVirtualMachine'>, 'type' | 'spec' | 'volumeUids'>

/**
 * Chooses a node for a new VM, and pools for its new volumes. `plan` holds the nodes that were
 * chosen earlier, when the VM was planned in a batch; they are used if they still satisfy every
 * rule. If the VM fits nowhere, the result's `node` is empty.
 */
export function placeNewVm(
  state: StateView,
  { dryRun, kubernetes, labels, name, plan, stamp, tenant = '' }: NewVmRequest,
  spec: VirtualMachineSpec,
): VmPlacement {
  const demand = newVmDemand(spec, tenant)
  const volumes = newVolumesOf(spec).map((volume) => volume.name)
  const subject = { name, uid: stamp.uid, labels, kubernetes }
  const options = { explain: dryRun === true }

  // Prefer a node with space for the cloud-init data.
  const isSuitable = (node: string): boolean => seedFitsOnNode(state, node, name, spec)

  if (plan) {
    const planned = placeVm(state, subject, restrictToPlan(demand, plan), volumes, options)
    if (planned.node !== '' && isSuitable(planned.node)) return planned
  }

  return preferSuitableNode(demand, isSuitable, (narrowed) =>
    placeVm(state, subject, narrowed, volumes, options),
  )
}

/**
 * Calls `place` repeatedly, each time excluding the node chosen before, until a node passes
 * `isSuitable`. If no node does, returns the first placement even though it is unsuitable.
 */
function preferSuitableNode(
  demand: VirtualMachineDemand,
  isSuitable: (node: string) => boolean,
  place: (demand: VirtualMachineDemand) => VmPlacement,
): VmPlacement {
  const first = place(demand)
  if (first.node === '' || isSuitable(first.node)) return first

  const { rules } = demand
  const nodes = rules.nodes.filter((node) => node !== first.node)

  // Stop if that was the last allowed node, because an empty list would allow all nodes.
  if (nodes.length === 0 && rules.nodes.length > 0) return first

  const excludedNodes = [...rules.excludedNodes, first.node]
  const next = preferSuitableNode(
    { ...demand, rules: { ...rules, nodes, excludedNodes } },
    isSuitable,
    place,
  )

  return next.node !== '' && isSuitable(next.node) ? next : first
}

/**
 * Restricts a VM and its new volumes to the nodes that batch planning chose for them. The VM is
 * allowed on both its planned node and its planned failover node; swapping the two breaks no rule.
 */
function restrictToPlan(demand: VirtualMachineDemand, plan: VmPlan): VirtualMachineDemand {
  const nodes = [plan.node, plan.standbyNode].filter((node) => node !== '')
  return {
    ...demand,
    rules: { ...demand.rules, nodes },
    newVolumes: demand.newVolumes.map((volume, index) => {
      const replicaNodes = plan.volumes[index]!.map(({ node }) => node)
      return { ...volume, rules: { ...volume.rules, nodes: replicaNodes } }
    }),
  }
}

/**
 * Places an existing VM, on one of `limits.nodes` if given. A VM that stays on its current node
 * tolerates all taints, because taints only keep new VMs away.
 */
export function placeExistingVm(
  state: StateView,
  vm: VirtualMachine,
  limits: {
    readonly nodes?: readonly string[]
    readonly excludedNodes?: readonly string[]
    /** The VM's node has failed, so an N+1 guarantee must not block the restart. */
    readonly isFailover?: boolean
  },
  explain: boolean,
): VmPlacement {
  const { meta, spec, status } = vm
  const { nodes = spec.rules.nodes, excludedNodes = [] } = limits

  // `onlyNode` comes from the caller alone, whereas `staysOnNode` can also follow from the spec.
  const onlyNode = limits.nodes?.length === 1 ? limits.nodes[0] : undefined
  const staysOnNode = status.node !== '' && nodes.length === 1 && nodes[0] === status.node

  const demand: VirtualMachineDemand = {
    ...newVmDemand(spec, meta.tenant ?? ''),
    rules: {
      ...spec.rules,
      ...(onlyNode === undefined && {
        nodes,
        excludedNodes: [...spec.rules.excludedNodes, ...excludedNodes],
      }),
      // A toleration with an empty key matches every taint.
      ...(staysOnNode && { tolerations: [{ key: '' }] }),
    },
    volumes: status.disks.map(({ volume }) => volume),
    newVolumes: [],
  }

  // A single required node is passed as an argument instead of as a placement rule. A rule would
  // also apply to the VM's failover node, which has to be a different node.
  if (onlyNode !== undefined) return rescheduleVmOn(state, meta, demand, onlyNode, { explain })

  const reschedule = limits.isFailover ? rescheduleFailedVm : rescheduleVm

  // Prefer a node with space for the cloud-init data, whose QEMU supports the VM.
  const isSuitable = (node: string): boolean =>
    seedFitsOnNode(state, node, meta.name, spec) && !whyQemuTooOld(state, vm, node)

  return preferSuitableNode(demand, isSuitable, (narrowed) =>
    reschedule(state, meta, narrowed, { explain }),
  )
}

/**
 * Places a VM on a given node, typically because its guest already runs there. Returns undefined
 * instead of raising if the VM does not fit or breaks a rule there.
 */
export function tryPlaceVmOnNode(
  state: StateView,
  vm: VirtualMachine,
  node: string,
): VmPlacement | undefined {
  try {
    const explain = false
    const placement = placeExistingVm(state, vm, { nodes: [node] }, explain)
    return placement.node === '' ? undefined : placement
  } catch (error) {
    if (error instanceof KeelsonError) return undefined
    throw error
  }
}

/** The VM with the placement's node, failover node and reservation, which may all be empty. */
export function withPlacement(
  state: StateView,
  vm: VirtualMachine,
  { node, reserved, standbyNode }: Pick<VmPlacement, 'node' | 'reserved' | 'standbyNode'>,
  now: number,
): VirtualMachine {
  const { reserved: _, ...status } = vm.status
  const placed = { ...status, node, standbyNode, ...(reserved && { reserved }) }
  return withDerivedStatus(state, { ...vm, status: placed }, now)
}

/** The VM without its node and reservation. Its next start prefers that node, as `lastNode`. */
export function withoutPlacement(state: StateView, vm: VirtualMachine, now: number) {
  const { node } = vm.status
  const lastNode = node === '' ? {} : { lastNode: node }
  return withPlacement(state, { ...vm, status: { ...vm.status, ...lastNode } }, NO_PLACEMENT, now)
}

export const NO_PLACEMENT = { node: '', standbyNode: '', reserved: undefined } as const

/** The VM with its phase and conditions recomputed. */
export function withDerivedStatus(
  state: StateView,
  vm: VirtualMachine,
  now: number,
): VirtualMachine {
  const phase = vmPhase(state, vm)

  // Ready and LiveMigratable come from the engine's report. A blocked start gets its cause added.
  const fromEngine = engineConditions(state, vm, phase).map((condition) =>
    withStartObstacle(state, vm, condition, now),
  )

  // Held exists only while something, such as a tenant suspension, keeps the VM stopped.
  const held = heldCondition(state, vm)
  const derived = [
    placedCondition(vm),
    compliantCondition(state, vm),
    ...fromEngine.concat(held ?? []),
  ]

  const conditions = mergeConditions(conditionsWithGuarantee(state, vm, now), derived, now)
  return { ...vm, status: { ...vm.status, phase, conditions } }
}

/**
 * Updates the stored conditions with the newly derived ones. The Held condition and the engine's
 * conditions exist only while they apply, so they are removed if they were not derived again.
 */
function mergeConditions(
  stored: readonly Condition[],
  derived: readonly Omit<Condition, 'lastTransitionAt'>[],
  now: number,
): readonly Condition[] {
  let conditions = stored
  for (const condition of derived) conditions = setCondition(conditions, condition, now)

  const derivedTypes = new Set(derived.map(({ type }) => type))
  const isObsolete = (type: string): boolean =>
    !derivedTypes.has(type) && (type === HELD || ENGINE_CONDITION_TYPES.includes(type))

  return conditions.filter(({ type }) => !isObsolete(type))
}

/** The condition of VMs under an enforced N+1 guarantee: whether failover capacity is reserved. */
export const GUARANTEED_CONDITION = 'Guaranteed'

/**
 * The VM's conditions with Guaranteed brought up to date: removed if no N+1 guarantee covers the
 * VM, and True if the VM has a failover node. Otherwise the condition is unchanged, because the
 * code that detects missing capacity sets it to False.
 */
function conditionsWithGuarantee(
  state: StateView,
  vm: VirtualMachine,
  now: number,
): readonly Condition[] {
  const { conditions, standbyNode } = vm.status
  if (!isCovered(state, vm)) {
    const others = conditions.filter(({ type }) => type !== GUARANTEED_CONDITION)
    const hadGuaranteed = others.length < conditions.length
    return hadGuaranteed ? others : conditions
  }

  if (standbyNode === '') return conditions

  const message = `failover capacity is reserved on ${standbyNode}`
  const guaranteed = {
    type: GUARANTEED_CONDITION,
    status: 'True' as const,
    reason: 'StandbyKept',
    message,
  }

  return setCondition(conditions, guaranteed, now)
}

/** The Placed condition, which names the VM's node or says why the VM has none. */
function placedCondition({ relocation, spec, status }: VmRecord) {
  const condition = (conditionStatus: ConditionStatus, reason: string, message: string) => ({
    type: 'Placed',
    status: conditionStatus,
    reason,
    message,
  })

  if (status.node !== '') return condition('True', 'Placed', `on ${status.node}`)

  // Only a clone whose disks are still moving to its node has a `relocation`.
  if (relocation) return condition('False', 'Cloning', `its disks are moving to ${relocation.node}`)

  if (!needsPlacement(spec)) {
    return condition('False', 'Halted', 'the VM is not running and has no reservation')
  }

  return condition('False', 'NoRoom', 'the VM is not placed')
}

/** The Compliant condition: whether the VM meets its placement rules and all its settings apply. */
function compliantCondition(state: StateView, vm: VirtualMachine) {
  const condition = (conditionStatus: ConditionStatus, reason: string, message: string) => ({
    type: COMPLIANT,
    status: conditionStatus,
    reason,
    message,
  })

  if (vm.status.node === '') return condition('Unknown', 'NoPlace', 'the VM is not placed')

  const violations = brokenRules(state, vm).concat(unsupportedSettings(state, vm))
  if (violations.length === 0) return condition('True', 'RulesKept', '')
  return condition('False', 'RulesBroken', violations.join('; '))
}

/** Raises FAILED_PRECONDITION with a message that starts with the VM's name. */
export function refuseVm(name: string, problem: string, ...details: string[]): never {
  throw new KeelsonError('FAILED_PRECONDITION', `VM "${name}" ${problem}`, { details })
}
