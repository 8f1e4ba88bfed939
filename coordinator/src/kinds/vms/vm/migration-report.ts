/** Ends a VM's migration when its engine reports the result. */
import type { EngineReport, VirtualMachine } from '@keelson/shared/model'
import type { Draft, StateView, VmRecord } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { LIBVIRT } from './libvirt.ts'
import { liveMigrationTarget } from './migratability.ts'
import { asMigrated, endMigration } from './migration.ts'
import { relayRemark } from './migration-relay.ts'
import { hasGuest } from './phase.ts'
import { placeRunningVm, withPlacement } from './place.ts'

/** The states of a Running guest in which its agent does not start to migrate it. */
const CANNOT_DEPART = /(^|: )paused |has suspended itself/

/**
 * Updates a migration from the engine's latest report. A guest that has stopped meanwhile starts on
 * the target.
 */
export function applyMigrationReport(
  draft: Draft,
  vm: VmRecord,
  before: EngineReport | undefined,
): VirtualMachine {
  const { engine, targetNode } = vm.status
  if (targetNode === '') return vm

  if (vm.diskMoves) {
    return engine?.phase === 'Running' ? vm : endMigration(draft, vm, 'Failed', 'it has stopped')
  }

  const isThere = engine?.phase === 'Running' && engine.node === targetNode
  const isOff = !hasGuest(vm) && engine?.phase !== 'Failed'
  if (isOff && wasLive(draft.state, vm)) {
    const message = `the guest stopped on ${vm.status.node} during its live migration; the VM is now on ${targetNode}`
    endMigration(draft, vm, 'Failed', message)
    return placedOnTarget(draft, vm)
  }

  if (isThere || isOff) return arrived(draft, vm)

  const why = engine && whyFailed(draft.state, vm, engine, before)
  return why === undefined ? vm : endMigration(draft, vm, 'Failed', why)
}

/** Whether the guest was meant to keep running. It does not if the move is a restart. */
function wasLive(state: StateView, { meta }: VirtualMachine): boolean {
  const stored = state.virtualMachines.get(meta.name)
  // A VM that was still starting had no guest to lose.
  if (!stored || stored.status.engine?.phase === 'Starting') return false

  return liveMigrationTarget(state, stored) !== undefined
}

function whyFailed(
  state: StateView,
  { status }: VirtualMachine,
  { message, name, node, phase }: EngineReport,
  before: EngineReport | undefined,
): string | undefined {
  if (phase === 'Failed') return message || 'its guest has shut down'
  if (phase !== 'Running') return undefined
  if (node !== status.node) return isOnline(state, node) ? `it runs on ${node}` : undefined
  if (before?.phase === 'Migrating') return message || undefined

  // An agent can send a remark before it has seen the migration. It names one that has failed.
  if (name === LIBVIRT && !CANNOT_DEPART.test(message)) return undefined

  // What was said before the migration began is not about the migration.
  return before?.message === message ? undefined : message || undefined
}

/** The VM on its new node. */
function arrived(draft: Draft, vm: VirtualMachine): VirtualMachine {
  const { node: from, targetNode: to } = vm.status
  const remark = relayRemark(draft, vm.meta.name)
  endMigration(draft, vm, 'Succeeded', `moved from ${from} to ${to}${remark}`)
  return placedOnTarget(draft, vm)
}

function placedOnTarget({ stamp, state }: Draft, vm: VirtualMachine): VirtualMachine {
  const to = vm.status.targetNode
  const there = asMigrated(vm)
  const { standbyNode = '' } = placeRunningVm(state, there, to) ?? {}
  const { reserved } = there.status
  return withPlacement(state, there, { node: to, reserved, standbyNode }, stamp.now)
}
