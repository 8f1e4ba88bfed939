/**
 * The rule of self-fencing: a VM is killed when one of its volumes has had no quorum for the whole
 * timeout, and the node has had no coordinator for the later part of it. Either one rules out a
 * failover without this node's cooperation, so neither a control plane outage nor a dead agent
 * stops a VM.
 */
import { countdownLeadMs, WATCHDOG_TICK_MS } from '@keelson/shared/node-items'
import type { Timer } from '@keelson/shared/runtime'
import type { Environment } from '../../reconcile/index.ts'

/** A VM that can fail over on loss of quorum. */
export interface LeasedVm {
  readonly uid: string
  /** The DRBD resources of its volumes. One that needs no quorum never lacks it. */
  readonly volumes: readonly string[]
  readonly timeoutMs: number
}

/** The state that the agent publishes to the watchdog. Times are on the node's monotonic clock. */
export interface Lease {
  readonly writtenAt: number
  /** When the agent was last connected to a coordinator; absent if not since it started. */
  readonly connectedAt?: number | undefined
  readonly vms: readonly LeasedVm[]
}

export interface WatchdogOptions extends Pick<Environment, 'clock' | 'log'> {
  /** The node's monotonic clock, in milliseconds. */
  readonly now: () => number
  readonly readLease: () => Lease | undefined
  /** May fail or hang, which counts as a loss of quorum. */
  readonly volumesWithoutQuorum: () => Promise<ReadonlySet<string>>
  /** Kills the guests, and returns the UIDs of those that had a process. */
  readonly kill: (uids: readonly string[]) => Promise<readonly string[]>
}

export interface Watchdog {
  /** Whether the VM's time has run out, and nothing has renewed it since. */
  isFenced(uid: string): boolean
  stop(): void
}

interface Countdown {
  vm: LeasedVm
  /** When the node last had quorum, or its last coordinator contact less the lead if later. */
  safeAt: number
  /** Set from a loss of quorum until it is stable again, with the time at which quorum returned. */
  outage?: { returnedAt?: number } | undefined
  state: 'Counting' | 'Killing' | 'Dead'
}

/** The coordinator can miss a shorter return of quorum, and go on counting toward a failover. */
const STABLE_MS = 3 * WATCHDOG_TICK_MS

/**
 * Starts the self-fencing loop. Each VM in the agent's lease has a countdown, which restarts
 * whenever the node has DRBD quorum on all of the VM's volumes, and stands at `countdownLeadMs`
 * while it has only a coordinator. When a countdown expires, the VM is killed, because the cluster
 * may be about to restart it on another node.
 */
