/**
 * Plans a node's steps in a live migration. Only one node may run the VM: the source until it
 * confirms that its libvirt no longer has the guest, then the target. Without that confirmation,
 * the target discards its copy. Pure.
 */

import type { ObservedDomain } from '../libvirt/index.ts'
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
  const { record, order, observed, wanted } = input
  const isUnmanagedDomain = observed && !observed.metadata
  if (isUnmanagedDomain) return undefined

  // This node is the target. `takenAt` is set once the source has handed the VM over.
  if (record.arrival) {
    const plan =
      record.arrival.takenAt === undefined ? planBeforeTakeover(input) : planAfterTakeover(input)
    if (plan) return plan
  }

  // The VM no longer belongs on this node. Once its domain is gone, delete its record.
  if (!wanted) {
    const hasLeftoverRecord = !observed && Object.keys(record).length > 0
    return hasLeftoverRecord ? { ...pending('Stopping', ''), step: { type: 'Forget' } } : undefined
  }

  if (order?.role === 'Arrives') return pending('Arriving', `migrating from ${order.peer.node}`)
  return planOutgoing(input)
}

/**
 * Plans for the target node of a live migration before the handover, while the source still owns
 * the VM. Waits as long as the handover may come, and then destroys the paused local copy. Returns
 * undefined if there is no such copy.
 */
function planBeforeTakeover({
  isIncoming,
  record,
  now,
  order,
  observed,
}: VmPlanInput): VmPlan | undefined {
  // A requested migration is expected until its deadline. A cancelled migration has no deadline,
  // and is expected only while the source is still in contact.
  const deadline = order?.role === 'Arrives' ? (order.until ?? Number.POSITIVE_INFINITY) : undefined
  const isStillExpected = deadline === undefined ? isIncoming : now < deadline
  if (isStillExpected) {
    return {
      ...pending('Arriving', `migrating from ${record.arrival?.from}`),
      nextAt: deadline ?? now + RECHECK_MS,
    }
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
  const { isDeleted, record, now, order, observed, wanted } = input
  const power = observed?.power.is
  // Resume a guest that is still paused from the migration. If an I/O error paused it, it has
  // already run here, and resuming would only pause it again.
  if (observed?.power.is === 'Paused' && observed.power.by !== 'Disk') {
    return { ...pending('Arriving', ''), step: { type: 'TakeOver' } }
  }

  const running: VmPlan = { phase: 'Ready', state: 'Running', message: '' }
  if (order?.role === 'Arrives') return running

  // The desired state now places the VM here, so record it as an ordinary running VM.
  const isPoweredOn = power !== undefined && power !== 'Off'
  if (wanted) return isPoweredOn ? { ...running, step: { type: 'NoteStart' } } : undefined

  // The VM arrived although its migration was cancelled. This is its only instance, so keep it
  // running for a grace period, in which the coordinator can learn where it is.
  const nextAt = (record.arrival?.takenAt ?? 0) + TAKEOVER_GRACE_MS
  if (!isPoweredOn || isDeleted || now >= nextAt) return undefined
  return { ...running, message: `migrated from ${record.arrival?.from}`, nextAt }
}

/**
 * Plans for the source node of a live migration; undefined leaves the VM to the regular planner.
 * `order` is the coordinator's request, `outgoing` the state of the background migration, and
 * `record.leaving` the target node of a transfer that has begun.
 */
function planOutgoing({
  isHeld: isFrozenForSnapshot,
  outgoing,
  record,
  order,
  observed,
}: VmPlanInput): VmPlan | undefined {
  const { leaving } = record
  if (outgoing?.is === 'UnderWay') return migrating(outgoing.message)

  // The VM is still active on this node.
  if (observed && observed.power.is !== 'Off') {
    const { power } = observed

    // A failed transfer has left the guest paused.
    if (power.is === 'Paused' && power.by === 'Libvirt' && leaving) {
      return { ...migrating('resuming on the source node'), step: { type: 'Resume' } }
    }

    // No migration is requested any more. Recording the VM as running here clears `leaving`.
    if (!order) return leaving && { ...pending('Running', ''), step: { type: 'NoteStart' } }
    if (order.role !== 'Leaves' || power.is !== 'Running') return undefined

    const { id, peer } = order
    if (outgoing?.is === 'GivenUp') {
      return { phase: 'Ready', state: 'Running', message: outgoing.message, gaveUp: id }
    }

    if (isFrozenForSnapshot) return migrating('waiting for a snapshot to finish')
    return { ...migrating(`migrating to ${peer.node}`), step: { type: 'Depart', peer, id } }
  }

  // The VM is not active here: it has either migrated or stopped. If no migration is requested any
  // more, only the record of its departure is left to delete.
  const hasLeft = leaving !== undefined && hasMigratedAway(observed, record)
  if (!order) return hasLeft ? { ...pending('Starting', ''), step: { type: 'Forget' } } : undefined

  // The target has taken the VM over, which is reported to the coordinator.
  if (hasLeft && outgoing?.is === 'Arrived') {
    return { ...migrating(outgoing.message), movedTo: leaving.node }
  }

  // The VM is transferred, but the handover is unconfirmed. "Depart" continues with the handover.
  const id = order.role === 'Leaves' ? order.id : ''
  if (hasLeft && outgoing?.is !== 'Lost') {
    return {
      ...migrating(`left for ${leaving.node}`),
      step: { type: 'Depart', peer: leaving, id },
    }
  }

  if (order.role === 'Leaves') {
    return { phase: 'Ready', state: 'Stopped', message: 'stopped before the migration finished' }
  }

  return pending('Starting', `waiting for ${order.peer.node} to release the VM`)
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
