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

/**
 * Plans the self-fencing of an active VM on an isolated node, which has lost both the coordinator
 * and DRBD quorum on one of the VM's volumes. Returns undefined for any other VM.
 *
 * Until the self-fencing timeout expires (`isFenced`), the plan only reports the problem. Then it
 * powers the VM off through libvirt ("Abandon"), in case the watchdog's kill missed it.
 */
export function planWatchdog({
  isFenced,
  now,
  permission,
  observed,
}: VmPlanInput): VmPlan | undefined {
  const lacksQuorum = permission?.peerVerdict === 'Refused'
  const isActiveManagedVm = observed?.metadata && observed.power.is !== 'Off'
  if (!lacksQuorum || !isActiveManagedVm) return undefined

  // A coordinator sees the loss of quorum itself, and removes the VM if it can run elsewhere.
  if (permission.isCoordinatorConnected) return undefined

  const message = `volume ${permission.volume} has no quorum on the VM's node`
  const plan = { phase: 'Pending', state: 'Running', message } as const
  if (!isFenced) return { ...plan, nextAt: now + RECHECK_MS }
  return { ...plan, step: { type: 'Abandon', why: FENCED } }
}

/**
 * Returns a plan that delays a stopped VM's start and reports why, or undefined if it may start.
 * `permission` has the facts to check: DRBD quorum and roles, coordinator contact and start order.
 */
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
 * Returns why a VM's start must wait for another node to self-fence, or undefined if it need not.
 *
 * After a failover, a partitioned node may still run the VM until its watchdog kills the guest. To
 * give that watchdog time, this node must first be DRBD Primary with quorum for the whole failover
 * delay. `primarySince` is infinite while this node is not Primary with quorum. A VM that has
 * never needed quorum is not self-fenced, so it does not wait.
 */
function whyMayRunElsewhere(
  {
    heldSince: primarySince = Number.POSITIVE_INFINITY,
    isCoordinatorConnected,
    quorumVolumes = [],
  }: RunPermission,
  { now, wanted }: VmPlanInput,
): string | undefined {
  if (!wanted) return undefined

  const { failover: failoverSettings, takeover: failoverToThisNode } = wanted

  // With a coordinator, the desired state is current, so there is normally no need to wait. The
  // exception is a node that became Primary long after the failover: by then, the old node may have
  // regained quorum and restarted the guest.
  const becamePrimaryLate =
    failoverToThisNode !== undefined && primarySince > failoverToThisNode.at + PROMPT_TAKEOVER_MS
  if (isCoordinatorConnected && !becamePrimaryLate) return undefined

  // The survivor of a pair takes over as the sole copy, without quorum of its own.
  const isSoleCopyTakeover = becamePrimaryLate && Number.isFinite(primarySince)
  if (quorumVolumes.length === 0 && !isSoleCopyTakeover) return undefined

  const delayMs = Math.max(
    DEFAULT_FAILOVER_AFTER_MS,
    failoverSettings?.afterMs ?? 0,
    failoverToThisNode?.delayMs ?? 0,
  )
  if (now >= primarySince + delayMs) return undefined
  return `waiting ${delayMs / 1_000} s, so that another node that may run the VM can self-fence`
}

/**
 * Returns why a stopped VM may not start on this node yet, or undefined if it may. `peerVerdict` is
 * "Refused" if `volume` has no quorum here.
 */
function whyStartBlocked(
  {
    after: higherPriorityVm,
    peerVerdict,
    isCoordinatorConnected,
    replicatedVolumes = [],
    secondary: secondaryVolume,
    startsAfter,
    volume,
  }: RunPermission,
  isFirstStartSinceBoot: boolean,
) {
  // This node may be recorded as powered off, which lets the VM start elsewhere at any moment. Only
  // a session ends that record: the DRBD peers may not have heard of it, and accept this node.
  if (isFirstStartSinceBoot && replicatedVolumes.length > 0 && !isCoordinatorConnected) {
    return 'may have failed over while its node was off: waiting for a coordinator'
  }

  if (peerVerdict === 'Refused') {
    return `waiting for volume ${volume} to have quorum on the VM's node`
  }

  // Quorum is not enough: a node that rejoins after a failover has quorum, while the VM's new node
  // is Primary.
  if (secondaryVolume) {
    return `waiting for volume ${secondaryVolume} to become Primary on the VM's node`
  }

  // No order applies to a restart, which must work without a coordinator.
  if (!isFirstStartSinceBoot) return undefined
  if (startsAfter === '') return 'waiting for its turn in the start order'
  if (startsAfter) return `waiting for ${startsAfter}, which is earlier in the start order`

  return higherPriorityVm && `starts after ${higherPriorityVm}, whose priority is higher`
}
