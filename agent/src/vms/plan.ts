/** Plans a VM's next step toward its desired state, and its status. Pure. */

import { basename } from 'node:path'
import { isStorageName } from '@keelson/shared/model'
import type { VmLayout, VmState } from '@keelson/shared/node-items'
import { describeDiskFault, diskFaultOf, planDisks } from './disks.ts'
import { createExitRecord, restartBackoffMs, statusWithoutRestart } from './exits.ts'
import { hasDesiredSize, planHotplug } from './hotplug.ts'
import { assignLayout, type ObservedDomain, renderDomain } from './libvirt/index.ts'
import type { VmPlan, VmPlanInput } from './plan-context.ts'
import { planWait } from './plan-fencing.ts'
import { type VmSpec, volumesOf } from './spec.ts'

/** The shutdown request is repeated, because a booting guest misses it. */
const SHUTDOWN_RETRY_MS = 10_000
const GONE: VmPlan = { phase: 'Absent', state: 'Stopped', message: '' }

/**
 * Compares a VM's spec (`wanted`, undefined if the VM is to be removed) with its libvirt domain
 * (`observed`). Returns its status and next step: define, start, stop, change or undefine it.
 */
export function planVm(input: VmPlanInput): VmPlan {
  const { host, observed, uid, wanted } = input
  if (wanted === undefined) return planRemoval(input)

  const isUnmanagedDomain = observed !== undefined && observed.metadata === undefined
  if (isUnmanagedDomain) {
    const message =
      'libvirt has a domain with this UUID that Keelson does not manage; it is left alone'

    return { phase: 'Failed', state: 'Failed', message }
  }

  // Define the domain if it is missing, if the hash of its definition no longer matches the spec,
  // or if a failed storage migration has left it pointing at the wrong copy of a disk.
  const { metadata, xml } = renderDomain(uid, wanted, resolveDeviceLayout(wanted, input), host)
  if (
    observed?.metadata?.definition !== metadata.definition ||
    wouldStartOnOtherCopy(observed, wanted)
  ) {
    const activeState = observed && observed.power.is !== 'Off' ? 'Running' : 'Starting'
    const reportedState = wanted.isRunning ? activeState : 'Stopped'
    return { ...pending(reportedState, ''), step: { type: 'Define', xml } }
  }

  if (observed.power.is === 'Off') {
    return wanted.isRunning ? planStart(input, wanted, observed) : planStopped(input)
  }

  if (!wanted.isRunning || isRestartRequested(input)) {
    return planStop(input, wanted.stopSeconds)
  }

  return planRunning(input, wanted, observed, metadata.compute)
}

/** Plans the removal of a VM from this node: stops the VM, and then undefines its domain. */
function planRemoval(input: VmPlanInput): VmPlan {
  const { maxStopSeconds = Infinity, observed } = input

  // A domain without Keelson's metadata was not defined by Keelson, and is left alone.
  if (observed === undefined || observed.metadata === undefined) return GONE

  // The VM has no spec any more, so its shutdown timeout comes from the domain's metadata.
  const stopSeconds = Math.min(observed.metadata.stopSeconds ?? 0, maxStopSeconds)
  if (observed.power.is !== 'Off') return planStop(input, stopSeconds)
  return { ...pending('Stopping', ''), step: { type: 'Undefine' } }
}

/**
 * Whether a stopped VM's definition points at a leftover of a storage migration: a temporary
 * overlay, or a copy of a volume that is not in the spec. libvirt's block copy rewrites the
 * definition even if the migration fails afterwards, so such a VM must be redefined.
 */
function wouldStartOnOtherCopy({ disks, power }: ObservedDomain, wanted: VmSpec): boolean {
  if (power.is === 'Off' && disks.some(({ hasOverlay }) => hasOverlay)) return true

  const copies = disks.map(({ device }) => basename(device)).filter(isStorageName)
  return power.is === 'Off' && copies.some((name) => !volumesOf(wanted).includes(name))
}

/**
 * Plans for a VM that a KVM internal error has paused; undefined for any other VM. The crash is
 * recorded first, and then the VM is powered off, after which its restart policy applies.
 */
