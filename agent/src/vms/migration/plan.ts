/**
 * Plans a node's steps in a live migration. Only one node may run the VM: the source until it
 * confirms that its libvirt no longer has the guest, then the target. Without that confirmation,
 * the target discards its copy. Pure.
 */

import type { DomainPowerState, ObservedDomain } from '../libvirt/index.ts'
import type { VmPlan, VmPlanInput } from '../plan-context.ts'
import type { VmRunRecord } from '../records.ts'

/** A VM that arrived despite a cancellation keeps running this long, for a coordinator to learn. */
const TAKEOVER_GRACE_MS = 600_000
const RECHECK_MS = 2_000

/**
 * Plans this node's next step as the source or target of a VM's live migration. Returns undefined
 * if no migration needs anything, so that the regular VM planner decides.
 */
export function planMigration(input: VmPlanInput): VmPlan | undefined {
  const { record, order: migrationRequest, observed, wanted } = input
  const isUnmanagedDomain = observed && !observed.metadata
  if (isUnmanagedDomain) return undefined

  // If this node is the target, the plan depends on whether the source has handed the VM over.
  if (record.arrival) {
    const isHandedOver = record.arrival.takenAt !== undefined
    const targetPlan = isHandedOver ? planAfterTakeover(input) : planBeforeTakeover(input)
    if (targetPlan) return targetPlan
  }

  // The VM no longer belongs on this node. Once its domain is gone, delete its record.
  if (!wanted) {
    const hasLeftoverRecord = !observed && Object.keys(record).length > 0
    return hasLeftoverRecord ? { ...pending('Stopping', ''), step: { type: 'Forget' } } : undefined
  }

  // The coordinator has made this node the target, but the VM has not arrived yet.
  if (migrationRequest?.role === 'Arrives') {
    return pending('Arriving', `migrating from ${migrationRequest.peer.node}`)
  }

  return planOutgoing(input)
}

/**
 * Plans for the target node of a live migration before the handover, while the source still owns
 * the VM. Waits as long as the handover may come, and then destroys the paused local copy. Returns
 * undefined if there is no such copy.
 */
function planBeforeTakeover({
  isIncoming: isSourceInContact,
  record,
  now,
  order: migrationRequest,
  observed,
}: VmPlanInput): VmPlan | undefined {
  const waiting = pending('Arriving', `migrating from ${record.arrival?.from}`)
  if (migrationRequest?.role === 'Arrives') {
    // The coordinator still requests the migration, so wait until its deadline.
    const deadline = migrationRequest.until ?? Number.POSITIVE_INFINITY
    if (now < deadline) return { ...waiting, nextAt: deadline }
  } else if (isSourceInContact) {
    // The migration was cancelled, but the source may hand the VM over all the same.
    return { ...waiting, nextAt: now + RECHECK_MS }
  }

  // Before the handover, a migrated copy is always paused. A running domain must come from a later
  // regular start that is not recorded yet, so it is left alone.
  if (observed?.power.is !== 'Paused') return undefined
  return {
    ...pending('Stopping', 'removing an unused migration copy'),
    step: { type: 'SwitchOff' },
  }
}

/**
 * Plans for the target node of a live migration after the handover. This node now owns the VM, but
 * its desired state may not say so yet. Returns undefined to leave the VM to the regular planner.
 */
function planAfterTakeover(input: VmPlanInput): VmPlan | undefined {
  const { isDeleted, record, now, order: migrationRequest, observed, wanted } = input
  const power = observed?.power.is
  // Resume a guest that is still paused from the migration. If an I/O error paused it, it has
  // already run here, and resuming would only pause it again.
  if (observed?.power.is === 'Paused' && observed.power.by !== 'Disk') {
    return { ...pending('Arriving', ''), step: { type: 'TakeOver' } }
  }

  const running: VmPlan = { phase: 'Ready', state: 'Running', message: '' }

  // Until the coordinator has learned of the handover, only report the VM as running.
  const isMigrationStillRequested = migrationRequest?.role === 'Arrives'
  if (isMigrationStillRequested) return running

  // The desired state now places the VM here, so record it as an ordinary running VM.
  const isPoweredOn = power !== undefined && power !== 'Off'
  if (wanted) return isPoweredOn ? { ...running, step: { type: 'NoteStart' } } : undefined

  // The VM arrived although its migration was cancelled. This is its only instance, so keep it
  // running for a grace period, in which the coordinator can learn where it is.
  const graceEndsAt = (record.arrival?.takenAt ?? 0) + TAKEOVER_GRACE_MS
  if (!isPoweredOn || isDeleted || now >= graceEndsAt) return undefined
  return { ...running, message: `migrated from ${record.arrival?.from}`, nextAt: graceEndsAt }
}

