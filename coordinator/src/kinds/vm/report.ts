/** Records an engine's report on a VM: its node and status. */

import { type EngineReport, sameData, type VirtualMachine } from '@keelson/shared/model'
import { createDraft, type Draft, type StateView } from '../../state/index.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { findMachine, isOnline } from '../common/lookup.ts'
import { withObserved } from '../network/plug.ts'
import { sayHalted } from './change.ts'
import { canGo, endDeletion } from './delete.ts'
import { refuseSecondEngine } from './engine-setting.ts'
import { endMove, followMove } from './move.ts'
import { isOnHost, wantsPlace } from './phase.ts'
import { placeThere, withoutPlace, withPlace, withTruth } from './place.ts'
import { plainRoom, withOwnRoom } from './room.ts'

/** Records a report; writes nothing if it says what is known. */
export function decideReportVirtualMachine(
  state: StateView,
  { name, report, stamp }: CommandOf<'ReportVirtualMachine'>,
): Decision {
  const draft = createDraft(state, stamp)
  // Said again because the first answer was lost.
  if (!report && !state.virtualMachines.has(name)) return draft.decision({ name })
  const vm = findMachine(state, name)
  if (report) refuseSecondEngine(state, vm, report.name)
  recordReport(draft, name, report)
  return draft.decision({ name })
}

/** The same within a larger decision. Ignores unknown VMs. */
export function recordReport(draft: Draft, name: string, report: EngineReport | undefined): void {
  const { state } = draft
  const before = draft.get('virtualMachine', name)
  if (!before) return
  const after = settled(draft, withReport(before, report), before.status.engine)
  if (canGo(state, after)) endDeletion(draft, after)
  else if (!sameData(after, before)) {
    draft.put('virtualMachine', name, after)
    tell(draft, before, after)
  }
}

function withReport(machine: VirtualMachine, report: EngineReport | undefined): VirtualMachine {
  const { engine: _, startedAt: before, ...status } = machine.status
  const startedAt = report?.startedAt ?? before
  return {
    ...machine,
    status: {
      ...status,
      interfaces: withObserved(status.interfaces, report),
      ...(startedAt !== undefined && { startedAt }),
      ...(report && { engine: report }),
    },
  }
}

/** The VM with its current placement: a reservation is released once nothing runs there. */
function settled(
  draft: Draft,
  told: VirtualMachine,
  before: EngineReport | undefined,
): VirtualMachine {
  const { stamp, state } = draft
  const { engine } = told.status
  const isWanted = wantsPlace(told.spec) && (engine || told.meta.deletionRequestedAt === undefined)
  if (!isWanted && !isOnHost(told))
    return withoutPlace(state, endMove(draft, told, 'Failed', 'it has stopped'), stamp.now)
  const machine = followMove(draft, told, before)
  const { node } = machine.status
  const runsOn = engine?.phase === 'Running' ? engine.node : ''
  if (runsOn !== node && isOnline(state, runsOn)) return foundOn(state, machine, runsOn, stamp.now)
  const isAnew = !isOnHost(machine) || engine?.startedAt !== before?.startedAt
  return isAnew ? withOwnRoom(state, machine, stamp.now) : withTruth(state, machine, stamp.now)
}

/**
 * The VM on a node that the scheduler did not choose: it reserves capacity there even if it does
 * not fit.
 */
function foundOn(
  state: StateView,
  machine: VirtualMachine,
  node: string,
  now: number,
): VirtualMachine {
  const placement = placeThere(state, machine, node)
  if (placement) return withPlace(state, machine, placement, now)
  const reserved = plainRoom(state, machine)
  return withPlace(state, machine, { node, reserved, standbyNode: '' }, now)
}

function tell(draft: Draft, before: VirtualMachine, after: VirtualMachine): void {
  const subject = `vm/${after.meta.name}`
  const { engine, node, phase } = after.status
  const from = before.status.node
  if (from !== '' && node === '') sayHalted(draft, subject, from)
  if (from !== '' && node !== '' && node !== from)
    draft.event('Normal', 'VirtualMachineMoved', subject, `from ${from} to ${node}`)
  if (phase !== 'Failed' && hasCrashed(after) && !hasCrashed(before))
    draft.event('Warning', 'VirtualMachineCrashed', subject, engine!.message)
  if (phase === before.status.phase || !engine) return
  if (phase === 'Running' && before.status.phase !== 'Migrating')
    draft.event('Normal', 'VirtualMachineRunning', subject, `on ${node}`)
  if (phase === 'Failed')
    draft.event('Warning', 'VirtualMachineFailed', subject, engine.message || 'the guest shut down')
}

function hasCrashed({ status }: VirtualMachine): boolean {
  return status.engine?.message.startsWith('crashed') ?? false
}
