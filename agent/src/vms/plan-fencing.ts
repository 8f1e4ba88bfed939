/**
 * Plans self-fencing: decides from local knowledge whether this node may run a VM. The desired
 * state may be stale while the coordinator is unreachable, so the DRBD peers of the VM's volumes
 * decide instead. Pure.
 */
import type { RunPermission, VmPlan, VmPlanInput } from './plan-context.ts'

const LOOK_AGAIN_MS = 1_000

/** Why a fenced VM has ended. */
export const FENCED = 'self-fenced: its node had neither quorum nor a coordinator'

/** Reports a VM that will be fenced, and has libvirt destroy one that the watchdog has missed. */
export function planWatchdog({ isFenced, now, right, seen }: VmPlanInput): VmPlan | undefined {
  if (right?.consent !== 'Refused' || !seen?.mark || seen.power.is === 'Off') return undefined
  // A coordinator sees the loss of quorum itself, and removes the VM if it can run elsewhere.
  if (right.isHeard) return undefined

  const message = `volume ${right.volume} has no quorum on the VM's node`
  const plan = { phase: 'Pending', state: 'Running', message } as const
  if (!isFenced) return { ...plan, nextAt: now + LOOK_AGAIN_MS }
  return { ...plan, step: { type: 'Abandon', why: FENCED } }
}

/** The plan for a stopped VM that may not start yet; undefined if it may. */
export function planWait({ bootId, notes, now, right }: VmPlanInput): VmPlan | undefined {
  const message = right && whyNotYet(right, notes.bootId !== bootId)
  if (message === undefined) return undefined
  return { phase: 'Pending', state: 'Starting', message, nextAt: now + LOOK_AGAIN_MS }
}

function whyNotYet(
  { after, consent, isHeard, secondary, volume }: RunPermission,
  isFirst: boolean,
) {
  if (consent === 'Refused') return `waiting for volume ${volume} to have quorum on the VM's node`
  // While this node was off, it may have been fenced and the VM started elsewhere.
  if (isFirst && consent === 'Unknown' && !isHeard)
    return `may have failed over: waiting for a coordinator or the peers of volume ${volume}`
  // A node that rejoins after a failover has quorum, but the VM's new node is Primary.
  if (secondary) return `waiting for volume ${secondary} to become Primary on the VM's node`
  if (!isFirst) return undefined
  return after && `starts after ${after}, whose priority is higher`
}
