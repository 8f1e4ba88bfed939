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
import { unsupportedSettings, whyAgentTooOld } from './unsupported.ts'
import { newVolumesOf } from './volumes.ts'

/** What a VM that does not exist yet demands. */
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

/** A place for a VM and its new volumes: the planned one if it still keeps every rule. */
export function placeNewVm(
  state: StateView,
  { dryRun, kubernetes, labels, name, plan, stamp, tenant = '' }: NewVmRequest,
  spec: VirtualMachineSpec,
): VmPlacement {
  const demand = newVmDemand(spec, tenant)
  const volumes = newVolumesOf(spec).map((volume) => volume.name)
  const subject = { name, uid: stamp.uid, labels, kubernetes }
  const options = { explain: dryRun === true }
  const suits = (node: string): boolean =>
    seedFitsOnNode(state, node, name, spec) && !whyAgentTooOld(state, spec, tenant, node)
  if (plan) {
    const narrowed = asPlanned(demand, plan)
    const again = { ...options, asked: demand }
    const planned = placeVm(state, subject, narrowed, volumes, again)
    if (planned.node !== '' && suits(planned.node)) return planned
  }

  return avoidFullNodes(demand, suits, (narrowed) =>
    placeVm(state, subject, narrowed, volumes, options),
  )
}

/** Prefers a node that passes `hasRoom`; the first choice if there is none. */
function avoidFullNodes(
  demand: VirtualMachineDemand,
  hasRoom: (node: string) => boolean,
  place: (demand: VirtualMachineDemand) => VmPlacement,
): VmPlacement {
  const first = place(demand)
  if (first.node === '' || hasRoom(first.node)) return first

  const { rules } = demand
  const nodes = rules.nodes.filter((node) => node !== first.node)
  if (nodes.length === 0 && rules.nodes.length > 0) return first

  const excludedNodes = [...rules.excludedNodes, first.node]
  const next = avoidFullNodes(
    { ...demand, rules: { ...rules, nodes, excludedNodes } },
    hasRoom,
    place,
  )

  return next.node !== '' && hasRoom(next.node) ? next : first
}

/**
 * Allows only the planned nodes; the VM's node and failover node may swap, which breaks no rule.
 */
function asPlanned(demand: VirtualMachineDemand, plan: VmPlan): VirtualMachineDemand {
  const nodes = [plan.node, plan.standbyNode].filter((node) => node !== '')
  return {
    ...demand,
    rules: { ...demand.rules, nodes: nodes },
    newVolumes: demand.newVolumes.map((volume, index) => {
      const nodes = plan.volumes[index]!.map(({ node }) => node)
      return { ...volume, rules: { ...volume.rules, nodes } }
    }),
  }
}

/**
 * A place for a VM that exists, on one of `nodes` if some are given. Taints keep newcomers away,
 * not what stays where it is.
 */
export function placeExistingVm(
  state: StateView,
  vm: VirtualMachine,
  limits: {
    readonly nodes?: readonly string[]
    readonly excludedNodes?: readonly string[]
    /** Its node has failed, so an N+1 guarantee must not keep it from restarting. */
    readonly isFailover?: boolean
  },
  explain: boolean,
): VmPlacement {
  const { meta, spec, status } = vm
  const { nodes = spec.rules.nodes, excludedNodes = [] } = limits
  const only = limits.nodes?.length === 1 ? limits.nodes[0] : undefined
  const stays = status.node !== '' && nodes.length === 1 && nodes[0] === status.node
  const demand: VirtualMachineDemand = {
    ...newVmDemand(spec, meta.tenant ?? ''),
    rules: {
      ...spec.rules,
      ...(only === undefined && {
        nodes,
        excludedNodes: [...spec.rules.excludedNodes, ...excludedNodes],
      }),
      ...(stays && { tolerations: [{ key: '' }] }),
    },
    volumes: status.disks.map(({ volume }) => volume),
    newVolumes: [],
  }
  // The failover node may be elsewhere, so the single node is not made a placement rule of the VM.
  if (only !== undefined) return rescheduleVmOn(state, meta, demand, only, { explain })

  const reschedule = limits.isFailover ? rescheduleFailedVm : rescheduleVm
  return avoidFullNodes(
    demand,
    (node) =>
      seedFitsOnNode(state, node, meta.name, spec) &&
      !whyAgentTooOld(state, spec, demand.tenant, node) &&
      !whyQemuTooOld(state, vm, node),
    (narrowed) => reschedule(state, meta, narrowed, { explain }),
  )
}

