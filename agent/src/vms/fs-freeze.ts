/**
 * Freezes guest file systems through the QEMU guest agent during a snapshot. The freeze is recorded
 * first, so that a restarted agent thaws them.
 */

import { type Clock, sleep } from '@keelson/shared/runtime'
import type { Environment } from '../reconcile/index.ts'
import type { FirmwareStateStore } from './firmware-state.ts'
import type { Libvirt } from './libvirt/index.ts'
import type { VmRecordStore } from './records.ts'

export interface FreezerOptions extends Pick<Environment, 'log'> {
  readonly libvirt: Libvirt
  readonly records: VmRecordStore
  readonly firmware: FirmwareStateStore
  readonly clock: Clock
  readonly signal: AbortSignal
  /** Runs a task with exclusive access to a VM. */
  readonly run: <T>(uid: string, task: () => Promise<T>) => Promise<T>
  /** Triggers a reconcile of the VM, whose plan thaws it. */
  readonly onNews: (uid: string) => void
}

/** Freezes and thaws guests. */
export interface Freezer {
  /** Freezes the guests until the returned function is called or time runs out. Never throws. */
  hold(uids: readonly string[]): Promise<() => void>
  /** Whether a snapshot currently wants the guest frozen. */
  holds(uid: string): boolean
}

/** How long a snapshot waits for the freeze. Without it, the snapshot is only crash-consistent. */
const FREEZE_TIMEOUT_MS = 10_000
/** The guests are thawed after this time even if the snapshot has not finished. */
const MAX_FROZEN_MS = 15_000

/**
 * Creates the service that freezes guest file systems for snapshots. `hold` freezes VMs, and
 * returns a function that withdraws the request. The VM planner then thaws every frozen guest that
 * no request covers.
 */
export function createFreezer(options: FreezerOptions): Freezer {
  const { clock, libvirt, log, records, onNews: reconcileVm, run: withVmLock, signal } = options
  const freezeRequests = new Set<ReadonlySet<string>>()
  const isFreezeRequested = (uid: string) => [...freezeRequests].some((uids) => uids.has(uid))

  /**
   * Freezes a running guest's file systems if it has a guest agent, and saves its TPM and UEFI
   * state. The freeze is recorded first, so that a restarted node agent thaws the guest.
   */
  async function freeze(uid: string): Promise<void> {
    const [observed, record] = await Promise.all([libvirt.inspect(uid, signal), records.read(uid)])
    // Skip a VM that is migrating away (`leaving`), because its target node would not know that it
    // must thaw the guest. Also skip a request that was withdrawn while it was queued.
    if (observed?.power.is !== 'Running' || record.leaving || !isFreezeRequested(uid)) return

    if (observed.hasAgent && !record.isFrozen) {
      await records.write(uid, { ...record, isFrozen: true })
      await libvirt.call(signal, 'domfsfreeze', uid)
    }

    await flushFirmware(uid, options)
  }

  return {
    holds: isFreezeRequested,
    async hold(uids) {
      const request = new Set(uids)
      freezeRequests.add(request)

      const freezes = uids.map((uid) =>
        withVmLock(uid, () => freeze(uid)).catch((err) =>
          log.warn({ item: uid, err }, 'cannot freeze the file systems of a guest for a snapshot'),
        ),
      )

      // Wait only for a limited time. Without the freeze, the snapshot is still crash-consistent.
      const timeoutControl = new AbortController()
      const timeout = sleep(clock, FREEZE_TIMEOUT_MS, timeoutControl.signal).catch(() => undefined)
      await Promise.race([Promise.all(freezes), timeout])
      timeoutControl.abort()

      // Withdraws the request, and triggers the reconcile that thaws the guests. A timer does so if
      // the snapshot takes too long.
      const release = () => {
        timer.cancel()
        freezeRequests.delete(request)
        for (const uid of request) reconcileVm(uid)
      }

      const timer = clock.after(MAX_FROZEN_MS, release)
      return release
    },
  }
}

/**
 * Saves a running VM's TPM and UEFI state to its firmware volume, if the files' modification stamp
 * has changed since the last save. The caller must hold the VM's lock.
 */
export async function flushFirmware(
  uid: string,
  { firmware, records }: Pick<FreezerOptions, 'firmware' | 'records'>,
): Promise<void> {
  const record = await records.read(uid)
  if (!record.firmware) return

  const stamp = await firmware.stampOf(uid)
  if (stamp === record.firmware.stamp) return

  await firmware.save(uid, record.firmware.volume)
  await records.write(uid, { ...record, firmware: { ...record.firmware, stamp } })
}
