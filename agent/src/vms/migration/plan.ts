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

/** Plans for a migrating or migrated VM; undefined if the migration needs nothing. */
export function planMigration(input: VmPlanInput): VmPlan | undefined {
  const { record, order, observed, wanted } = input
  if (observed && !observed.metadata) return undefined

  if (record.arrival) {
    const plan =
      record.arrival.takenAt === undefined ? planBeforeTakeover(input) : planAfterTakeover(input)
    if (plan) return plan
  }

  if (!wanted) {
    const hasLeftoverRecord = !observed && Object.keys(record).length > 0
    return hasLeftoverRecord ? { ...pending('Stopping', ''), step: { type: 'Forget' } } : undefined
  }

  if (order?.role === 'Arrives') return pending('Arriving', `migrating from ${order.peer.node}`)
  return planOutgoing(input)
}

/** This node may have a copy of a VM that another node still owns. */
function planBeforeTakeover({
  isIncoming,
  record,
  now,
  order,
  observed,
}: VmPlanInput): VmPlan | undefined {
  const until = order?.role === 'Arrives' ? (order.until ?? Number.POSITIVE_INFINITY) : undefined
  const isStillExpected = until === undefined ? isIncoming : now < until
  if (isStillExpected) {
    return {
      ...pending('Arriving', `migrating from ${record.arrival?.from}`),
      nextAt: until ?? now + RECHECK_MS,
    }
  }

  // A migration copy is always paused. A running domain is a later start that is not yet recorded.
  if (observed?.power.is !== 'Paused') return undefined
  return {
    ...pending('Stopping', 'removing an unused migration copy'),
    step: { type: 'SwitchOff' },
  }
}

/** This node owns the VM, but the desired state may not reflect that yet. */
function planAfterTakeover(input: VmPlanInput): VmPlan | undefined {
  const { isDeleted, record, now, order, observed, wanted } = input
  const power = observed?.power.is
  // A guest that an I/O error has paused has run here, and resuming it would only pause it again.
  if (observed?.power.is === 'Paused' && observed.power.by !== 'Disk') {
    return { ...pending('Arriving', ''), step: { type: 'TakeOver' } }
  }

  const running: VmPlan = { phase: 'Ready', state: 'Running', message: '' }
  if (order?.role === 'Arrives') return running

  const isPoweredOn = power !== undefined && power !== 'Off'
  if (wanted) return isPoweredOn ? { ...running, step: { type: 'NoteStart' } } : undefined

  const nextAt = (record.arrival?.takenAt ?? 0) + TAKEOVER_GRACE_MS
  if (!isPoweredOn || isDeleted || now >= nextAt) return undefined
  return { ...running, message: `migrated from ${record.arrival?.from}`, nextAt }
}

/** Plans the source node's side, both while the domain is active and after it has left. */
function planOutgoing({
  isHeld,
  outgoing,
  record,
  order,
  observed,
}: VmPlanInput): VmPlan | undefined {
  const { leaving } = record
  if (outgoing?.is === 'UnderWay') return migrating(outgoing.message)

  if (observed && observed.power.is !== 'Off') {
    const { power } = observed
    if (power.is === 'Paused' && power.by === 'Libvirt' && leaving) {
      return { ...migrating('resuming on the source node'), step: { type: 'Resume' } }
    }

    if (!order) return leaving && { ...pending('Running', ''), step: { type: 'NoteStart' } }
    if (order.role !== 'Leaves' || power.is !== 'Running') return undefined

    const { id, peer } = order
    if (outgoing?.is === 'GivenUp') {
      return { phase: 'Ready', state: 'Running', message: outgoing.message, gaveUp: id }
    }

    if (isHeld) return migrating('waiting for a snapshot to finish')
    return { ...migrating(`migrating to ${peer.node}`), step: { type: 'Depart', peer, id } }
  }

  const hasLeft = leaving !== undefined && hasMigratedAway(observed, record)
  if (!order) return hasLeft ? { ...pending('Starting', ''), step: { type: 'Forget' } } : undefined

  // The VM is fully transferred to the target node, and awaits the handover.
  if (hasLeft && outgoing?.is === 'Arrived') {
    return { ...migrating(outgoing.message), movedTo: leaving.node }
  }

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

function migrating(message: string): VmPlan {
  return { phase: 'Ready', state: 'Migrating', message }
}

function pending(state: VmPlan['state'], message: string): VmPlan {
  return { phase: 'Pending', state, message }
}
