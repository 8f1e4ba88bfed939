/**
 * Plans a node's steps in a live migration. Only one node may run the VM: the source until it
 * confirms that its libvirt no longer has the guest, then the target. Without that confirmation,
 * the target discards its copy. Pure.
 */

import type { ObservedDomain } from '../libvirt/index.ts'
import type { VmPlan, VmPlanInput } from '../plan-context.ts'
import type { VmRunRecord } from '../records.ts'

/** A coordinator has so long to learn of a guest that arrived while it was called back. */
const TAKEN_MS = 600_000
const LOOK_AGAIN_MS = 2_000

/** Plans for a migrating or migrated VM; undefined if the migration needs nothing. */
export function planMigration(situation: VmPlanInput): VmPlan | undefined {
  const { record, order, observed, wanted } = situation
  if (observed && !observed.metadata) return undefined

  if (record.arrival) {
    const plan = record.arrival.takenAt === undefined ? planCopy(situation) : planTaken(situation)
    if (plan) return plan
  }

  if (!wanted) {
    const isOver = !observed && Object.keys(record).length > 0
    return isOver ? { ...say('Stopping', ''), step: { type: 'Forget' } } : undefined
  }

  if (order?.role === 'Arrives') return say('Arriving', `migrating from ${order.peer.node}`)
  return planLeaving(situation)
}

/** This node may have a copy of a VM that another node still owns. */
function planCopy({ isIncoming, record, now, order, observed }: VmPlanInput): VmPlan | undefined {
  const until = order?.role === 'Arrives' ? (order.until ?? Number.POSITIVE_INFINITY) : undefined
  if (until === undefined ? isIncoming : now < until) {
    return {
      ...say('Arriving', `migrating from ${record.arrival?.from}`),
      nextAt: until ?? now + LOOK_AGAIN_MS,
    }
  }

  // One that runs was started here since, and its agent has not noted that yet.
  if (observed?.power.is !== 'Paused') return undefined
  return { ...say('Stopping', 'removing an unused migration copy'), step: { type: 'SwitchOff' } }
}

/** This node owns the VM, but the desired state may not reflect that yet. */
function planTaken(situation: VmPlanInput): VmPlan | undefined {
  const { isDeleted, record, now, order, observed, wanted } = situation
  const power = observed?.power.is
  // A guest that an I/O error has paused has run here, and resuming it would only pause it again.
  if (observed?.power.is === 'Paused' && observed.power.by !== 'Disk') {
    return { ...say('Arriving', ''), step: { type: 'TakeOver' } }
  }

  const running: VmPlan = { phase: 'Ready', state: 'Running', message: '' }
  if (order?.role === 'Arrives') return running

  const isOn = power !== undefined && power !== 'Off'
  if (wanted) return isOn ? { ...running, step: { type: 'NoteStart' } } : undefined

  const nextAt = (record.arrival?.takenAt ?? 0) + TAKEN_MS
  if (!isOn || isDeleted || now >= nextAt) return undefined
  return { ...running, message: `migrated from ${record.arrival?.from}`, nextAt }
}

function planLeaving({
  isHeld,
  outgoing,
  record,
  order,
  observed,
}: VmPlanInput): VmPlan | undefined {
  const { leaving } = record
  if (outgoing?.is === 'UnderWay') return moving(outgoing.message)

  if (observed && observed.power.is !== 'Off') {
    const { power } = observed
    if (power.is === 'Paused' && power.by === 'Libvirt' && leaving) {
      return { ...moving('resuming on the source node'), step: { type: 'Resume' } }
    }

    if (!order) return leaving && { ...say('Running', ''), step: { type: 'NoteStart' } }
    if (order.role !== 'Leaves' || power.is !== 'Running') return undefined

    const { id, peer } = order
    if (outgoing?.is === 'GivenUp') {
      return { phase: 'Ready', state: 'Running', message: outgoing.message, gaveUp: id }
    }

    if (isHeld) return moving('waits for a snapshot')
    return { ...moving(`migrating to ${peer.node}`), step: { type: 'Depart', peer, id } }
  }

  const hasLeft = leaving !== undefined && hasMigratedAway(observed, record)
  if (!order) return hasLeft ? { ...say('Starting', ''), step: { type: 'Forget' } } : undefined

  // The VM is fully transferred to the target node, and awaits the handover.
  if (hasLeft && outgoing?.is === 'Arrived') {
    return { ...moving(outgoing.message), movedTo: leaving.node }
  }

  const id = order.role === 'Leaves' ? order.id : ''
  if (hasLeft && outgoing?.is !== 'Lost') {
    return {
      ...moving(`left for ${leaving.node}`),
      step: { type: 'Depart', peer: leaving, id },
    }
  }

  if (order.role === 'Leaves') {
    return { phase: 'Ready', state: 'Stopped', message: 'stopped before the migration finished' }
  }

  return say('Starting', `waiting for ${order.peer.node} to release the VM`)
}

/** Whether the VM has left this node. libvirt eventually forgets such domains. */
export function hasMigratedAway(
  observed: ObservedDomain | undefined,
  { hasLeft = false }: VmRunRecord,
): boolean {
  return (
    observed === undefined ||
    (observed.power.is === 'Off' && (observed.power.why === 'Moved' || hasLeft))
  )
}

function moving(message: string): VmPlan {
  return { phase: 'Ready', state: 'Migrating', message }
}

function say(state: VmPlan['state'], message: string): VmPlan {
  return { phase: 'Pending', state, message }
}
