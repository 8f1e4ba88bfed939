/**
 * Plans self-fencing: decides from local knowledge whether this node may run a VM. The desired
 * state may be stale while the coordinator is unreachable, so the DRBD peers of the VM's volumes
 * decide instead. Pure.
 */
import { DEFAULT_FAILOVER_AFTER_MS, SESSION_DETECTION_MS } from '@keelson/shared/node-items'
import type { RunPermission, VmPlan, VmPlanInput } from './plan-context.ts'

const RECHECK_MS = 1_000

/**
 * For this long after a failover, the old node cannot have restarted the guest. It waits for at
 * least the default delay, part of which may have passed while its peers' reports were in transit.
 */
const PROMPT_TAKEOVER_MS = DEFAULT_FAILOVER_AFTER_MS - SESSION_DETECTION_MS

/** The exit reason of a self-fenced VM. */
export const FENCED = 'self-fenced: its node had neither quorum nor a coordinator'

/** Reports a VM that will be fenced, and has libvirt destroy one that the watchdog has missed. */
export function planWatchdog({
  isFenced,
  now,
  permission,
  observed,
}: VmPlanInput): VmPlan | undefined {
  if (permission?.peerVerdict !== 'Refused' || !observed?.metadata || observed.power.is === 'Off') {
    return undefined
  }

  // A coordinator sees the loss of quorum itself, and removes the VM if it can run elsewhere.
  if (permission.isCoordinatorConnected) return undefined

  const message = `volume ${permission.volume} has no quorum on the VM's node`
  const plan = { phase: 'Pending', state: 'Running', message } as const
  if (!isFenced) return { ...plan, nextAt: now + RECHECK_MS }
  return { ...plan, step: { type: 'Abandon', why: FENCED } }
}

/** The plan for a stopped VM that may not start yet; undefined if it may. */
export function planWait(input: VmPlanInput): VmPlan | undefined {
  const { bootId, record, now, permission } = input
  if (!permission) return undefined

  const isFirstStartSinceBoot = record.bootId !== bootId
  const message =
    whyStartBlocked(permission, isFirstStartSinceBoot) ?? whyMayRunElsewhere(permission, input)
  if (message === undefined) return undefined
  return { phase: 'Pending', state: 'Starting', message, nextAt: now + RECHECK_MS }
}

/**
 * After a failover, the VM is in two nodes' desired state until the old node reaches a coordinator.
 * DRBD promotes only one node at a time, but the other node's guest runs until it is self-fenced.
 * If such a guest may exist, this node must be Primary for the failover delay before a start.
 */
function whyMayRunElsewhere(
  {
    heldSince = Number.POSITIVE_INFINITY,
    isCoordinatorConnected,
    quorumVolumes = [],
  }: RunPermission,
  { now, wanted }: VmPlanInput,
): string | undefined {
  if (quorumVolumes.length === 0 || !wanted) return undefined

  const { failover, takeover } = wanted

  const isLateTakeover = takeover !== undefined && heldSince > takeover.at + PROMPT_TAKEOVER_MS
  if (isCoordinatorConnected && !isLateTakeover) return undefined

  const delayMs = Math.max(
    DEFAULT_FAILOVER_AFTER_MS,
    failover?.afterMs ?? 0,
    takeover?.delayMs ?? 0,
  )
  if (now >= heldSince + delayMs) return undefined
  return `waiting ${delayMs / 1_000} s, so that another node that may run the VM can self-fence`
}

function whyStartBlocked(
  { after, peerVerdict, isCoordinatorConnected, secondary, volume }: RunPermission,
  isFirstStartSinceBoot: boolean,
) {
  if (peerVerdict === 'Refused') {
    return `waiting for volume ${volume} to have quorum on the VM's node`
  }

  // While this node was off, it may have been fenced and the VM started elsewhere.
  if (isFirstStartSinceBoot && peerVerdict === 'Unknown' && !isCoordinatorConnected) {
    return `may have failed over: waiting for a coordinator or the peers of volume ${volume}`
  }

  // A node that rejoins after a failover has quorum, but the VM's new node is Primary.
  if (secondary) return `waiting for volume ${secondary} to become Primary on the VM's node`
  if (!isFirstStartSinceBoot) return undefined
  return after && `starts after ${after}, whose priority is higher`
}
