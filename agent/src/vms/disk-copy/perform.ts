/** Performs the steps of a disk copy with libvirt's block copy job. */

import { join } from 'node:path'
import { errorChain, isCode, KeelsonError } from '@keelson/shared/errors'
import { copyDevice, requireEqualSize } from '../../storage/copy/index.ts'
import { openBlockDevice } from '../../storage/transfer/index.ts'
import { removeStaleNode } from '../device-node.ts'
import type { Libvirt } from '../libvirt/index.ts'
import type { PerformOptions } from '../perform.ts'
import type { DiskCopyStep, VmAction, VmPlanInput } from '../plan-context.ts'
import type { DiskCopyRecord } from '../records.ts'
import { findOpenDisk } from './plan.ts'

const COPY_FLAGS = ['--blockdev', '--format=raw', '--reuse-external', '--transient-job']

/** Whether `performDiskCopy` handles the step. */
export function isDiskCopyStep(step: VmAction): step is DiskCopyStep {
  return step.type.endsWith('DiskCopy')
}

/** Each step records its intent first, so that a restarted agent can undo it. */
export async function performDiskCopy(
  step: DiskCopyStep,
  { host, notes, seen, uid, volumes, wanted }: VmPlanInput,
  { clock, firmware, libvirt, notebook, sysroot }: PerformOptions,
  signal: AbortSignal,
): Promise<void> {
  const { id, source, target } = notes.diskCopy ?? wanted!.diskCopy!
  const disk = findOpenDisk(seen, source)
  const isFirmware = source === wanted?.firmwareVolume
  const targetPath = join(host.deviceDirectory, target)

  async function record(changes: Partial<DiskCopyRecord>): Promise<void> {
    const current = await notebook.read(uid)
    await notebook.write(uid, {
      ...current,
      diskCopy: { ...current.diskCopy, id, source, target, ...changes },
    })
  }

  /** A restart of libvirtd or the agent does not end QEMU's job. */
  async function recordFailure(error: unknown): Promise<void> {
    if (signal.aborted || isCode(error, 'UNAVAILABLE')) throw error
    await record({ error: errorChain(error) })
  }

  async function start(): Promise<void> {
    const sizeBytes = await writableBytes(targetPath)
    requireEqualSize(volumes.get(source) ?? 0, sizeBytes)
    await record({})
    if (!isFirmware && !(notes.diskCopy && disk?.mirror)) await startJob()
    await record({ isStarted: true })
  }

  async function startJob(): Promise<void> {
    if (!disk)
      throw new KeelsonError('FAILED_PRECONDITION', 'the VM gets this disk only at its next start')
    await removeStaleNode(uid, targetPath, sysroot)
    const limit = [`--bandwidth=${wanted!.diskCopy!.bytesPerSecond}`, '--bytes']
    await libvirt.call(signal, 'blockcopy', uid, disk.target, targetPath, ...COPY_FLAGS, ...limit)
  }

  async function complete(): Promise<void> {
    if (disk) await libvirt.call(signal, 'blockjob', uid, disk.target, '--bandwidth=0')
    if (seen?.power.is !== 'Paused') {
      await record({ isPaused: true })
      await libvirt.call(signal, 'suspend', uid)
    }
    if (isFirmware) {
      await firmware.save(uid, source)
      await copyDevice(join(host.deviceDirectory, source), targetPath, { clock, signal })
    } else await pivot()
    await record({ isComplete: true })
  }

  async function pivot(): Promise<void> {
    if (disk) await libvirt.call(signal, 'blockjob', uid, disk.target, '--pivot')
    if (!findOpenDisk(await libvirt.look(uid, signal), target))
      throw new KeelsonError('ABORTED', 'QEMU did not switch to the new copy')
    await using device = await openBlockDevice(targetPath, 'read')
    await device.flush()
  }

  async function end(): Promise<void> {
    const { diskCopy, ...rest } = notes
    if (diskCopy?.isPaused && seen?.power.is === 'Paused') await libvirt.call(signal, 'resume', uid)
    const hasMoved = wanted?.firmwareVolume === target
    await notebook.write(
      uid,
      hasMoved ? { ...rest, firmware: { volume: target, stamp: '' } } : rest,
    )
  }

  switch (step.type) {
    case 'StartDiskCopy':
      return start().catch(recordFailure)
    case 'CompleteDiskCopy':
      return complete().catch(recordFailure)
    case 'AbortDiskCopy':
      return libvirt.call(signal, 'blockjob', uid, disk!.target, '--abort')
    case 'EndDiskCopy':
      return end()
  }
}

/** Raises UNAVAILABLE, which is retried, while a DRBD device is missing or not yet Primary. */
async function writableBytes(path: string): Promise<number> {
  await using device = await openBlockDevice(path, 'write').catch((cause) => {
    throw new KeelsonError('UNAVAILABLE', 'waiting for the target of a storage migration', {
      cause,
    })
  })
  return await device.sizeBytes()
}

/** The progress of the VM's block copy job; 0 if it is not known. */
export async function readCopyPercent(
  { seen, uid }: VmPlanInput,
  libvirt: Libvirt,
  signal: AbortSignal,
): Promise<number> {
  const disk = seen?.disks.find(({ mirror }) => mirror)
  if (!disk) return 0
  const text = await libvirt.query(signal, ['blockjob', uid, disk.target, '--raw']).catch(() => '')
  const [, done = 0, total = 0] = /cur=(\d+)\s+end=(\d+)/.exec(text)?.map(Number) ?? []
  return total === 0 ? 0 : Math.floor((100 * done) / total)
}
