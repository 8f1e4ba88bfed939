/**
 * Migrates or fails over a VM to another node. Without a running guest, only the record changes, at
 * once. Otherwise `status.targetNode` instructs the engine, and an operation runs with capacity
 * reserved on both nodes until the guest arrives.
 */
import {
  type EngineReport,
  type Node,
  type PlacementReport,
  subjectName,
  type VirtualMachine,
} from '@keelson/shared/model'
import {
  endOperation,
  externalStep,
  keepWaiting,
  type OperationType,
  requireNoConflict,
  runningOperation,
  startOperation,
} from '../../operations/index.ts'
import { demandOfMachine, type MachinePlacement, machineWarnings } from '../../placement/index.ts'
import { createDraft, createSelection, type Draft, type StateView } from '../../state/index.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { hostItemId } from '../common/host-item.ts'
import { findMachine, findNode, isOnline, offWord, stillDeleting } from '../common/lookup.ts'
import { notPlaceable } from '../common/refuse.ts'
import { tellWarnings } from '../common/warn.ts'
import { unfitHosts, whyNotLive } from './live.ts'
import { relayRemark } from './migration-relay.ts'
import { OUTVOTED_MS, whyNotOutvoted } from './outvoted.ts'
import { hasGuest, isRunThere, wantsPlace } from './phase.ts'
import { placeAgain, placeThere, refuseMachine, withPlace, withTruth } from './place.ts'
import { roomWithGuest } from './room.ts'

/** Moves a VM, or has its engine do it; the one under way if it goes there already. */
export function decideMoveVirtualMachine(
  state: StateView,
  command: CommandOf<'MoveVirtualMachine'>,
): Decision {
  const { name, stamp, toNode } = command
  const { node, targetNode } = findMachine(state, name).status
  if (toNode !== '') findNode(state, toNode)
  const draft = createDraft(state, stamp)
  const running = runningOperation(draft, 'VirtualMachineMove', `vm/${name}`)
  if (running && (toNode === '' || toNode === targetNode))
    return draft.decision({ name, operation: running.meta.name })
  if (!running && node !== '' && node === toNode) return draft.decision({ name })
  return draft.decision({ name, ...moveMachine(draft, command) })
}

/**
 * VMs to restart elsewhere, highest priority first: their node is confirmed off, or was removed
 * while no other had capacity.
 */
export function strandedMachines(state: StateView): readonly string[] {
  const onOffHosts = off(state.nodes).flatMap(({ meta: { name: node } }) =>
    [...state.hosts.machinesOn(node)]
      .map((name) => state.virtualMachines.get(name)!)
      .filter(({ status }) => status.node === node),
  )
  return movable([...hostless(state.virtualMachines), ...onOffHosts])
}

/** VMs whose unreachable node currently lacks quorum, in the same order. */
export function outvotedMachines(state: StateView): readonly string[] {
  const silent = unknown(state.virtualMachines).filter(mayMove)
  return movable(silent.filter((machine) => !whyNotOutvoted(state, machine)))
}

const off = createSelection((node: Node) => offWord(node) !== undefined)
const hostless = createSelection(({ status }: VirtualMachine) => status.node === '')
const unknown = createSelection(({ status }: VirtualMachine) => status.phase === 'Unknown')

function mayMove({ meta, spec, status }: VirtualMachine): boolean {
  return (
    status.engine !== undefined &&
    wantsPlace(spec) &&
    meta.deletionRequestedAt === undefined &&
    !spec.rules.pinned &&
    spec.evictionPolicy !== 'Block'
  )
}

function movable(machines: readonly VirtualMachine[]): string[] {
  return machines
    .filter(mayMove)
    .sort((a, b) => b.spec.priority - a.spec.priority || (a.meta.name < b.meta.name ? -1 : 1))
    .map(({ meta }) => meta.name)
}

type Asked = Omit<CommandOf<'MoveVirtualMachine'>, 'type'>

/** The same within a larger decision; a refusal comes before the first write. */
export function moveMachine(
  draft: Draft,
  asked: Asked,
): { readonly operation?: string; readonly report: PlacementReport } {
  const { allowRestart = false, dryRun = false, name, stamp, toNode } = asked
  const { state } = draft
  const machine = findMachine(state, name)
  const { node } = machine.status
  const isOutvoted = asked.isOutvoted === true && !whyNotOutvoted(state, machine)
  const isEnded = isOutvoted || offWord(state.nodes.get(node)) !== undefined
  requireNoConflict(state, `vm/${name}`, 'migrate', 'cannot be moved')
  refuseToMove(machine, toNode, isEnded)
  const isRun = isRunThere(machine) && !isEnded
  const obstacle = isRun ? whyNotLive(state, machine) : undefined
  if (obstacle && !allowRestart) refuseLive(name, `: ${obstacle.message}`)
  const unfit = isRun && !obstacle ? unfitHosts(state, machine) : NONE
  const placement = placeElsewhere(state, machine, { allowRestart, dryRun, toNode, unfit })
  if (placement.node === '') throw notPlaceable(placement.report)
  const way = `from ${node} to ${placement.node}`
  if (!isRun) {
    if (isOutvoted) noteOutvoted(draft, machine)
    draft.put('virtualMachine', name, withPlace(state, machine, placement, stamp.now))
    if (node === '')
      draft.event('Normal', 'VirtualMachinePlaced', `vm/${name}`, `placed on ${placement.node}`)
    else draft.event('Normal', 'VirtualMachineMoved', `vm/${name}`, way)
    return { report: tellCosts(draft, machine, placement) }
  }
  draft.put('virtualMachine', name, withTarget(state, machine, placement, stamp.now))
  draft.event('Normal', 'VirtualMachineMigrating', `vm/${name}`, way)
  const operation = startOperation(draft, 'VirtualMachineMove', `vm/${name}`, `migrating ${way}`)
  return { operation, report: tellCosts(draft, machine, placement) }
}

