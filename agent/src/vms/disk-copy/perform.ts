/** Performs the steps of a disk copy with libvirt's block copy job. */

import { join } from 'node:path'
import { errorChain, isCode, KeelsonError } from '@keelson/shared/errors'
import { copyDevice, requireEqualSize } from '../../storage/copy/index.ts'
import type { Libvirt } from '../libvirt/index.ts'
import type { PerformOptions } from '../perform.ts'
import type { DiskCopyStep, VmAction, VmPlanInput } from '../plan-context.ts'
import type { DiskCopyRecord } from '../records.ts'
import type { VmSystem } from '../system.ts'
import { type BlockJobs, blockJobsOf } from './block-job.ts'
import { findOpenDisk } from './plan.ts'
import { prepareSparsePivot } from './sparse-switch.ts'

/** Whether `performDiskCopy` handles the step. */
export function isDiskCopyStep(step: VmAction): step is DiskCopyStep {
  return step.type.endsWith('DiskCopy')
}

/**
 * Performs one step of a live storage migration, in which QEMU mirrors a running VM's disk from the
 * `source` volume to the `target` volume and then switches to it. Steps write their intent to the
 * VM's record before they act, so that a restarted agent can undo them.
 *
 * A sparse copy keeps the target thin: QEMU writes it through the agent's NBD server, and the
 * switch uses a temporary qcow2 overlay. The firmware volume (TPM and UEFI state) is not a QEMU
 * disk, so the agent copies it itself during the switch.
 */
