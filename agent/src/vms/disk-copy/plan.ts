/**
 * Plans the copy of a running VM's disk. The coordinator decides which copy is the volume. The
 * guest is paused from before QEMU switches until that decision is in the desired state, so it
 * never writes to a copy that may be discarded. Pure.
 */
import { basename } from 'node:path'
import type { DiskCopyStatus } from '@keelson/shared/node-items'
import type { ObservedDomain, ObservedVmDisk } from '../libvirt/index.ts'
import type { VmPlan, VmPlanInput } from '../plan-context.ts'
import type { DiskCopyRecord } from '../records.ts'
import { type VmSpec, volumesOf } from '../spec.ts'

const RUNNING: VmPlan = { phase: 'Ready', state: 'Running', message: '' }

/** The disk through which QEMU has the volume open. */
export function findOpenDisk(
  observed: ObservedDomain | undefined,
  volume: string,
): ObservedVmDisk | undefined {
  if (observed?.power.is === 'Off') return undefined
  return observed?.disks.find(({ device }) => basename(device) === volume)
}

/**
 * Plans the next step of a live storage migration. The coordinator first requests mirroring, then
 * the switch to the new volume (`isSwitching`), and finally withdraws the request.
 *
 * Returns undefined if the VM's other planners may act. A plan without a step, such as `RUNNING`,
 * keeps them from acting.
 */
export function planDiskCopy(input: VmPlanInput): VmPlan | undefined {
  const request = input.wanted?.diskCopy
  const copyRecord = input.record.diskCopy
  if (copyRecord && copyRecord.id !== request?.id) return planCleanup(input, copyRecord)
  if (!request) return undefined
  return request.isSwitching ? planSwitch(input) : planMirroring(input)
}

/**
 * Plans the first phase of a live storage migration, in which QEMU mirrors the disk to the new
 * volume. Returns undefined if the VM's other planners may act.
 */
function planMirroring(input: VmPlanInput): VmPlan | undefined {
  const { record, observed } = input
  if (observed === undefined || observed.power.is === 'Off') return undefined

  if (diskCopyStatusOf(input)?.state === 'Copying') {
    // Start mirroring, or start again if an agent restart has ended the copy's NBD server.
    const copyRecord = record.diskCopy
    const needsStart = !copyRecord?.isStarted || hasLostServer(input, copyRecord)
    return needsStart ? { ...RUNNING, step: { type: 'StartDiskCopy' } } : undefined
  }

  // The copy has caught up or failed, which is reported only once the plan has no step. For a
  // paused guest, as on a full pool, the other planners would keep returning a "Resume" step.
  // Returning `RUNNING`, a plan without a step, prevents that.
  return observed.power.is === 'Paused' ? RUNNING : undefined
}

/** Plans the second phase of a live storage migration, in which QEMU switches to the new volume. */
function planSwitch(input: VmPlanInput): VmPlan {
  const { permission, observed } = input
  const isPoweredOn = observed !== undefined && observed.power.is !== 'Off'

  // During the switch, a stopped VM must not start: it is undecided which volume will be kept.
  if (!isPoweredOn) {
    return {
      phase: 'Pending',
      state: 'Starting',
      message: 'waiting for the result of a storage migration',
    }
  }

  const state = diskCopyStatusOf(input)?.state

  // The switch has ended. `RUNNING` is a plan without a step, so only the result is reported.
  if (state === 'Complete' || state === 'Failed') return RUNNING

  // The switch pauses the guest until the coordinator confirms the result, so it does not begin
  // while no coordinator is connected.
  if (permission?.isCoordinatorConnected === false) return RUNNING
  return { ...RUNNING, step: { type: 'CompleteDiskCopy' } }
}

/**
 * Plans the cleanup of a disk copy that is no longer requested. The VM's spec now names the volume
 * to keep: the target if the migration was committed, otherwise the source.
 */
