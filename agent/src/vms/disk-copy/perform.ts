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

/** Each step records its intent first, so that a restarted agent can undo it. */
export async function performDiskCopy(
  step: DiskCopyStep,
  { host, record, observed, uid, volumes, wanted }: VmPlanInput,
  { clock, firmware, libvirt, records, system }: PerformOptions,
  signal: AbortSignal,
): Promise<void> {
  const { id, source, target } = record.diskCopy ?? wanted!.diskCopy!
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

  /** A restart of libvirtd or the agent does not end QEMU's job. */
  function rethrowIfTransient(error: unknown): void {
    if (signal.aborted || isCode(error, 'UNAVAILABLE')) throw error
  }

  async function recordFailure(error: unknown): Promise<void> {
    rethrowIfTransient(error)
    await updateCopyRecord({ error: errorChain(error) })
  }

  async function start(): Promise<void> {
    const sizeBytes = await writableBytes(system, targetPath)
    requireEqualSize(volumes.get(source) ?? 0, sizeBytes)

    // A repeated start keeps its method, because QEMU may still have the earlier job.
    const isSparse = !isFirmware && (record.diskCopy ?? wanted!.diskCopy!).isSparse === true
    await updateCopyRecord({ isSparse, isStarted: false })
    if (!isFirmware) await startJob(isSparse)

    await updateCopyRecord({ isStarted: true })
  }

  async function startJob(isSparse: boolean): Promise<void> {
    if (!jobs) {
      throw new KeelsonError('FAILED_PRECONDITION', 'the VM gets this disk only at its next start')
    }

    const hasEarlierJob = record.diskCopy !== undefined && disk?.mirror !== undefined
    if (isSparse) return startSparseJob(jobs, hasEarlierJob)
    if (hasEarlierJob) return

    await system.removeStaleNode(uid, targetPath)
    await jobs.mirrorToDevice(targetPath, wanted!.diskCopy!.bytesPerSecond)
  }

  /** QEMU zeroes all of its target first, for which thin LVM would allocate every block. */
  async function startSparseJob(jobs: BlockJobs, hasEarlierJob: boolean): Promise<void> {
    // The earlier job may have failed by itself. If it survives, libvirt refuses the new job.
    if (hasEarlierJob) await jobs.end().catch(rethrowIfTransient)

    const { bytesPerSecond, limitBytes } = wanted!.diskCopy!
    const isNew = record.diskCopy === undefined
    const socket = await servers!.start(uid, { path: targetPath, isNew, limitBytes })
    await system.removeStaleNode(uid, targetPath)
    await jobs.mirrorToSocket(socket, bytesPerSecond)
  }

  async function complete(): Promise<void> {
    if (!disk?.hasOverlay) await jobs?.unthrottle()

    if (observed?.power.is !== 'Paused') {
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

  async function pivot(): Promise<void> {
    if (disk && record.diskCopy?.isSparse) {
      await prepareSparsePivot(
        { uid, disk, disks: observed!.disks, targetPath, servers: servers!, libvirt, clock },
        signal,
      )
    }

    await jobs?.pivot()

    if (!findOpenDisk(await libvirt.inspect(uid, signal), target)) {
      throw new KeelsonError('ABORTED', 'QEMU did not switch to the new copy')
    }

    await using device = await system.openDevice(targetPath, 'read')
    await device.flush()
  }

  async function revertOverlay(): Promise<void> {
    await jobs!.commitOverlay().catch(rethrowIfTransient)

    // virsh can end without an error although the job has failed.
    const reverted = findOpenDisk(await libvirt.inspect(uid, signal), source)
    if (reverted?.hasOverlay) await updateCopyRecord({ isStuckOnOverlay: true })
  }

  /** libvirt may still be adding the overlay for a call that timed out, or for a killed agent. */
  async function hasLateOverlay(): Promise<boolean> {
    if (!record.diskCopy?.isSparse || !disk || observed?.power.is !== 'Paused') return false

    // The VM is already paused. This call only waits for libvirt's pending operations on it.
    await libvirt.call(signal, 'suspend', uid)
    return findOpenDisk(await libvirt.inspect(uid, signal), source)?.hasOverlay === true
  }

  async function cleanUp(): Promise<void> {
    if (await hasLateOverlay()) return

    const { diskCopy, ...rest } = record
    if (diskCopy?.isPaused && observed?.power.is === 'Paused') {
      await libvirt.call(signal, 'resume', uid)
    }

    if (diskCopy?.isSparse) {
      await servers!.stop(uid)
      await servers!.removeOverlay(uid)
    }

    const hasFirmwareMoved = wanted?.firmwareVolume === target
    await records.write(
      uid,
      hasFirmwareMoved ? { ...rest, firmware: { volume: target, stamp: '' } } : rest,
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

/** Throws UNAVAILABLE, which is retried, while a DRBD device is missing or not yet Primary. */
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