/** Plans for a live migration's source node; undefined leaves the VM to the regular planner. */
function planOutgoing(input: VmPlanInput): VmPlan | undefined {
  const { outgoing, observed } = input
  if (outgoing?.is === 'UnderWay') return migrating(outgoing.message)
  if (observed && observed.power.is !== 'Off') return planActiveOnSource(input, observed.power)
  return planInactiveOnSource(input)
}

/**
 * Plans for a VM that is still active on the source node of a live migration, while no transfer is
 * running. Cleans up after a failed transfer, or else starts the requested migration.
 */
function planActiveOnSource(input: VmPlanInput, power: DomainPowerState): VmPlan | undefined {
  // The target is recorded before a transfer. As the VM is still here, that transfer has failed.
  const { leaving: attemptedTarget } = input.record
  if (attemptedTarget) {
    // libvirt pauses the guest for the switchover. A pause for any other reason is not undone here.
    const isLeftPaused = power.is === 'Paused' && power.by === 'Libvirt'
    if (isLeftPaused) {
      return { ...migrating('resuming on the source node'), step: { type: 'Resume' } }
    }

    // Recording the VM as running here ("NoteStart") erases the attempt from its record.
    const isRequestWithdrawn = !input.order
    if (isRequestWithdrawn) return { ...pending('Running', ''), step: { type: 'NoteStart' } }
  }

  return power.is === 'Running' ? planMigrationStart(input) : undefined
}

/**
 * Plans to start a running VM's live migration to another node; undefined if the coordinator has
 * requested none. A migration that has already failed is reported instead of being retried.
 */
function planMigrationStart(input: VmPlanInput): VmPlan | undefined {
  const { isHeld: isFrozenForSnapshot, outgoing: lastAttempt, order: request } = input

  // The role "Leaves" makes this node the migration's source.
  if (request?.role !== 'Leaves') return undefined

  const { id, peer } = request
  if (lastAttempt?.is === 'GivenUp') {
    return { phase: 'Ready', state: 'Running', message: lastAttempt.message, gaveUp: id }
  }

  if (isFrozenForSnapshot) return migrating('waiting for a snapshot to finish')
  return { ...migrating(`migrating to ${peer.node}`), step: { type: 'Depart', peer, id } }
}

/**
 * Plans for the source node of a live migration when the VM is no longer active there, because it
 * has either been transferred or stopped. Returns undefined to leave the VM to the regular planner.
 */
function planInactiveOnSource(input: VmPlanInput): VmPlan | undefined {
  const { outgoing: lastAttempt, record, order: request, observed } = input
  const { leaving: target } = record
  const isTransferred = target !== undefined && hasMigratedAway(observed, record)

  // The migration has ended with the VM still assigned to this node. If the guest had already left,
  // delete the record of that transfer, so that the regular planner can start the VM here again.
  if (!request) {
    return isTransferred ? { ...pending('Starting', ''), step: { type: 'Forget' } } : undefined
  }

  // The target has confirmed that it runs the VM. Report that to the coordinator.
  if (isTransferred && lastAttempt?.is === 'Arrived') {
    return { ...migrating(lastAttempt.message), movedTo: target.node }
  }

  // The target has yet to confirm. Repeating the "Depart" step continues with the handover.
  const hasHandoverFailed = lastAttempt?.is === 'Lost'
  if (isTransferred && !hasHandoverFailed) {
    // Only a "Leaves" request has a migration ID.
    const id = request.role === 'Leaves' ? request.id : ''
    return { ...migrating(`left for ${target.node}`), step: { type: 'Depart', peer: target, id } }
  }

  // The VM stopped here, or its handover failed. While this node is still told to migrate the VM
  // away ("Leaves"), report it as stopped. Otherwise it must wait for the peer before it starts.
  if (request.role === 'Leaves') {
    return { phase: 'Ready', state: 'Stopped', message: 'stopped before the migration finished' }
  }

  return pending('Starting', `waiting for ${request.peer.node} to release the VM`)
}

/**
 * Whether a migrating VM has left this node. It has if libvirt no longer knows the domain, or if
 * the domain is off and either libvirt or the agent's record attributes that to the migration.
 */
export function hasMigratedAway(
  observed: ObservedDomain | undefined,
  { hasLeft = false }: VmRunRecord,
): boolean {
  return (
    observed === undefined ||
    (observed.power.is === 'Off' && (observed.power.why === 'Moved' || hasLeft))
  )
}

function migrating(message: string): VmPlan {
  return { phase: 'Ready', state: 'Migrating', message }
}

function pending(state: VmPlan['state'], message: string): VmPlan {
  return { phase: 'Pending', state, message }
}
