/**
 * Prepares the pivot to a sparse copy. QEMU has written it over NBD, but the guest must not depend
 * on the agent, and libvirt changes a disk's device only at the end of a mirror job. So while the
 * guest is paused, the disk gets an empty overlay, and a second job copies only that to the device.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { type Clock, sleep } from '@keelson/shared/runtime'
import type { CopyServers } from '../copy-servers.ts'
import type { Libvirt, ObservedVmDisk } from '../libvirt/index.ts'
import { blockJobsOf } from './block-job.ts'

/** A disk of a paused guest, with a mirror that is ready or an overlay from an earlier attempt. */
export interface SparseSwitch {
  readonly uid: string
  readonly disk: ObservedVmDisk
  readonly disks: readonly ObservedVmDisk[]
  readonly targetPath: string
  readonly servers: CopyServers
  readonly libvirt: Libvirt
  readonly clock: Clock
}

const POLL_MS = 10
const TIMEOUT_MS = 60_000

/**
 * Prepares a paused VM's disk to pivot to the target device, which QEMU has so far written through
 * the agent's NBD server.
 *
 * libvirt can pivot only to the destination of a mirror job, and the guest must not depend on the
 * agent. So this ends the NBD mirror, puts an empty overlay on the disk, and mirrors only that
 * overlay directly to the device. It returns when this second job is ready to pivot.
 */
export async function prepareSparsePivot(
  { clock, disk, disks, libvirt, servers, targetPath, uid }: SparseSwitch,
  signal: AbortSignal,
): Promise<void> {
  const jobs = blockJobsOf(libvirt, uid, disk.target, signal)

  /** Polls `isDone` until it is true. Throws on a timeout, or if the NBD server has failed. */
  async function waitUntil(isDone: () => Promise<boolean> | boolean): Promise<void> {
    const deadline = clock.now() + TIMEOUT_MS
    while (!(await isDone())) {
      const error = servers.stateOf(uid)?.error
      if (error !== undefined) throw new KeelsonError('ABORTED', error)

      if (clock.now() > deadline) {
        throw new KeelsonError('DEADLINE_EXCEEDED', 'QEMU did not complete the copy in time')
      }

      await sleep(clock, POLL_MS, signal)
    }
  }

  async function hasCaughtUp(): Promise<boolean> {
    const progress = await jobs.progress()
    if (!progress) throw jobEndedError()
    return progress.done === progress.total
  }

  /** Whether the overlay's mirror job is ready. Throws if it has ended or the VM is not paused. */
  async function isReadyToPivot(): Promise<boolean> {
    const observed = await libvirt.inspect(uid, signal)
    // The guest must stay paused. Writes made after the NBD mirror ended and before the overlay was
    // added would be copied by neither job, and be missing from the target.
    if (observed?.power.is !== 'Paused') {
      throw new KeelsonError('ABORTED', 'the VM was resumed or stopped during the switch')
    }

    const mirror = observed.disks.find(({ target }) => target === disk.target)?.mirror
    if (!mirror) throw jobEndedError()
    return mirror === 'Ready'
  }

  function jobEndedError(): KeelsonError {
    const why = servers.stateOf(uid)?.error ?? 'QEMU has ended the copy; check the old pool'
    return new KeelsonError('ABORTED', why)
  }

  // The overlay is added only after the target is complete. If an interrupted attempt has left an
  // overlay, these steps are therefore already done.
  if (!disk.hasOverlay) {
    // Let the job copy everything first: libvirt would not report an error that occurs while it is
    // ending the job.
    await waitUntil(hasCaughtUp)
    await jobs.end()
    await waitUntil(() => servers.stateOf(uid)?.isFinished === true)
    await jobs.addOverlay(servers.stateOf(uid)!.overlayPath, disks)
  }

  await servers.stop(uid)

  const isMirroringOverlay = disk.hasOverlay && disk.mirror !== undefined
  if (!isMirroringOverlay) await jobs.mirrorOverlay(targetPath)

  await waitUntil(isReadyToPivot)
}
