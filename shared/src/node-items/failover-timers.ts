/** The timers of self-fencing and failover, on which the coordinator and the nodes must agree. */

/** The default of the setting `vm.failover-after`. */
export const DEFAULT_FAILOVER_AFTER_MS = 30_000

/** DRBD's `ping-int` for volumes with quorum, unless their storage class sets it. */
export const QUORUM_PING_SECONDS = 2

/** An agent's gRPC keepalive detects a dead coordinator session within this time. */
export const SESSION_DETECTION_MS = 8_000

/** How often a node's watchdog checks its VMs. */
export const WATCHDOG_TICK_MS = 1_000

/** Capability of nodes that self-fence their VMs even if the agent is dead. */
export const WATCHDOG_SERVICE_CAPABILITY = 'watchdog-service'

/** Capability of agents that apply `countdownLeadMs` and `QUORUM_PING_SECONDS`; 0.5.0 does not. */
export const EARLY_COUNTDOWN_CAPABILITY = 'early-countdown'

/**
 * How long a VM may run without quorum on an isolated node. The last third of the failover delay
 * allows for the node noticing the outage later than its peers.
 */
export function selfFenceAfterMs(failoverAfterMs: number = DEFAULT_FAILOVER_AFTER_MS): number {
  return Math.floor((failoverAfterMs * 2) / 3)
}

/**
 * How much of the self-fencing timeout can pass while the node still has a coordinator. A node may
 * notice the loss of its session long after it was marked Offline, and a countdown that began only
 * then would delay every failover. The rest of the timeout covers a restart of the agent.
 */
export function countdownLeadMs(timeoutMs: number): number {
  return Math.min(10_000, Math.floor(timeoutMs / 2))
}