export function planCrash({ record, observed }: VmPlanInput): VmPlan | undefined {
  if (!observed?.metadata || observed.power.is !== 'Paused' || observed.power.by !== 'Kvm') {
    return undefined
  }

  const why = 'crashed with a KVM internal error'
  return {
    ...pending('Stopping', why),
    // The first pass records the exit ("NoteEnd"), which sets `ended` for the second pass.
    step: record.ended ? { type: 'SwitchOff' } : { type: 'NoteEnd', why, isFailure: true },
  }
}

/**
 * The VM's device addresses. For a running VM, libvirt's layout takes precedence. For a stopped VM
 * the spec's does, because the VM may have run on another node since.
 */
export function resolveDeviceLayout(wanted: VmSpec, { host, observed }: VmPlanInput): VmLayout {
  const specFirst = [wanted.layout, observed?.layout].filter((layout) => layout !== undefined)
  const byPrecedence = observed?.power.is === 'Off' ? specFirst : specFirst.reverse()
  return assignLayout(wanted, byPrecedence, host.machineTypes)
}

/**
 * Plans the cleanup after a snapshot, which may have paused the VM or frozen its file systems.
 * Returns an "Unpause" or "Thaw" step, or undefined if neither is due. The cleanup precedes other
 * changes, because a frozen guest accepts no other command.
 */
export function planThaw(input: VmPlanInput): VmPlan | undefined {
  const { isHeld: isFreezeRequested, record, observed } = input
  const running: VmPlan = { phase: 'Ready', state: 'Running', message: '' }

  // The planner never runs while a snapshot has the VM paused. A recorded pause is therefore left
  // over from an interrupted snapshot.
  if (record.isPaused) return { ...running, step: { type: 'Unpause' } }

  const needsThaw = record.isFrozen && !isFreezeRequested && observed?.power.is === 'Running'
  if (!needsThaw) return undefined

  // If the guest agent hangs, the thaw fails forever. That must not keep the VM from stopping.
  if (isStopDue(input)) return undefined
  return { ...running, step: { type: 'Thaw' } }
}

/**
 * Whether a VM that must stop is due for its first shutdown request or for its forced power-off.
 * These steps take precedence over a thaw, which would block them forever if the guest agent hangs.
 */
function isStopDue(input: VmPlanInput): boolean {
  const { record, order: migrationOrder, wanted } = input
  const shouldKeepRunning = migrationOrder || (wanted?.isRunning && !isRestartRequested(input))
  if (shouldKeepRunning) return false

  const needsShutdownRequest = !record.asked
  return needsShutdownRequest || planVm(input).step?.type === 'SwitchOff'
}

/**
 * Whether the spec requests a restart: its `starts` counter has increased since the VM was last
 * started, during the node's current boot.
 */
function isRestartRequested({ bootId, record, wanted }: VmPlanInput): boolean {
  const isStartRecorded = record.startedAt !== undefined && record.bootId === bootId
  return isStartRecorded && (wanted?.starts ?? 0) > (record.starts ?? 0)
}

/** Plans a graceful shutdown, and a forced power-off after `stopSeconds`. */
function planStop({ record, now, permission, observed }: VmPlanInput, stopSeconds: number): VmPlan {
  const { asked: shutdownRequest } = record
  const plan = pending('Stopping', 'asked to shut down')

  // If a volume has lost quorum ("Refused") or DRBD has demoted it, the guest cannot write. It
  // cannot shut down cleanly then, so it is powered off at once.
  const isDemoted =
    observed?.power.is === 'Paused' && observed.power.by === 'Disk' && permission?.secondary
  if (permission?.peerVerdict === 'Refused' || isDemoted) {
    return { ...plan, message: '', step: { type: 'SwitchOff' } }
  }

  if (shutdownRequest === undefined) return { ...plan, step: { type: 'AskToStop' } }

  const deadline = shutdownRequest.firstAt + stopSeconds * 1_000
  if (now >= deadline) {
    const message = `did not shut down within ${stopSeconds} s: switched off`
    return { ...plan, message, step: { type: 'SwitchOff' } }
  }

  const retryAt = shutdownRequest.lastAt + SHUTDOWN_RETRY_MS
  if (now >= retryAt) return { ...plan, step: { type: 'AskToStop' } }
  return { ...plan, nextAt: Math.min(deadline, retryAt) }
}

