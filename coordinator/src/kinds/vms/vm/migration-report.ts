/** Ends a VM's migration when its engine reports the result. */
import type { EngineReport, VirtualMachine } from '@keelson/shared/model'
import type { Draft, StateView, VmRecord } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { LIBVIRT } from './libvirt.ts'
import { liveMigrationTarget } from './migratability.ts'
import { asMigrated, endMigration } from './migration.ts'
import { relayRemark } from './migration-relay.ts'
import { hasGuest } from './phase.ts'
import { tryPlaceVmOnNode, withPlacement } from './place.ts'

/** Matches the messages of a paused or suspended guest, which its agent does not migrate. */
const PAUSED_OR_SUSPENDED = /(^|: )paused |has suspended itself/

/**
 * Updates a migration from the engine's latest report. A guest that has stopped meanwhile starts on
 * the target.
 */
export function applyMigrationReport(
  draft: Draft,
  vm: VmRecord,
  previousReport: EngineReport | undefined,
): VirtualMachine {
  const { engine, targetNode } = vm.status
  if (targetNode === '') return vm

  if (vm.diskMoves) {
    return engine?.phase === 'Running' ? vm : endMigration(draft, vm, 'Failed', 'it has stopped')
  }

  const runsOnTarget = engine?.phase === 'Running' && engine.node === targetNode
  const hasStopped = !hasGuest(vm) && engine?.phase !== 'Failed'
  if (hasStopped && wasLiveMigration(draft.state, vm)) {
    const message = `the guest stopped on ${vm.status.node} during its live migration; the VM is now on ${targetNode}`
    endMigration(draft, vm, 'Failed', message)
    return placedOnTarget(draft, vm)
  }

  if (runsOnTarget || hasStopped) return completeMigration(draft, vm)

  const failure = engine && whyMigrationFailed(draft.state, vm, engine, previousReport)
  return failure === undefined ? vm : endMigration(draft, vm, 'Failed', failure)
}

/** Whether the guest was meant to keep running, as opposed to restarting on the target. */
function wasLiveMigration(state: StateView, { meta }: VirtualMachine): boolean {
  const stored = state.virtualMachines.get(meta.name)
  // A VM that was still starting had no guest to lose.
  if (!stored || stored.status.engine?.phase === 'Starting') return false

  return liveMigrationTarget(state, stored) !== undefined
}

function whyMigrationFailed(
  state: StateView,
  { status }: VirtualMachine,
  { message, name, node, phase }: EngineReport,
  previousReport: EngineReport | undefined,
): string | undefined {
  if (phase === 'Failed') return message || 'its guest has shut down'
  if (phase !== 'Running') return undefined
  if (node !== status.node) return isOnline(state, node) ? `it runs on ${node}` : undefined
  if (previousReport?.phase === 'Migrating') return message || undefined

  // An agent's message can predate the migration. Agents report a failed migration by its ID
  // instead; see `recordMigrationFailure`.
  if (name === LIBVIRT && !PAUSED_OR_SUSPENDED.test(message)) return undefined

  // An unchanged message is from before the migration, so it does not indicate a failure.
  return previousReport?.message === message ? undefined : message || undefined
}

/** Ends the operation as Succeeded, and returns the VM placed on its target. */
function completeMigration(draft: Draft, vm: VirtualMachine): VirtualMachine {
  const { node: from, targetNode: to } = vm.status
  const remark = relayRemark(draft, vm.meta.name)
  endMigration(draft, vm, 'Succeeded', `moved from ${from} to ${to}${remark}`)
  return placedOnTarget(draft, vm)
}

function placedOnTarget({ stamp, state }: Draft, vm: VirtualMachine): VirtualMachine {
  const to = vm.status.targetNode
  const migrated = asMigrated(vm)
  const { standbyNode = '' } = tryPlaceVmOnNode(state, migrated, to) ?? {}
  const { reserved } = migrated.status
  return withPlacement(state, migrated, { node: to, reserved, standbyNode }, stamp.now)
}