/**
 * The same for a VM whose guest runs on that node already; undefined if it does not fit or breaks a
 * rule there, which does not take it away.
 */
export function placeRunningVm(
  state: StateView,
  vm: VirtualMachine,
  node: string,
): VmPlacement | undefined {
  try {
    const placement = placeExistingVm(state, vm, { nodes: [node] }, false)
    return placement.node === '' ? undefined : placement
  } catch (error) {
    if (error instanceof KeelsonError) return undefined
    throw error
  }
}

/** The VM in its place, or without one if placement names none. */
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

/** The VM without its place, which it gets again if it can. */
export function withoutPlacement(state: StateView, vm: VirtualMachine, now: number) {
  const { node } = vm.status
  const lastNode = node === '' ? {} : { lastNode: node }
  return withPlacement(state, { ...vm, status: { ...vm.status, ...lastNode } }, NO_PLACEMENT, now)
}

/** No place. */
export const NO_PLACEMENT = { node: '', standbyNode: '', reserved: undefined } as const

/** The VM with the phase and the conditions that follow from its place and its node. */
export function withDerivedStatus(
  state: StateView,
  vm: VirtualMachine,
  now: number,
): VirtualMachine {
  const phase = vmPhase(state, vm)
  const engine = engineConditions(state, vm, phase).map((one) =>
    withStartObstacle(state, vm, one, now),
  )

  const held = heldCondition(state, vm)
  const found = [placedCondition(vm), compliantCondition(state, vm), ...engine.concat(held ?? [])]
  const told = new Set(found.map(({ type }) => type))
  const conditions = found
    .reduce((all, condition) => setCondition(all, condition, now), withGuarantee(state, vm, now))
    .filter(
      ({ type }) => told.has(type) || (type !== HELD && !ENGINE_CONDITION_TYPES.includes(type)),
    )

  return { ...vm, status: { ...vm.status, phase, conditions } }
}

/** Condition of VMs that an enforced guarantee covers: whether a standby reserves capacity. */
export const GUARANTEED_CONDITION = 'Guaranteed'

/** Missing failover capacity is reported where it is detected; this only clears that report. */
function withGuarantee(state: StateView, vm: VirtualMachine, now: number): readonly Condition[] {
  const { conditions, standbyNode } = vm.status
  if (!isCovered(state, vm)) {
    const others = conditions.filter(({ type }) => type !== GUARANTEED_CONDITION)
    return others.length < conditions.length ? others : conditions
  }

  if (standbyNode === '') return conditions

  const message = `failover capacity is reserved on ${standbyNode}`
  const kept = {
    type: GUARANTEED_CONDITION,
    status: 'True' as const,
    reason: 'StandbyKept',
    message,
  }

  return setCondition(conditions, kept, now)
}

function placedCondition({ relocation, spec, status }: VmRecord) {
  const condition = (truth: ConditionStatus, reason: string, message: string) => ({
    type: 'Placed',
    status: truth,
    reason,
    message,
  })
  if (status.node !== '') return condition('True', 'Placed', `on ${status.node}`)
  if (relocation) return condition('False', 'Cloning', `its disks are moving to ${relocation.node}`)

  if (!needsPlacement(spec)) {
    return condition('False', 'Halted', 'the VM is not running and has no reservation')
  }

  return condition('False', 'NoRoom', 'the VM is not placed')
}

function compliantCondition(state: StateView, vm: VirtualMachine) {
  const condition = (truth: ConditionStatus, reason: string, message: string) => ({
    type: COMPLIANT,
    status: truth,
    reason,
    message,
  })
  if (vm.status.node === '') return condition('Unknown', 'NoPlace', 'the VM is not placed')

  const broken = brokenRules(state, vm).concat(unsupportedSettings(state, vm))
  if (broken.length === 0) return condition('True', 'RulesKept', '')
  return condition('False', 'RulesBroken', broken.join('; '))
}

/** FAILED_PRECONDITION about a VM. */
export function refuseVm(name: string, problem: string, ...details: string[]): never {
  throw new KeelsonError('FAILED_PRECONDITION', `VM "${name}" ${problem}`, { details })
}