function planCleanup({ observed, wanted }: VmPlanInput, copyRecord: DiskCopyRecord): VmPlan {
  const { isStuckOnOverlay, source, target } = copyRecord
  const disk = findOpenDisk(observed, source)

  // First end the mirror job, then remove the temporary qcow2 overlay of an unfinished switch.
  // `isStuckOnOverlay` means that this removal has already failed.
  if (disk?.mirror) return { ...RUNNING, step: { type: 'AbortDiskCopy' } }
  if (disk?.hasOverlay && !isStuckOnOverlay) return { ...RUNNING, step: { type: 'RevertDiskCopy' } }

  const isCommitted = wanted !== undefined && volumesOf(wanted).includes(target)
  const discardedVolume = isCommitted ? source : target

  // QEMU may still be writing to the overlay or to the discarded volume.
  const wouldLoseWrites = disk?.hasOverlay || findOpenDisk(observed, discardedVolume)
  if (!wouldLoseWrites) return { ...RUNNING, step: { type: 'EndDiskCopy' } }

  // Ending the copy would resume the guest on storage that is about to be discarded.
  const why = 'powered off, because a storage migration failed during the switch'
  return { phase: 'Pending', state: 'Stopping', message: why, step: { type: 'Abandon', why } }
}

/**
 * Whether a sparse copy has lost the NBD server through which QEMU writes the target. The server
 * ends with the agent's process, although QEMU may still report its mirror job as healthy.
 */
function hasLostServer({ copyServer }: VmPlanInput, { isSparse }: DiskCopyRecord): boolean {
  return isSparse === true && copyServer === undefined
}

/**
 * Derives the status of the requested disk copy from the VM's record and QEMU's state; undefined if
 * no copy is requested. A copy goes from Copying to Mirrored (the target is in sync) to Complete
 * (QEMU has switched to the target). Failed is final.
 */
export function diskCopyStatusOf(input: VmPlanInput): DiskCopyStatus | undefined {
  const { record, observed, wanted } = input
  if (!wanted?.diskCopy) return undefined

  const { id, isSwitching } = wanted.diskCopy
  const copyRecord = record.diskCopy?.id === id ? record.diskCopy : undefined
  const failed = (error: string): DiskCopyStatus => ({ id, state: 'Failed', error })
  if (!copyRecord) {
    return isSwitching ? failed('the agent has no record of the copy') : { id, state: 'Copying' }
  }

  if (copyRecord.isComplete) return { id, state: 'Complete', percent: 100 }
  if (copyRecord.error !== undefined) return failed(copyRecord.error)
  if (!observed || observed.power.is === 'Off') return failed('the VM has stopped')
  return statusOfUnfinishedCopy(input, wanted.diskCopy, copyRecord)
}

/**
 * Derives the status of a running VM's unfinished disk copy from QEMU's mirror job: Copying,
 * Mirrored (the target is in sync) or Failed. QEMU writes a sparse copy through the agent's NBD
 * server (`copyServer`), so such a copy must start over after an agent restart.
 */
function statusOfUnfinishedCopy(
  input: VmPlanInput,
  { id, isSwitching, source, target }: NonNullable<VmSpec['diskCopy']>,
  copyRecord: DiskCopyRecord,
): DiskCopyStatus {
  const { copyServer, observed, wanted } = input
  const failed = (error: string): DiskCopyStatus => ({ id, state: 'Failed', error })

  // A temporary overlay on the source, or an open target, shows that the switch has begun.
  const { hasOverlay, mirror } = findOpenDisk(observed, source) ?? {}
  if (hasOverlay || findOpenDisk(observed, target)) return { id, state: 'Mirrored', percent: 100 }

  if (copyRecord.isStarted && copyServer?.error !== undefined) {
    return failed(`${copyServer.error}; check the free space and the disks of the new pool`)
  }

  const needsStart = !copyRecord.isStarted || hasLostServer(input, copyRecord)
  if (mirror === 'Copying' || needsStart) {
    // The switch is requested only after Mirrored was reported. A sparse copy that is back here has
    // lost its server in an agent restart, and has started over or must do so. Switching would keep
    // the guest paused for that whole copy. The job of a full copy survives an agent restart.
    return copyRecord.isSparse && isSwitching
      ? failed('the agent restarted just before the switch; repeat the migration')
      : { id, state: 'Copying' }
  }

  // The small firmware volume needs no mirror job: the agent copies it during the switch.
  if (mirror === 'Ready' || source === wanted?.firmwareVolume) {
    return { id, state: 'Mirrored', percent: 100 }
  }

  return failed('QEMU has ended the copy; check the free space and the disks of both pools')
}
