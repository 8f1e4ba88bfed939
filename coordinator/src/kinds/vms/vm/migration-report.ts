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
 * Ends the VM's migration if the engine's latest report, already in `vm.status.engine`, shows that
 * it has succeeded or failed. Returns the updated VM. A guest that has stopped is assigned to the
 * target, unless its local disks were still moving.
 */
export function applyMigrationReport(
  draft: Draft,
  vm: VmRecord,
  previousReport: EngineReport | undefined,
): VirtualMachine {
  const { engine, targetNode } = vm.status
  const isMigrating = targetNode !== ''
  if (!isMigrating) return vm

  // The local disks move first. During that stage, the guest only has to keep running.
  if (vm.diskMoves) {
    return engine?.phase === 'Running' ? vm : endMigration(draft, vm, 'Failed', 'it has stopped')
  }

  const runsOnTarget = engine?.phase === 'Running' && engine.node === targetNode

  // A guest that has failed does not count as stopped: it fails the migration at the end.
  const hasStopped = !hasGuest(vm) && engine?.phase !== 'Failed'

  // A live migration should have kept the guest running, so it fails. The VM still changes nodes.
  if (hasStopped && wasLiveMigration(draft.state, vm)) {
    const message = `the guest stopped on ${vm.status.node} during its live migration; the VM is now on ${targetNode}`
    endMigration(draft, vm, 'Failed', message)
    return placedOnTarget(draft, vm)
  }

  // In a migration by restart, stopping on the source is expected, and completes the move.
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

/**
 * Why a migration has failed, judging by the engine's latest and previous reports; undefined if it
 * may still succeed. The caller has already ruled out that the guest runs on the target.
 */
function whyMigrationFailed(
  state: StateView,
  { status }: VirtualMachine,
  { message, name: engineName, node, phase }: EngineReport,
  previousReport: EngineReport | undefined,
): string | undefined {
  if (phase === 'Failed') return message || 'its guest has shut down'
  if (phase !== 'Running') return undefined

  // The guest runs on a third node. That is believed only if the node is online.
  if (node !== status.node) return isOnline(state, node) ? `it runs on ${node}` : undefined

  // The guest still runs on the source, so only the engine's message can indicate a failure.
  if (!message) return undefined

  const wasAborted = previousReport?.phase === 'Migrating'
  if (wasAborted) return message

  // For libvirt, only a paused or suspended guest counts here. Other messages can predate the
  // migration, and agents report real failures by migration ID; see `recordMigrationFailure`.
  if (engineName === LIBVIRT && !PAUSED_OR_SUSPENDED.test(message)) return undefined

  const isNewMessage = previousReport?.message !== message
  return isNewMessage ? message : undefined
}

/** Ends the operation as Succeeded, and returns the VM placed on its target. */
function completeMigration(draft: Draft, vm: VirtualMachine): VirtualMachine {
  const { node: from, targetNode: to } = vm.status
  const remark = relayRemark(draft, vm.meta.name)

  // The returned VM is not used, because it lacks the target that `placedOnTarget` needs.
  endMigration(draft, vm, 'Succeeded', `moved from ${from} to ${to}${remark}`)
  return placedOnTarget(draft, vm)
}

/**
 * The VM assigned to its migration target, with the capacity that was reserved there. The scheduler
 * is asked only to choose a new failover node.
 */
function placedOnTarget({ stamp, state }: Draft, vm: VirtualMachine): VirtualMachine {
  const to = vm.status.targetNode
  const migrated = asMigrated(vm)
  const { standbyNode = '' } = tryPlaceVmOnNode(state, migrated, to) ?? {}
  const { reserved } = migrated.status
  return withPlacement(state, migrated, { node: to, reserved, standbyNode }, stamp.now)
}
