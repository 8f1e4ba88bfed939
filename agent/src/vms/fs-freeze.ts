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
  /** Holds them until the function that it returns is called; never raises. */
  hold(uids: readonly string[]): Promise<() => void>
  holds(uid: string): boolean
}

/** How long a snapshot waits for a guest; after that it is as after a loss of power. */
const ANSWER_MS = 10_000
/** Longest time that a guest stands still once it does. */
const STILL_MS = 15_000

/** Starts with no guest frozen. */
export function createFreezer(options: FreezerOptions): Freezer {
  const { clock, libvirt, log, records, onNews, run, signal } = options
  const holders = new Set<ReadonlySet<string>>()
  const holds = (uid: string) => [...holders].some((uids) => uids.has(uid))

  async function freeze(uid: string): Promise<void> {
    const [observed, record] = await Promise.all([libvirt.look(uid, signal), records.read(uid)])
    // The migration target would not know that the guest is frozen.
    if (observed?.power.is !== 'Running' || record.leaving || !holds(uid)) return

    if (observed.hasAgent && !record.isFrozen) {
      await records.write(uid, { ...record, isFrozen: true })
      await libvirt.call(signal, 'domfsfreeze', uid)
    }

    await flushFirmware(uid, options)
  }

  return {
    holds,
    async hold(vms) {
      const uids = new Set(vms)
      holders.add(uids)

      const frozen = vms.map((uid) =>
        run(uid, () => freeze(uid)).catch((err) =>
          log.warn({ item: uid, err }, 'a guest does not hold its file systems for a snapshot'),
        ),
      )

      const waiting = new AbortController()
      const late = sleep(clock, ANSWER_MS, waiting.signal).catch(() => undefined)
      await Promise.race([Promise.all(frozen), late])
      waiting.abort()

      const release = () => {
        timer.cancel()
        holders.delete(uids)
        for (const uid of uids) onNews(uid)
      }

      const timer = clock.after(STILL_MS, release)
      return release
    },
  }
}

/** Writes a running guest's newest TPM and UEFI state to its volume. Needs the VM's lock. */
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