/** The VM's next node does not wait for this one to release it. */
function noteOutvoted(draft: Draft, { meta: { name }, status: { node } }: VirtualMachine): void {
  const id = hostItemId(node, { kind: 'machine', name })
  const item = draft.get('hostItem', id)
  if (item) draft.put('hostItem', id, { ...item, isOutvoted: true })
  const message = `${node} is unreachable and has had no quorum for the VM's volumes for ${OUTVOTED_MS / 1_000} s`
  draft.event('Warning', 'VirtualMachineOutvoted', `vm/${name}`, message)
}

const NONE: ReadonlyMap<string, string> = new Map()

function refuseLive(name: string, why: string): never {
  return refuseMachine(
    name,
    `is running and cannot be migrated live${why}`,
    `to restart it on the target node: keelson vm move ${name} --allow-restart`,
  )
}

/** A placement on another node, preferably one that allows live migration. */
function placeElsewhere(
  state: StateView,
  machine: VirtualMachine,
  {
    allowRestart,
    dryRun,
    toNode,
    unfit,
  }: Required<Pick<Asked, 'allowRestart' | 'dryRun' | 'toNode'>> & {
    /** Nodes that cannot accept the live migration, with the reason. */
    readonly unfit: ReadonlyMap<string, string>
  },
): MachinePlacement {
  const { node } = machine.status
  const place = (excluded: Iterable<string>) => {
    const excludedNodes = [...(node === '' ? [] : [node]), ...excluded]
    const limits = { excludedNodes, ...(toNode !== '' && { nodes: [toNode] }) }
    return placeAgain(state, machine, limits, dryRun)
  }
  const live = place(unfit.keys())
  if (unfit.size === 0 || (live.node !== '' && !unfit.has(live.node))) return live
  const any = place([])
  // One of the others may have been needed as its standby only.
  const why = unfit.get(any.node)
  if (why !== undefined && !allowRestart) refuseLive(machine.meta.name, ` to ${any.node}: ${why}`)
  return any
}

/** Reports the guarantees that a placement weakens, along with its report. */
export function tellCosts(
  draft: Draft,
  machine: VirtualMachine,
  placement: MachinePlacement,
): PlacementReport {
  const { meta } = machine
  const warnings = machineWarnings(draft.state, meta, demandOfMachine(machine), [], placement)
  return tellWarnings(draft, `vm/${meta.name}`, placement.report, warnings)
}

function refuseToMove(
  { meta, spec, status }: VirtualMachine,
  toNode: string,
  isEnded: boolean,
): void {
  const refuse = (problem: string, ...details: string[]) =>
    refuseMachine(meta.name, problem, ...details)
  const { node } = status
  if (meta.deletionRequestedAt !== undefined) stillDeleting('VM', meta.name)
  if (!wantsPlace(spec))
    refuse(
      node === ''
        ? 'is not running, so it has no node to migrate from'
        : `is being stopped on ${node}`,
    )
  if (status.phase === 'Unknown' && !isEnded)
    refuse(
      `is on ${node}, which is offline: it may still run there`,
      `if ${node} is powered off: keelson node confirm-off ${node}`,
    )
  if (spec.rules.pinned) refuse('is pinned to its node and cannot be moved')
  if (spec.evictionPolicy === 'Block') refuse('cannot be moved: its eviction policy is Block')
  const { nodes } = spec.rules
  if (toNode !== '' && nodes.length > 0 && !nodes.includes(toNode))
    refuse(`is restricted to ${nodes.join(', ')} and cannot run on ${toNode}`)
}

/**
 * The VM with a reservation on the target node. It keeps its failover node, unless that is the
 * target.
 */
function withTarget(
  state: StateView,
  machine: VirtualMachine,
  { node: targetNode, reserved: gets, standbyNode: next }: MachinePlacement,
  now: number,
): VirtualMachine {
  const reserved = roomWithGuest(machine, gets)
  const { node, standbyNode: before } = machine.status
  const standbyNode = before !== targetNode ? before : next === node ? '' : next
  const target = { targetNode, ...(reserved && { targetReserved: reserved }) }
  return withTruth(
    state,
    { ...machine, status: { ...machine.status, ...target, standbyNode } },
    now,
  )
}

