/** Waits for a VM to start, stop, restart, apply a change or be deleted. */
import {
  type VirtualMachine,
  VirtualMachinePhase,
  VirtualMachineServiceService,
} from '@keelson/shared/api'
import { isCode } from '@keelson/shared/errors'
import { waiterFor } from '../../noun/index.ts'
import type { Session } from '../../verb/index.ts'
import { holdOf, vmKind, vmPhase } from './kind.ts'

const { VIRTUAL_MACHINE_PHASE_RUNNING, VIRTUAL_MACHINE_PHASE_STOPPED } = VirtualMachinePhase

/** Why a VM that is meant to run cannot: a hold, no placement, or a failure. */
export function obstacleOf(vm: VirtualMachine): string | undefined {
  const hold = holdOf(vm)
  if (hold) return hold.message

  const phase = vmPhase(vm)
  if (phase === 'Pending') return conditionMessage(vm, 'Placed')
  return phase === 'Failed' || phase === 'Unknown' ? conditionMessage(vm, 'Ready') : undefined
}

/** The message of a condition; undefined if it has none. */
export function conditionMessage({ status }: VirtualMachine, type: string): string | undefined {
  return status?.conditions.find((one) => one.type === type)?.message || undefined
}

/** Waits for a condition on a VM, and shows the engine's progress meanwhile. */
function waitUntil(isReady: (vm: VirtualMachine) => boolean, state?: string) {
  return waiterFor({
    resource: 'VirtualMachine',
    kind: vmKind,
    isReady,
    state,
    standing(vm) {
      const { message = '', name = '' } = vm.status?.engine ?? {}
      const detail = state === 'running' && conditionMessage(vm, 'Ready')
      return {
        summary: detail ? `${vmPhase(vm)}: ${detail}` : vmPhase(vm),
        problems: [obstacleOf(vm) ?? '', message && `${name} says: ${message}`].filter(Boolean),
      }
    },
  })
}

const waitForEngine = waitUntil(
  ({ status }) =>
    status?.phase === VIRTUAL_MACHINE_PHASE_RUNNING ||
    status?.phase === VIRTUAL_MACHINE_PHASE_STOPPED,
)

/** A guest has two minutes to shut down. */
const RESTART_MS = 180_000
/** How long to wait for the node to confirm a change. */
const CHANGE_MS = 10_000

/** The copy of an image may come first. */
const START_MS = 600_000

/** Whether the guest is running. */
export function isRunning(vm: VirtualMachine): boolean {
  return ['Running', 'Migrating'].includes(vmPhase(vm))
}

/** Waits until the guest is running. Throws like `waitFor`. */
export function waitForRunning(session: Session, vm: VirtualMachine): Promise<VirtualMachine> {
  const timeoutMs = session.givenTimeoutMs ?? START_MS
  return waitUntil(isRunning, 'running')({ ...session, timeoutMs }, vm, 'ready')
}

/** Waits until the guest is off. Throws like `waitFor`. */
export function waitForStopped(
  session: Session,
  vm: VirtualMachine,
  graceMs = 0,
): Promise<VirtualMachine> {
  const isStopped = (now: VirtualMachine): boolean => vmPhase(now) === 'Stopped'
  const timeoutMs = session.givenTimeoutMs ?? RESTART_MS + graceMs
  return waitUntil(isStopped, 'stopped')({ ...session, timeoutMs }, vm, 'ready')
}

function waitForDeleted(session: Session, vm: VirtualMachine): Promise<VirtualMachine> {
  const timeoutMs = session.givenTimeoutMs ?? RESTART_MS
  return waitForEngine({ ...session, timeoutMs }, vm, 'gone')
}

/** The states of `vm wait --for`. */
export const VM_STATES = {
  running: waitForRunning,
  stopped: waitForStopped,
  deleted: waitForDeleted,
} as const

/** Waits while a node starts a VM; lookup errors are left to the next call. */
export async function waitForStart(session: Session, name: string): Promise<void> {
  const client = await session.client()
  const vm = await client.call(VirtualMachineServiceService.getVirtualMachine, { name }).then(
    ({ virtualMachine }) => virtualMachine,
    () => undefined,
  )

  const isOver = ({ status }: VirtualMachine) =>
    status?.engine?.name !== 'libvirt' ||
    status.phase !== VirtualMachinePhase.VIRTUAL_MACHINE_PHASE_STARTING
  if (!vm || isOver(vm)) return

  const timeoutMs = session.givenTimeoutMs ?? START_MS
  await waitUntil(isOver)({ ...session, timeoutMs }, vm, 'ready')
}

/** Waits until the VM is running after a restart. Throws like `waitFor`. */
export function waitForRestart(
  session: Session,
  vm: VirtualMachine,
  graceMs = 0,
): Promise<VirtualMachine> {
  const startOf = ({ status }: VirtualMachine) => status?.startedAt?.getTime()
  const isBack = (now: VirtualMachine) =>
    now.status?.phase === VIRTUAL_MACHINE_PHASE_RUNNING && startOf(now) !== startOf(vm)

  const timeoutMs = session.givenTimeoutMs ?? RESTART_MS + graceMs
  return waitUntil(isBack)({ ...session, timeoutMs }, vm, 'ready')
}

/**
 * Returns the VM once its node has applied as much of a change as it can live. Returns its current
 * state if it is not running or the wait times out.
 */
export async function waitForChange(session: Session, vm: VirtualMachine): Promise<VirtualMachine> {
  const { meta, status } = vm
  const doneOf = (one: VirtualMachine) => one.status?.engine?.observedGeneration
  if (status?.phase !== VIRTUAL_MACHINE_PHASE_RUNNING || doneOf(vm) === undefined) return vm

  const isDone = (now: VirtualMachine) => (doneOf(now) ?? 0n) >= (meta?.generation ?? 0n)
  const timeoutMs = Math.min(session.timeoutMs, CHANGE_MS)
  return waitUntil(isDone)({ ...session, timeoutMs }, vm, 'ready').catch((error) => {
    if (isCode(error, 'CANCELLED')) throw error
    return vm
  })
}

/**
 * Waits until a VM is running or deleted, and returns its last state. Does not wait if no engine
 * runs it. Throws like `waitFor`.
 */
export async function waitForVm(
  session: Session,
  vm: VirtualMachine,
  goal: 'ready' | 'gone',
): Promise<VirtualMachine> {
  return vm.status?.engine ? waitForEngine(session, vm, goal) : vm
}
