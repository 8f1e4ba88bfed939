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
  const { notes, order, seen, wanted } = situation
  if (seen && !seen.mark) return undefined

  if (notes.arrival) {
    const plan = notes.arrival.takenAt === undefined ? planCopy(situation) : planTaken(situation)
    if (plan) return plan
  }

  if (!wanted) {
    const isOver = !seen && Object.keys(notes).length > 0
    return isOver ? { ...say('Stopping', ''), step: { type: 'Forget' } } : undefined
  }

  if (order?.role === 'Arrives') return say('Arriving', `migrating from ${order.peer.node}`)
  return planLeaving(situation)
}

/** This node may have a copy of a VM that another node still owns. */
function planCopy({ isComing, notes, now, order, seen }: VmPlanInput): VmPlan | undefined {
  const until = order?.role === 'Arrives' ? (order.until ?? Number.POSITIVE_INFINITY) : undefined
  if (until === undefined ? isComing : now < until) {
    return {
      ...say('Arriving', `migrating from ${notes.arrival?.from}`),
      nextAt: until ?? now + LOOK_AGAIN_MS,
    }
  }

  // One that runs was started here since, and its agent has not noted that yet.
  if (seen?.power.is !== 'Paused') return undefined
  return { ...say('Stopping', 'removing an unused migration copy'), step: { type: 'SwitchOff' } }
}

/** This node owns the VM, but the desired state may not reflect that yet. */
function planTaken(situation: VmPlanInput): VmPlan | undefined {
  const { isDeleted, notes, now, order, seen, wanted } = situation
  const power = seen?.power.is
  // A guest that an I/O error has paused has run here, and resuming it would only pause it again.
  if (seen?.power.is === 'Paused' && seen.power.by !== 'Disk') {
    return { ...say('Arriving', ''), step: { type: 'TakeOver' } }
  }

  const running: VmPlan = { phase: 'Ready', state: 'Running', message: '' }
  if (order?.role === 'Arrives') return running

  const isOn = power !== undefined && power !== 'Off'
  if (wanted) return isOn ? { ...running, step: { type: 'NoteStart' } } : undefined

  const nextAt = (notes.arrival?.takenAt ?? 0) + TAKEN_MS
  if (!isOn || isDeleted || now >= nextAt) return undefined
  return { ...running, message: `migrated from ${notes.arrival?.from}`, nextAt }
}

function planLeaving({ isHeld, journey, notes, order, seen }: VmPlanInput): VmPlan | undefined {
  const { leaving } = notes
  if (journey?.is === 'UnderWay') return moving(journey.message)

  if (seen && seen.power.is !== 'Off') {
    const { power } = seen
    if (power.is === 'Paused' && power.by === 'Libvirt' && leaving) {
      return { ...moving('resuming on the source node'), step: { type: 'Resume' } }
    }

    if (!order) return leaving && { ...say('Running', ''), step: { type: 'NoteStart' } }
    if (order.role !== 'Leaves' || power.is !== 'Running') return undefined

    const { id, peer } = order
    if (journey?.is === 'GivenUp') {
      return { phase: 'Ready', state: 'Running', message: journey.message, gaveUp: id }
    }

    if (isHeld) return moving('waits for a snapshot')
    return { ...moving(`migrating to ${peer.node}`), step: { type: 'Depart', peer, id } }
  }

  const hasLeft = leaving !== undefined && hasMigratedAway(seen, notes)
  if (!order) return hasLeft ? { ...say('Starting', ''), step: { type: 'Forget' } } : undefined

  // The VM is fully transferred to the target node, and awaits the handover.
  if (hasLeft && journey?.is === 'Arrived') {
    return { ...moving(journey.message), movedTo: leaving.node }
  }

  const id = order.role === 'Leaves' ? order.id : ''
  if (hasLeft && journey?.is !== 'Lost') {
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
  seen: ObservedDomain | undefined,
  { hasLeft = false }: VmRunRecord,
): boolean {
  return seen === undefined || (seen.power.is === 'Off' && (seen.power.why === 'Moved' || hasLeft))
}

function moving(message: string): VmPlan {
  return { phase: 'Ready', state: 'Migrating', message }
}

function say(state: VmPlan['state'], message: string): VmPlan {
  return { phase: 'Pending', state, message }
}