/** Releases the reservation on the target, and records how the migration ended. */
export function endMove(
  draft: Draft,
  machine: VirtualMachine,
  end: 'Succeeded' | 'Failed',
  message: string,
): VirtualMachine {
  const operation = runningOperation(draft, 'VirtualMachineMove', `vm/${machine.meta.name}`)
  if (operation) endOperation(draft, operation, end, message)
  return withoutTarget(machine)
}

function withoutTarget(machine: VirtualMachine): VirtualMachine {
  const { targetReserved: _, ...status } = machine.status
  return { ...machine, status: { ...status, targetNode: '' } }
}

/**
 * Updates a migration from the engine's latest report. A guest that has stopped meanwhile starts on
 * the target.
 */
export function followMove(
  draft: Draft,
  machine: VirtualMachine,
  before: EngineReport | undefined,
): VirtualMachine {
  const { engine, targetNode } = machine.status
  if (targetNode === '') return machine
  const isThere = engine?.phase === 'Running' && engine.node === targetNode
  const isOff = !hasGuest(machine) && engine?.phase !== 'Failed'
  if (isThere || isOff) return arrived(draft, machine)
  const why = engine && whyFailed(draft.state, machine, engine, before)
  return why === undefined ? machine : endMove(draft, machine, 'Failed', why)
}

function whyFailed(
  state: StateView,
  { status }: VirtualMachine,
  { message, node, phase }: EngineReport,
  before: EngineReport | undefined,
): string | undefined {
  if (phase === 'Failed') return message || 'its guest has shut down'
  if (phase !== 'Running') return undefined
  if (node !== status.node) return isOnline(state, node) ? `it runs on ${node}` : undefined
  // What was said before the move began is not about the move.
  const isNew = before?.phase === 'Migrating' || before?.message !== message
  return isNew && message !== '' ? message : undefined
}

/** The VM on its new node. */
function arrived(draft: Draft, machine: VirtualMachine): VirtualMachine {
  const { stamp, state } = draft
  const { node: from, targetNode: to } = machine.status
  const remark = relayRemark(draft, machine.meta.name)
  endMove(draft, machine, 'Succeeded', `moved from ${from} to ${to}${remark}`)
  const there = asArrived(machine)
  const { standbyNode = '' } = placeThere(state, there, to) ?? {}
  const { reserved } = there.status
  return withPlace(state, there, { node: to, reserved, standbyNode }, stamp.now)
}

/** A migrating VM with its reservation on the target; other VMs are unchanged. */
export function asArrived(machine: VirtualMachine): VirtualMachine {
  const { targetNode, targetReserved, ...status } = machine.status
  if (targetNode === '' || !targetReserved) return machine
  const standbyNode = status.standbyNode === targetNode ? '' : status.standbyNode
  const there = { node: targetNode, targetNode: '', reserved: targetReserved, standbyNode }
  return { ...machine, status: { ...status, ...there } }
}

/** From one host to another. The reports of its engine end it, or the loss of one of them. */
export const vmMigration: OperationType<VirtualMachine, 'Migrating' | 'Arrived'> = {
  kind: 'VirtualMachineMove',
  find: (draft, operation) => draft.get('virtualMachine', subjectName(operation)),
  put: (draft, machine) => draft.put('virtualMachine', machine.meta.name, machine),
  stageOf: ({ status }) => (status.targetNode === '' ? 'Arrived' : 'Migrating'),
  // Agents say how much of its memory has been copied.
  percentOf: ({ status }) => Number(/^(\d+) % of /.exec(status.engine?.message ?? '')?.[1] ?? 0),
  stages: {
    Migrating: {
      Succeeded: externalStep,
      Failed: externalStep,
      Cancelled: ({ stamp, state }, machine) => [
        withTruth(state, withoutTarget(machine), stamp.now),
      ],
    },
    Arrived: {},
  },
  claims: ({ meta, status }) => [
    {
      subject: `vm/${meta.name}`,
      activity: 'migrating',
      description: `it is migrating from ${status.node} to ${status.targetNode}`,
    },
  ],
  waitingFor: (_, { status }) =>
    [status.targetNode, status.node].map((node) => ({
      reason: `the VM to arrive on ${status.targetNode}`,
      node,
    })),
  onNodeLost: {
    // This starts no second guest: a failover has its own proof that the source has stopped.
    Migrating({ stamp, state }, vm, { message, node }) {
      if (node !== vm.status.node && node !== vm.status.targetNode)
        return { action: 'continue', record: vm }
      return { action: 'fail', record: withTruth(state, withoutTarget(vm), stamp.now), message }
    },
    Arrived: keepWaiting,
  },
  // The migration must not delay a failover.
  nodeTimeoutMs: () => OUTVOTED_MS,
  blocksWorkload: true,
}