export async function performDiskCopy(
  step: DiskCopyStep,
  { host, record, observed, uid, volumes, wanted }: VmPlanInput,
  { clock, firmware, libvirt, records, system }: PerformOptions,
  signal: AbortSignal,
): Promise<void> {
  // The record comes first, because the cleanup runs after the request has been withdrawn.
  const { id, source, target } = record.diskCopy ?? wanted!.diskCopy!

  // Undefined if QEMU does not have the source open, as for the firmware volume or after a switch.
  // `disk.target` is libvirt's name for the disk, such as "vda", and not the target volume.
  const disk = findOpenDisk(observed, source)
  const jobs = disk && blockJobsOf(libvirt, uid, disk.target, signal)
  const servers = system.copyServers
  const isFirmware = source === wanted?.firmwareVolume
  const targetPath = join(host.deviceDirectory, target)

  async function updateCopyRecord(changes: Partial<DiskCopyRecord>): Promise<void> {
    const current = await records.read(uid)
    await records.write(uid, {
      ...current,
      diskCopy: { ...current.diskCopy, id, source, target, ...changes },
    })
  }

  /**
   * Rethrows an error that is due to a stopping agent or an unavailable libvirtd or device. QEMU's
   * job survives those, so the step must be retried instead of failing the copy.
   */
  function rethrowIfTransient(error: unknown): void {
    if (signal.aborted || isCode(error, 'UNAVAILABLE')) throw error
  }

  async function recordFailure(error: unknown): Promise<void> {
    rethrowIfTransient(error)
    await updateCopyRecord({ error: errorChain(error) })
  }

  /**
   * Checks that both volumes have the same size, records the copy, and starts mirroring. The
   * firmware volume (TPM and UEFI state) gets no mirror job, because `complete` copies it whole.
   */
  async function start(): Promise<void> {
    const sizeBytes = await writableBytes(system, targetPath)
    requireEqualSize(volumes.get(source) ?? 0, sizeBytes)

    // A retry keeps the recorded choice between a sparse and a full copy, because QEMU may still be
    // running the job of the earlier attempt.
    const canBeSparse = !isFirmware && servers !== undefined
    const isSparse = canBeSparse && (record.diskCopy ?? wanted!.diskCopy!).isSparse === true
    await updateCopyRecord({ isSparse, isStarted: false })
    if (!isFirmware) await startJob(isSparse)

    await updateCopyRecord({ isStarted: true })
  }

  /**
   * Starts QEMU's mirror job. A full (non-sparse) copy continues the job of an earlier attempt, if
   * QEMU still has it.
   */
  async function startJob(isSparse: boolean): Promise<void> {
    if (!jobs) {
      throw new KeelsonError('FAILED_PRECONDITION', 'the VM gets this disk only at its next start')
    }

    const hasEarlierJob = record.diskCopy !== undefined && disk?.mirror !== undefined
    if (isSparse) return startSparseJob(jobs, hasEarlierJob)
    if (hasEarlierJob) return

    // A leftover device node in QEMU's private /dev would make libvirt refuse the target.
    await system.removeStaleNode(uid, targetPath)
    await jobs.mirrorToDevice(targetPath, wanted!.diskCopy!.bytesPerSecond)
  }

  /**
   * Starts an NBD server for the target volume, and has QEMU mirror the disk to it. QEMU zeroes its
   * whole target first. The server skips those zeros, for which thin LVM would allocate every
   * block.
   */
  async function startSparseJob(jobs: BlockJobs, hasEarlierJob: boolean): Promise<void> {
    // Aborting the earlier job fails if it has already ended, so that error is ignored. This is
    // safe: if the job is still running, libvirt refuses the new job below.
    if (hasEarlierJob) await jobs.end().catch(rethrowIfTransient)

    const { bytesPerSecond, limitBytes } = wanted!.diskCopy!

    // Without a record of an earlier attempt, the target has never been written and reads as zeros.
    const isNew = record.diskCopy === undefined
    const socket = await servers!.start(uid, { path: targetPath, isNew, limitBytes })

    // QEMU opens the device itself at the switch, which a leftover device node would prevent.
    await system.removeStaleNode(uid, targetPath)
    await jobs.mirrorToSocket(socket, bytesPerSecond)
  }

  /**
   * Pauses the guest and switches it to the target volume. The guest stays paused until the
   * coordinator has decided which of the two volumes to keep.
   */
  async function complete(): Promise<void> {
    // Lift the mirror job's bandwidth limit to keep the pause short. That job has already ended if
    // an interrupted switch of a sparse copy got as far as adding its temporary qcow2 overlay.
    if (!disk?.hasOverlay) await jobs?.unthrottle()

    if (observed?.power.is !== 'Paused') {
      // The cleanup resumes only a guest that is recorded as paused by the copy.
      await updateCopyRecord({ isPaused: true })
      await libvirt.call(signal, 'suspend', uid)
    }

    if (isFirmware) {
      await firmware.save(uid, source)
      await copyDevice(join(host.deviceDirectory, source), targetPath, { clock, signal })
    } else {
      await pivot()
    }

    await updateCopyRecord({ isComplete: true })
  }

  /** Has QEMU switch the disk to the target volume, verifies the switch, and flushes the target. */
  async function pivot(): Promise<void> {
    if (disk && record.diskCopy?.isSparse) {
      await prepareSparsePivot(
        { uid, disk, disks: observed!.disks, targetPath, servers: servers!, libvirt, clock },
        signal,
      )
    }

    // There is no job if an interrupted attempt has already switched the disk.
    await jobs?.pivot()

    if (!findOpenDisk(await libvirt.inspect(uid, signal), target)) {
      throw new KeelsonError('ABORTED', 'QEMU did not switch to the new copy')
    }

    await using device = await system.openDevice(targetPath, 'read')
    await device.flush()
  }

  /**
   * After a failed switch, merges the temporary qcow2 overlay back into the source volume. If the
   * overlay remains, records that, so that the planner powers the VM off.
   */
  async function revertOverlay(): Promise<void> {
    // Other errors are ignored, because the inspection below decides the outcome.
    await jobs!.commitOverlay().catch(rethrowIfTransient)

    // virsh can end without an error although the job has failed.
    const reverted = findOpenDisk(await libvirt.inspect(uid, signal), source)
    if (reverted?.hasOverlay) await updateCopyRecord({ isStuckOnOverlay: true })
  }

  /**
   * Inspects the disk of a sparse copy again for the temporary overlay of the switch. libvirt may
   * still have been adding it for a call that timed out, or for a killed agent.
   */
  async function hasGainedOverlaySincePlanning(): Promise<boolean> {
    if (!record.diskCopy?.isSparse || !disk || observed?.power.is !== 'Paused') return false

    // The VM is already paused. This call only waits for libvirt's pending operations on it.
    await libvirt.call(signal, 'suspend', uid)
    return findOpenDisk(await libvirt.inspect(uid, signal), source)?.hasOverlay === true
  }

  /**
   * Ends the copy, whether it succeeded or not: resumes the guest if the copy paused it, stops the
   * NBD server, and removes the copy from the VM's record.
   */
  async function cleanUp(): Promise<void> {
    // A resumed guest would write to the overlay file, which is deleted below. Leave the guest
    // paused, so that the next plan first merges the overlay into the source ("RevertDiskCopy").
    if (await hasGainedOverlaySincePlanning()) return

    const { diskCopy, ...recordWithoutCopy } = record
    if (diskCopy?.isPaused && observed?.power.is === 'Paused') {
      await libvirt.call(signal, 'resume', uid)
    }

    // Only a sparse copy is written over NBD and switched with an overlay.
    if (diskCopy?.isSparse) {
      await servers!.stop(uid)
      await servers!.removeOverlay(uid)
    }

    // If the firmware volume was migrated, record its new name. The empty stamp matches no local
    // files, so the TPM and UEFI state is saved to it again.
    const hasFirmwareMoved = wanted?.firmwareVolume === target
    await records.write(
      uid,
      hasFirmwareMoved
        ? { ...recordWithoutCopy, firmware: { volume: target, stamp: '' } }
        : recordWithoutCopy,
    )
  }

  switch (step.type) {
    case 'StartDiskCopy':
      return start().catch(recordFailure)
    case 'CompleteDiskCopy':
      return complete().catch(recordFailure)
    case 'AbortDiskCopy':
      return jobs!.end()
    case 'RevertDiskCopy':
      return revertOverlay()
    case 'EndDiskCopy':
      return cleanUp()
  }
}

/**
 * Opens the device for writing, and returns its size. Throws UNAVAILABLE, which is retried, while a
 * DRBD device is missing or not yet Primary.
 */
async function writableBytes(system: VmSystem, path: string): Promise<number> {
  await using device = await system.openDevice(path, 'write').catch((cause) => {
    throw new KeelsonError('UNAVAILABLE', 'waiting for the target of a storage migration', {
      cause,
    })
  })
  return await device.sizeBytes()
}

/** The progress of the VM's block copy job; 0 if it is not known. */
export async function readCopyPercent(
  { observed, uid }: VmPlanInput,
  libvirt: Libvirt,
  signal: AbortSignal,
): Promise<number> {
  const disk = observed?.disks.find(({ mirror }) => mirror)
  if (!disk) return 0

  const jobs = blockJobsOf(libvirt, uid, disk.target, signal)
  const progress = await jobs.progress().catch(() => undefined)
  return progress?.total ? Math.floor((100 * progress.done) / progress.total) : 0
}