/** Plans for a VM that is stopped as desired: only its run record is left to remove. */
function planStopped({ record }: VmPlanInput): VmPlan {
  const plan: VmPlan = { phase: 'Ready', state: 'Stopped', message: '' }
  return Object.keys(record).length > 0 ? { ...plan, step: { type: 'Forget' } } : plan
}

/** Plans for a stopped VM that should run: applies its restart policy, then starts it. */
function planStart(input: VmPlanInput, wanted: VmSpec, observed: ObservedDomain): VmPlan {
  const restartPolicyPlan = planAfterUnrequestedExit(input, wanted, observed)
  if (restartPolicyPlan) return restartPolicyPlan

  const starting = pending('Starting', '')
  const missing = volumesOf(wanted).find((volume) => !input.volumes.has(volume))
  if (missing) return { ...starting, message: `waits for volume ${missing}` }

  // The start may have to wait, for example for DRBD quorum or for a VM of higher priority.
  return planWait(input) ?? { ...starting, step: { type: 'Start' } }
}

/**
 * Applies the restart policy to a VM that has stopped by itself: first records the exit, then
 * either leaves the VM off or waits for a backoff. Returns undefined if the VM may start now.
 */
function planAfterUnrequestedExit(
  input: VmPlanInput,
  { restarts: restartPolicy }: VmSpec,
  { power }: ObservedDomain,
): VmPlan | undefined {
  const { bootId, record, now } = input
  const { asked: shutdownRequest, ended: recordedExit } = record

  // The restart policy does not apply after a node reboot, or a requested stop or restart.
  const ranSinceNodeBoot = record.bootId === bootId && record.startedAt !== undefined
  if (!ranSinceNodeBoot || power.is !== 'Off') return undefined
  if (shutdownRequest || isRestartRequested(input)) return undefined

  const starting = pending('Starting', '')
  if (recordedExit === undefined) return { ...starting, step: createExitRecord(power.why) }

  const finalStatus = statusWithoutRestart(restartPolicy, recordedExit)
  if (finalStatus) return finalStatus

  const exitCount = record.ends ?? 1
  const backoffMs = restartBackoffMs(exitCount)
  const restartAt = recordedExit.at + backoffMs
  const times = exitCount > 1 ? `, ${exitCount} times in a row` : ''
  const message = `${recordedExit.why}${times}: restarting after a delay of ${backoffMs / 1_000} s`
  return now < restartAt ? { ...starting, message, nextAt: restartAt } : undefined
}

/**
 * Plans for a VM that is running as desired. In order of precedence: updates the agent's record of
 * the VM, handles faults, saves the firmware state, and applies changes of the spec.
 */
function planRunning(
  input: VmPlanInput,
  wanted: VmSpec,
  observed: ObservedDomain,
  computeHash: string,
): VmPlan {
  const { firmwareStamp, record } = input
  const running: VmPlan = { phase: 'Ready', state: 'Running', message: '' }

  // "NoteStart" does not touch the guest. It only records the VM as running on this node.
  if (mustRecordAsRunning(input, wanted)) return { ...running, step: { type: 'NoteStart' } }

  const faultPlan = planFaultOrPause(input, wanted, observed)
  if (faultPlan) return faultPlan

  // The TPM or UEFI files have changed since they were last saved to the firmware volume.
  if (firmwareStamp !== undefined && firmwareStamp !== record.firmware?.stamp) {
    return { ...running, step: { type: 'SaveFirmware' } }
  }

  const plan = planLiveChanges(input, wanted, observed, computeHash)
  if (!record.asked) return plan

  // Plan again at the deadline of a withdrawn shutdown request, when "NoteStart" above erases it.
  // Otherwise the next stop would find the deadline passed, and power the VM off without asking.
  return { ...plan, nextAt: record.asked.firstAt + wanted.stopSeconds * 1_000 }
}

