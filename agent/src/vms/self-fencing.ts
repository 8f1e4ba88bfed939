/**
 * The agent's part in self-fencing. It renews the lease for the watchdog service, runs a watchdog
 * of its own on the same lease, and records why a fenced VM has stopped.
 */
import {
  SESSION_DETECTION_MS,
  selfFenceAfterMs,
  WATCHDOG_TICK_MS,
} from '@keelson/shared/node-items'
import type { Timer } from '@keelson/shared/runtime'
import type { Environment } from '../reconcile/index.ts'
import { FENCED } from './plan-fencing.ts'
import type { VmRecordStore } from './records.ts'
import type { RunPermissions } from './run-permission.ts'
import { type DesiredVm, specOf } from './spec.ts'
import { type FencingHost, type Lease, type LeasedVm, startWatchdog } from './watchdog/index.ts'

export interface SelfFencingOptions extends Pick<Environment, 'clock' | 'log'> {
  readonly host: FencingHost
  readonly cluster: Environment['cluster']
  readonly permissions: Pick<RunPermissions, 'replicatedVolumesOf'>
  readonly records: VmRecordStore
  /** Queues a task behind the other work on a VM. */
  readonly run: (uid: string, task: () => Promise<void>) => Promise<void>
  readonly onNews: (uid: string) => void
}

/** The self-fencing of an agent. */
export interface SelfFencing {
  /** Publishes the lease. Call it when the desired VMs change, before any of them is planned. */
  renew(): void
  isFenced(uid: string): boolean
  /** The last lease stays in force for the watchdog service. */
  stop(): void
}

/** A longer gap between renewals means that the agent was not running. */
const STALL_MS = 3 * WATCHDOG_TICK_MS

/**
 * Starts the agent's side of self-fencing, which kills a VM when its node has had neither a
 * coordinator nor DRBD quorum for too long. The agent keeps renewing a lease, which lists the VMs
 * and the time of the last coordinator contact. Both an in-process watchdog and the separate
 * watchdog service act on that lease. `vms` is the driver's live map, by UID.
 */
export function createSelfFencing(
  vms: ReadonlyMap<string, { readonly desired: DesiredVm; readonly isForeign?: boolean }>,
  {
    clock,
    cluster,
    host,
    log,
    records,
    onNews: reconcileVm,
    permissions,
    run: withVmLock,
  }: SelfFencingOptions,
): SelfFencing {
  let lease: Lease | undefined
  let stalledAt = Number.NEGATIVE_INFINITY
  let timer: Timer | undefined
  let isPublished = false
  let isStopped = false

  const watchdog = startWatchdog({
    clock,
    log,
    now: host.now,
    readLease: () => lease,
    async volumesWithoutQuorum() {
      const volumes = [...(cluster?.standings() ?? [])]
      const withoutQuorum = volumes.filter(([, { peerVerdict }]) => peerVerdict === 'Refused')
      return new Set(withoutQuorum.map(([name]) => name))
    },
    async kill(uids) {
      const killed = await host.kill(uids)

      // The watchdog marks a VM as fenced only after this returns, and may then repeat the kill.
      const newlyFenced = uids.filter((uid) => !watchdog.isFenced(uid))
      for (const uid of newlyFenced) {
        // Not awaited: the VM's queue may be stuck in a libvirt call.
        recordFenced(uid).catch((err) => log.warn({ err, item: uid }, 'cannot record self-fencing'))
      }

      return killed
    },
  })

  /**
   * Records self-fencing as the VM's exit reason, because libvirt reports the watchdog's kill as a
   * crash. Then triggers a reconcile of the VM.
   */
  async function recordFenced(uid: string): Promise<void> {
    const ended = { at: clock.now(), why: FENCED, isFailure: true }

    await withVmLock(uid, async () => {
      const record = await records.read(uid)
      const hasShutDownCleanly = record.ended?.isFailure === false

      // A recorded failure is overwritten, because it may be the kill, misread as a crash.
      const wasRunning = record.startedAt !== undefined && !hasShutDownCleanly
      if (wasRunning) await records.write(uid, { ...record, ended })
    })
    reconcileVm(uid)
  }

  /**
   * The VMs that the watchdog must guard: the managed VMs with a replicated volume. That includes a
   * sole copy, because the agent may die between the end of its grant and the next lease.
   */
  function leasedVms(): readonly LeasedVm[] {
    return [...vms].flatMap(([uid, { desired, isForeign: isUnmanaged }]) => {
      const volumes = permissions.replicatedVolumesOf(uid)
      const timeoutMs = selfFenceAfterMs(specOf(desired)?.failover?.afterMs)
      return isUnmanaged || volumes.length === 0 ? [] : { uid, volumes, timeoutMs }
    })
  }

  /**
   * Whether the agent can trust its coordinator connection. A long gap since the last lease shows
   * that the agent was stalled. A session that died meanwhile looks open until its keepalive fails,
   * so it is not trusted for `SESSION_DETECTION_MS` after a stall.
   */
  function isConnected(now: number): boolean {
    const hasJustStalled = lease !== undefined && now - lease.writtenAt > STALL_MS
    if (hasJustStalled) stalledAt = now

    // Only tests run without a `cluster`.
    const looksConnected = !cluster || cluster.isCoordinatorConnected() || !!cluster.isOnHold?.()
    return looksConnected && now - stalledAt > SESSION_DETECTION_MS
  }

  /**
   * Writes a new lease for the watchdogs, with the VMs to guard and the time of the last
   * coordinator contact, and schedules the next renewal.
   */
  function renew(): void {
    if (isStopped) return

    timer?.cancel()
    timer = clock.after(WATCHDOG_TICK_MS, renew)

    const now = host.now()
    const previous = lease
    const connectedAt = isConnected(now) ? now : previous?.connectedAt
    lease = { writtenAt: now, connectedAt, vms: leasedVms() }

    // A published lease without VMs need not be rewritten.
    if (isPublished && previous?.vms.length === 0 && lease.vms.length === 0) return

    try {
      host.publish(lease)
      isPublished = true
    } catch (err) {
      const isFirstFailureInARow = isPublished || !previous
      if (isFirstFailureInARow) log.warn({ err }, 'cannot write the lease of the VM watchdog')

      isPublished = false
    }
  }

  return {
    renew,
    isFenced: watchdog.isFenced,
    stop() {
      isStopped = true
      timer?.cancel()
      watchdog.stop()
    },
  }
}
