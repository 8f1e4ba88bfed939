/**
 * Pauses guests while their unreplicated disks are snapshotted together. QEMU completes and flushes
 * all writes when it pauses. The pause is recorded first, so that a restarted agent ends it.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { PauseLease } from '../reconcile/index.ts'
import { type FreezerOptions, flushFirmware } from './fs-freeze.ts'

/**
 * Pauses the VMs for a snapshot, each for at most `leaseMs`. The returned `resume` ends the pause,
 * and tells whether all VMs stayed paused until then. If any VM cannot be paused, the others are
 * resumed and the error is thrown.
 */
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

/**
 * Pauses one VM, and resolves once it is paused. A background task resumes it when the returned
 * `resume` is called or `leaseMs` has passed. That task holds the VM's lock throughout, so that
 * nothing else starts or resumes the guest meanwhile.
 */
function pauseGuest(uid: string, leaseMs: number, options: FreezerOptions): Promise<PauseLease> {
  const { clock, libvirt, records, onNews: reconcileVm, run: withVmLock, signal } = options

  // The task's signal to the caller that the VM is paused.
  const paused = Promise.withResolvers<PauseLease>()

  // The signal to the task to end the pause: true from the caller, false from the lease timer.
  const released = Promise.withResolvers<boolean>()
  const isRunning = async (): Promise<boolean> =>
    (await libvirt.inspect(uid, signal))?.power.is === 'Running'

  /**
   * Pauses the VM if it is running, waits for the caller's release or the end of the lease, and
   * resumes it. Returns true only if the release came in time and the guest was still not running.
   */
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

    // Tell the caller that the VM is paused, and give it the function that ends the wait below.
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

  // Reconcile the VM afterwards, so that the planner resumes it if the task has failed.
  const pauseResult = withVmLock(uid, pauseUntilReleased).finally(() => reconcileVm(uid))

  // A failure before `paused` resolves rejects this call. A later one rejects only `resume`.
  pauseResult.catch(paused.reject)
  return paused.promise
}
