/**
 * Starts the VMs of one owner in the order that their specs give, and stops them in the reverse
 * order at a cluster shutdown. A VM starts when its record has the turn; see `StartTurn`.
 */
import { localName, sameData, startTimeoutSecondsOf } from '@keelson/shared/model'
import {
  createDraft,
  createSelection,
  type GuestIdentity,
  type StartTurn,
  type StateView,
  type VmRecord,
} from '../../../state/index.ts'
import { assignmentRecordId } from '../../common/assignment.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { isOnline, isShutDown } from '../../common/lookup.ts'
import { hasFinished } from './phase.ts'
import { vmRunState } from './run-state.ts'

/** A VM's next turn; absent if it has none. */
export interface StartTurnChange {
  readonly name: string
  readonly uid: string
  readonly turn?: StartTurn
}

/** What the plan depends on besides the records. */
export interface StartTurnContext {
  readonly now: number
  /** Whether the node has a session, so that its VMs' phases are recent. */
  readonly isHeard: (node: string) => boolean
}

const takingPart = createSelection(
  ({ spec, startTurn }: VmRecord) => spec.startOrder !== undefined || startTurn !== undefined,
)

/** The turns that are due to change. */
export function planStartTurns(state: StateView, context: StartTurnContext): StartTurnChange[] {
  const byOwner = Map.groupBy(takingPart(state.virtualMachines), ({ meta }) => meta.tenant)

  return [...byOwner.values()].flatMap((vms) => {
    const ordered = vms.toSorted(
      (a, b) => orderOf(a) - orderOf(b) || (a.meta.name < b.meta.name ? -1 : 1),
    )

    const turns = isShutDown(state)
      ? turnsAtShutdown(state, ordered)
      : turnsAtStart(state, ordered, context)

    return ordered.flatMap(({ meta: { name, uid }, startTurn }, index) => {
      const turn = turns[index]
      return sameData(turn, startTurn) ? [] : { name, uid, ...(turn && { turn }) }
    })
  })
}

/** Stores turns that `planStartTurns` has found. */
export function decideSetStartTurns(
  state: StateView,
  { changes, stamp }: CommandOf<'SetStartTurns'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const { name, turn, uid } of changes) {
    const found = state.virtualMachines.get(name)
    if (found?.meta.uid !== uid) continue

    const { startTurn: _, ...vm }: VmRecord = found
    draft.put('virtualMachine', name, { ...vm, ...(turn && { startTurn: turn }) })

    if (turn?.stage === 'TimedOut' && vm.spec.startOrder) {
      const problem = isRunning(vm) ? 'its guest agent has not answered' : 'it is not running'
      const message = `${problem} after ${startTimeoutSecondsOf(vm.spec.startOrder)} s; later VMs start without it`
      draft.event('Warning', 'StartOrderTimedOut', `vm/${name}`, message)
    }
  }

  return draft.decision({ name: '' })
}

/**
 * What the VM's node is told to wait for: the name of a VM, or "" for the coordinator's word. A
 * running VM waits too, so that a node that reboots does not start it on an old turn.
 */
export function awaitedBeforeStart(vm: VmRecord): string | undefined {
  const turn = vm.startTurn
  if (orderOf(vm) <= 1 || turn?.stage === 'Starting' || turn?.stage === 'TimedOut') return undefined
  return turn?.stage === 'Queued' ? localName(turn.after) : ''
}

function turnsAtStart(
  state: StateView,
  ordered: readonly VmRecord[],
  context: StartTurnContext,
): (StartTurn | undefined)[] {
  let first: VmRecord | undefined

  return ordered.map((vm) => {
    const { startOrder } = vm.spec
    if (!startOrder || !isComingUpOrRunning(state, vm)) return undefined

    const after = first && orderOf(first) < startOrder.order ? first.meta.name : undefined
    const isInDoubt = mayHaveEndedUnreported(state, vm, context)
    const turn = isInDoubt ? vm.startTurn : nextTurn(state, vm, after, context.now)

    const isOver = !isInDoubt && (turn?.stage === 'Up' || turn?.stage === 'TimedOut')
    if (!isOver) first ??= vm
    return turn
  })
}

function nextTurn(
  state: StateView,
  vm: VmRecord,
  after: string | undefined,
  now: number,
): StartTurn {
  const { spec, startTurn: turn, status } = vm
  const startOrder = spec.startOrder!
  const hasAnswered = !startOrder.waitForGuestAgent || (status.engine?.addresses.length ?? 0) > 0

  // A guest agent that falls silent later does not make the guest start again.
  const wasUp = turn?.stage === 'Settling' || turn?.stage === 'Up'
  const isSameGuest = wasUp && turn.guest.startedAt === (status.startedAt ?? 0)
  if (isRunning(vm) && (hasAnswered || isSameGuest)) {
    const since = isSameGuest ? turn.since : now
    const isSettled = now - since >= startOrder.delaySeconds * 1_000
    return { stage: isSettled ? 'Up' : 'Settling', since, guest: guestOf(state, vm) }
  }

  if (turn?.stage === 'TimedOut') return turn

  if (turn?.stage === 'Starting') {
    return now - turn.since < startTimeoutSecondsOf(startOrder) * 1_000
      ? turn
      : { stage: 'TimedOut' }
  }

  return after === undefined || isRunning(vm)
    ? { stage: 'Starting', since: now }
    : { stage: 'Queued', after }
}

/** A running VM keeps its turn, and so its node, until the later ones have left theirs. */
function turnsAtShutdown(
  state: StateView,
  ordered: readonly VmRecord[],
): (StartTurn | undefined)[] {
  const isOnNode = ({ meta: { name }, status: { node } }: VmRecord): boolean =>
    isOnline(state, node) &&
    state.table('hostItem').has(assignmentRecordId(node, { kind: 'machine', name }))

  const last = ordered.findLast(isOnNode)
  return ordered.map((vm) =>
    last && vm.spec.startOrder && orderOf(vm) < orderOf(last) && isRunning(vm)
      ? vm.startTurn
      : undefined,
  )
}

/** After a power failure, the record says Running until the VM's node reports or times out. */
function mayHaveEndedUnreported(
  state: StateView,
  vm: VmRecord,
  context: StartTurnContext,
): boolean {
  const turn = vm.startTurn
  if (!isRunning(vm) || (turn?.stage !== 'Settling' && turn?.stage !== 'Up')) return false

  const { bootId, node, startedAt } = guestOf(state, vm)
  const isSameGuest = turn.guest.node === node && turn.guest.startedAt === startedAt
  return !context.isHeard(node) || (isSameGuest && turn.guest.bootId !== bootId)
}

function isComingUpOrRunning(state: StateView, vm: VmRecord): boolean {
  return vmRunState(state, vm).intent === 'Run' && !hasFinished(vm)
}

function guestOf(state: StateView, { status }: VmRecord): GuestIdentity {
  const { node, startedAt = 0 } = status
  return { node, bootId: state.nodes.get(node)?.status.bootId ?? '', startedAt }
}

function isRunning({ status }: VmRecord): boolean {
  return status.phase === 'Running' || status.phase === 'Migrating'
}

function orderOf({ spec }: VmRecord): number {
  return spec.startOrder?.order ?? 0
}
