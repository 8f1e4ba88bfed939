/**
 * Pauses guests while their unreplicated disks are snapshotted together. QEMU completes and flushes
 * all writes when it pauses. The pause is recorded first, so that a restarted agent ends it.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { PauseLease } from '../reconcile/index.ts'
import { type FreezerOptions, flushFirmware } from './fs-freeze.ts'

/** Pauses the guests for at most `leaseMs`. If one cannot be paused, none stays paused. */
export async function pauseGuests(
  uids: readonly string[],
  leaseMs: number,
  options: FreezerOptions,
): Promise<PauseLease> {
  const leases: PauseLease[] = []
  const resume = async (): Promise<boolean> =>
    (await Promise.all(leases.map((lease) => lease.resume()))).every(Boolean)

  try {
    for (const uid of uids) leases.push(await pauseGuest(uid, leaseMs, options))
  } catch (error) {
    await resume()
    throw error
  }

  return { resume }
}

/** Holds the VM's lock throughout, so that no step starts or resumes the guest meanwhile. */
function pauseGuest(uid: string, leaseMs: number, options: FreezerOptions): Promise<PauseLease> {
  const { clock, libvirt, records, onNews, run, signal } = options
  const paused = Promise.withResolvers<PauseLease>()
  const released = Promise.withResolvers<boolean>()
  const isRunning = async (): Promise<boolean> =>
    (await libvirt.inspect(uid, signal))?.power.is === 'Running'

  /** Returns whether the guest stayed paused until the caller released it, within the lease. */
  async function pauseUntilReleased(): Promise<boolean> {
    const record = await records.read(uid)
    if (record.leaving) throw new KeelsonError('FAILED_PRECONDITION', 'the VM is migrating')

    const wasRunning = await isRunning()
    if (wasRunning) {
      await records.write(uid, { ...record, isPaused: true })
      await libvirt.call(signal, 'suspend', uid)
      await flushFirmware(uid, options)
    }

    const timer = clock.after(leaseMs, () => released.resolve(false))
    paused.resolve({ resume })

    const isReleasedInTime = await released.promise
    timer.cancel()

    const stayedPaused = !(await isRunning())
    if (wasRunning) {
      if (stayedPaused) await libvirt.call(signal, 'resume', uid)

      await records.write(uid, { ...(await records.read(uid)), isPaused: false })
    }

    return isReleasedInTime && stayedPaused
  }

  function resume(): Promise<boolean> {
    released.resolve(true)
    return pauseResult
  }

  // After a failure, the planner resumes the guest.
  const pauseResult = run(uid, pauseUntilReleased).finally(() => onNews(uid))
  pauseResult.catch(paused.reject)
  return paused.promise
}