/**
 * Whether the agent's record of a VM that runs as desired must be rewritten: it does not show the
 * VM as running, or still has a withdrawn shutdown request whose deadline has passed.
 */
function mustRecordAsRunning({ bootId, record, now }: VmPlanInput, wanted: VmSpec): boolean {
  const isRecordedAsRunning =
    record.startedAt !== undefined && record.bootId === bootId && !record.ended
  if (!isRecordedAsRunning) return true

  // Until the deadline, the guest may still obey the request. While the request is recorded, such
  // a shutdown counts as requested, and the VM starts again whatever its restart policy.
  const { asked: shutdownRequest } = record
  if (!shutdownRequest) return false
  return now >= shutdownRequest.firstAt + wanted.stopSeconds * 1_000
}

/**
 * Plans for an active VM that uses a replaced replica, or that a user or an I/O error has paused.
 * Returns undefined for any other VM.
 */
function planFaultOrPause(
  input: VmPlanInput,
  wanted: VmSpec,
  observed: ObservedDomain,
): VmPlan | undefined {
  // During a network partition, the other nodes may have replaced this node's replica of a disk.
  // Quorum no longer protects the guest's writes to the old replica, so the VM is powered off.
  const volumeWithReplacedReplica = input.permission?.replaced
  if (observed.disks.some(({ device }) => basename(device) === volumeWithReplacedReplica)) {
    const why = 'powered off, because a replica was replaced while its node was unreachable'
    return { ...pending('Stopping', why), step: { type: 'Abandon', why } }
  }

  const { power } = observed
  if (power.is !== 'Paused') return undefined
  if (power.by === 'Person') return pending('Running', 'paused outside Keelson')
  if (power.by === 'Disk') return planDiskFault(input, wanted, observed)
  return undefined
}

/**
 * Plans the next change to a running VM's disks, vCPUs, memory or NICs. If none is left, returns
 * only the VM's status. `computeHash` is a hash of the spec's settings that need a VM restart.
 */
function planLiveChanges(
  input: VmPlanInput,
  wanted: VmSpec,
  observed: ObservedDomain,
  computeHash: string,
): VmPlan {
  const { host, volumes } = input
  const running: VmPlan = { phase: 'Ready', state: 'Running', message: '' }

  const layout = resolveDeviceLayout(wanted, input)
  const {
    needsRestart,
    waitsFor: missingVolumeMessage,
    ...diskPlan
  } = planDisks(wanted.disks, observed.disks, volumes, layout, host)

  const step = diskPlan.step ?? planHotplug(wanted, observed, layout, host)
  if (step) return { ...running, step }
  if (missingVolumeMessage !== '') return pending('Running', missingVolumeMessage)

  const isUpToDate =
    observed.compute === computeHash && hasDesiredSize(wanted, observed) && !needsRestart

  const remarks = [
    isUpToDate ? '' : 'pending changes take effect at the next start',
    observed.power.is === 'Asleep' ? 'the guest has suspended itself' : '',
    host.virtualization === 'kvm' ? '' : 'emulated, which is slow: its node offers no KVM',
  ]

  return { ...running, message: remarks.filter((remark) => remark !== '').join('; ') }
}

/**
 * Plans for a VM that an I/O error has paused. Keeps trying to resume it, unless DRBD has demoted
 * one of its disks, in which case it is powered off.
 */
function planDiskFault(
  { host, permission }: VmPlanInput,
  wanted: VmSpec,
  observed: ObservedDomain,
): VmPlan {
  // After a forced demotion, DRBD fails all I/O and refuses a promotion until the device is closed.
  const demotedVolume = permission?.secondary
  if (observed.disks.some(({ device }) => basename(device) === demotedVolume)) {
    const why = `powered off, because DRBD demoted volume ${demotedVolume} on the VM's node`
    return { ...pending('Stopping', why), step: { type: 'Abandon', why } }
  }

  const diskFault = diskFaultOf(observed, wanted.disks, host)
  const message = describeDiskFault(diskFault, /* isResumed */ false)
  return { ...pending('Running', message), diskFault, step: { type: 'Resume' } }
}

function pending(state: VmState, message: string): VmPlan {
  return { phase: 'Pending', state, message }
}
