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
import { volumesOf } from '../spec.ts'

const RUNNING: VmPlan = { phase: 'Ready', state: 'Running', message: '' }

/** The disk through which QEMU has the volume open. */
export function findOpenDisk(
  seen: ObservedDomain | undefined,
  volume: string,
): ObservedVmDisk | undefined {
  if (seen?.power.is === 'Off') return undefined
  return seen?.disks.find(({ device }) => basename(device) === volume)
}

/** Undefined if the VM's other planners may act. */
export function planDiskCopy(situation: VmPlanInput): VmPlan | undefined {
  const { notes, right, seen, wanted } = situation
  const [order, record] = [wanted?.diskCopy, notes.diskCopy]
  if (record && record.id !== order?.id) return planEnd(situation, record)
  if (!order) return undefined

  const isOn = seen !== undefined && seen.power.is !== 'Off'
  const state = diskCopyStatusOf(situation)?.state
  if (!order.isSwitching) {
    if (!isOn) return undefined

    if (state === 'Copying' && (!record?.isStarted || hasLostServer(situation, record))) {
      return { ...RUNNING, step: { type: 'StartDiskCopy' } }
    }

    // The attempts to resume a guest whose old pool is full would keep this from being reported.
    return state !== 'Copying' && seen.power.is === 'Paused' ? RUNNING : undefined
  }

  if (!isOn) {
    return {
      phase: 'Pending',
      state: 'Starting',
      message: 'waiting for the result of a storage migration',
    }
  }

  // Without a coordinator, the pause would last until one returns.
  const isDue = state !== 'Complete' && state !== 'Failed' && right?.isHeard !== false
  return isDue ? { ...RUNNING, step: { type: 'CompleteDiskCopy' } } : RUNNING
}

/** The order is gone, and the VM's spec names the copy that counts. */
function planEnd({ seen, wanted }: VmPlanInput, record: DiskCopyRecord): VmPlan {
  const { isStuckOnOverlay, source, target } = record
  const disk = findOpenDisk(seen, source)
  if (disk?.mirror) return { ...RUNNING, step: { type: 'AbortDiskCopy' } }
  if (disk?.hasOverlay && !isStuckOnOverlay) return { ...RUNNING, step: { type: 'RevertDiskCopy' } }

  const isCommitted = wanted !== undefined && volumesOf(wanted).includes(target)
  // The guest must never resume on an overlay, which is deleted with all that it writes there.
  if (!disk?.hasOverlay && !findOpenDisk(seen, isCommitted ? source : target)) {
    return { ...RUNNING, step: { type: 'EndDiskCopy' } }
  }

  const why = 'powered off, because a storage migration failed during the switch'
  return { phase: 'Pending', state: 'Stopping', message: why, step: { type: 'Abandon', why } }
}

/** A restart of the agent ends the NBD server of a sparse copy, whatever QEMU's job still says. */
function hasLostServer({ copyServer }: VmPlanInput, { isSparse }: DiskCopyRecord): boolean {
  return isSparse === true && copyServer === undefined
}

/** The status of the ordered copy. A failure is final. */
export function diskCopyStatusOf(situation: VmPlanInput): DiskCopyStatus | undefined {
  const { copyServer, notes, seen, wanted } = situation
  if (!wanted?.diskCopy) return undefined

  const { id, isSwitching, source, target } = wanted.diskCopy
  const record = notes.diskCopy?.id === id ? notes.diskCopy : undefined
  const failed = (error: string): DiskCopyStatus => ({ id, state: 'Failed', error })
  if (!record) {
    return isSwitching ? failed('the agent has no record of the copy') : { id, state: 'Copying' }
  }

  if (record.isComplete) return { id, state: 'Complete', percent: 100 }
  if (record.error !== undefined) return failed(record.error)
  if (!seen || seen.power.is === 'Off') return failed('the VM has stopped')

  const { hasOverlay, mirror } = findOpenDisk(seen, source) ?? {}
  if (hasOverlay || findOpenDisk(seen, target)) return { id, state: 'Mirrored', percent: 100 }

  if (record.isStarted && copyServer?.error !== undefined) {
    return failed(`${copyServer.error}; check the free space and the disks of the new pool`)
  }

  if (mirror === 'Copying' || !record.isStarted || hasLostServer(situation, record)) {
    // The guest would stay paused for a whole new copy.
    return record.isSparse && isSwitching
      ? failed('the agent restarted just before the switch; repeat the migration')
      : { id, state: 'Copying' }
  }

  // The firmware volume is small, and is copied during the pause.
  if (mirror === 'Ready' || source === wanted.firmwareVolume) {
    return { id, state: 'Mirrored', percent: 100 }
  }

  return failed('QEMU has ended the copy; check the free space and the disks of both pools')
}
