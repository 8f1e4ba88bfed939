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

/** Returns when the disk has a mirror job to the target's device that is ready to pivot. */
export async function prepareSparsePivot(
  { clock, disk, disks, libvirt, servers, targetPath, uid }: SparseSwitch,
  signal: AbortSignal,
): Promise<void> {
  const jobs = blockJobsOf(libvirt, uid, disk.target, signal)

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
    if (!progress) throw jobEnded()
    return progress.done === progress.total
  }

  async function isReadyToPivot(): Promise<boolean> {
    const observed = await libvirt.inspect(uid, signal)
    // If the guest ran between the end of the first job and the overlay, no job copied its writes.
    if (observed?.power.is !== 'Paused') {
      throw new KeelsonError('ABORTED', 'the VM was resumed or stopped during the switch')
    }

    const mirror = observed.disks.find(({ target }) => target === disk.target)?.mirror
    if (!mirror) throw jobEnded()
    return mirror === 'Ready'
  }

  function jobEnded(): KeelsonError {
    const why = servers.stateOf(uid)?.error ?? 'QEMU has ended the copy; check the old pool'
    return new KeelsonError('ABORTED', why)
  }

  // The overlay comes last, so it proves to a restarted agent that the target is complete.
  if (!disk.hasOverlay) {
    // libvirt does not report an error in a job that it is ending, so nothing may be left to copy.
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
