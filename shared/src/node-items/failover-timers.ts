/** The timers of self-fencing and failover, on which the coordinator and the nodes must agree. */

/** The default of the setting `vm.failover-after`. */
export const DEFAULT_FAILOVER_AFTER_MS = 30_000

/** DRBD's `ping-int` for volumes with quorum, unless their storage class sets it. */
export const QUORUM_PING_SECONDS = 3

/** An agent's gRPC keepalive detects a dead coordinator session within this time. */
export const SESSION_DETECTION_MS = 8_000

/** How often a node's watchdog checks its VMs. */
export const WATCHDOG_TICK_MS = 1_000

/** Capability of nodes that self-fence their VMs even if the agent is dead. */
export const WATCHDOG_SERVICE_CAPABILITY = 'watchdog-service'

/**
 * How long a VM may run with neither quorum nor a coordinator. The last third of the failover delay
 * allows for the node noticing the outage later than its peers.
 */
export function selfFenceAfterMs(failoverAfterMs: number = DEFAULT_FAILOVER_AFTER_MS): number {
  return Math.floor((failoverAfterMs * 2) / 3)
}