export function startWatchdog(options: WatchdogOptions): Watchdog {
  const { clock, kill, log, now, readLease, volumesWithoutQuorum } = options
  const startedAt = now()
  let countdowns = new Map<string, Countdown>()
  let query: Promise<void> | undefined
  let hasReadQuorum = false
  let isStopped = false
  let timer: Timer = clock.after(0, run)

  /**
   * Keeps one self-fencing countdown for each VM in the agent's lease, and renews each as of the
   * agent's last coordinator contact.
   */
  function applyLease({ connectedAt, vms, writtenAt }: Lease): void {
    const previous = countdowns
    countdowns = new Map()

    for (const vm of vms) {
      // An existing countdown continues, so an agent restart cannot postpone fencing. A new
      // countdown, as after a watchdog restart, runs from the time at which the lease was written.
      const countdown = previous.get(vm.uid) ?? { vm, safeAt: writtenAt, state: 'Counting' }
      countdown.vm = vm
      if (connectedAt !== undefined) renew(countdown, connectedAt - countdownLeadMs(vm.timeoutMs))

      countdowns.set(vm.uid, countdown)
    }
  }

  /**
   * Queries DRBD, and renews the countdown of each VM whose volumes all have stable quorum. For a
   * VM without quorum, records an outage that has not ended.
   */
  async function renewByQuorum(): Promise<void> {
    // Renew from the start of the query, because a slow result may already be outdated.
    const queriedAt = now()
    const withoutQuorum = await volumesWithoutQuorum()
    hasReadQuorum = true

    for (const countdown of countdowns.values()) {
      const lacksQuorum = countdown.vm.volumes.some((volume) => withoutQuorum.has(volume))

      // An outage without a `returnedAt` time is ongoing.
      if (lacksQuorum) countdown.outage = {}
      else renewOnceStable(countdown, queriedAt)
    }
  }

  /**
   * Starts a DRBD quorum query, which renews the VMs' countdowns, unless one is still running.
   * Waits for it for one tick at most, so that a hung query cannot delay a kill.
   */
  async function checkQuorum(): Promise<void> {
    query ??= renewByQuorum()
      .catch((err) => log.warn({ err }, 'the watchdog cannot read DRBD quorum'))
      .finally(() => {
        query = undefined
      })

    const timeout = Promise.withResolvers<void>()
    const limit = clock.after(WATCHDOG_TICK_MS, timeout.resolve)
    await Promise.race([query, timeout.promise])
    limit.cancel()
  }

  /**
   * Whether the VM must be killed now, because its timeout has passed since `safeAt`.
   */
  function shouldFence({ outage, safeAt, state, vm }: Countdown): boolean {
    // Quorum has just returned, but renews the countdown only once it has lasted for `STABLE_MS`.
    // Hold off long enough for that to happen.
    if (outage?.returnedAt !== undefined && now() < outage.returnedAt + 2 * STABLE_MS) return false

    // If the agent died long ago on a healthy node, `safeAt` is old although the VM is safe. A new
    // watchdog must not kill that VM before it has had time to read the quorum. Until the first
    // reading, the timeout therefore begins no earlier than the watchdog's own start.
    const since = hasReadQuorum ? safeAt : Math.max(safeAt, startedAt)
    return state !== 'Dead' && now() - since >= vm.timeoutMs
  }

  /**
   * Kills the VMs whose countdowns have expired. A VM that still had a process becomes "Killing",
   * and is killed again on the next tick. It becomes "Dead" once no process is found.
   */
  async function fence(due: readonly Countdown[]): Promise<void> {
    const killed = await kill(due.map(({ vm }) => vm.uid))

    for (const countdown of due) {
      const { uid } = countdown.vm
      if (killed.includes(uid) && countdown.state === 'Counting') {
        log.warn({ item: uid }, 'VM killed: this node has neither quorum nor a coordinator')
      }

      countdown.state = killed.includes(uid) ? 'Killing' : 'Dead'
    }
  }

  /**
   * One pass of the watchdog: reads the agent's lease, checks DRBD quorum and kills the VMs whose
   * countdowns have expired. It checks even with a coordinator, to learn when quorum was lost.
   */
  async function tick(): Promise<void> {
    // If the lease is unreadable, the countdowns of the previous lease continue.
    const lease = readLease()
    if (lease) applyLease(lease)

    if (countdowns.size === 0) return

    await checkQuorum()

    const due = [...countdowns.values()].filter(shouldFence)
    if (due.length > 0 && !isStopped) await fence(due)
  }

  async function run(): Promise<void> {
    await tick().catch((err) => log.warn({ err }, 'the watchdog failed to kill a VM'))
    if (!isStopped) timer = clock.after(WATCHDOG_TICK_MS, run)
  }

  return {
    // True in the states "Killing" and "Dead". A VM without a countdown is not fenced.
    isFenced: (uid) => (countdowns.get(uid)?.state ?? 'Counting') !== 'Counting',
    stop() {
      isStopped = true
      timer.cancel()
    },
  }
}

/**
 * Renews a VM's self-fencing countdown because its volumes had quorum at the time `at`. After an
 * outage, quorum must first last for `STABLE_MS`: the coordinator can miss a shorter return of
 * quorum, and go on counting toward a failover.
 */
function renewOnceStable(countdown: Countdown, at: number): void {
  const { outage } = countdown
  if (outage) {
    outage.returnedAt ??= at
    if (at - outage.returnedAt < STABLE_MS) return
  }

  countdown.outage = undefined
  renew(countdown, at)
}

/** Restarts a VM's self-fencing countdown from the time `at`, unless it already starts later. */
function renew(countdown: Countdown, at: number): void {
  if (at <= countdown.safeAt) return

  countdown.safeAt = at
  countdown.state = 'Counting'
}
