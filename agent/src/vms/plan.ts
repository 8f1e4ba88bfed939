/** Plans a VM's next step toward its desired state, and its status. Pure. */

import { basename } from 'node:path'
import { isStorageName } from '@keelson/shared/model'
import type { VmLayout, VmState } from '@keelson/shared/node-items'
import { describeDiskFault, planDisks } from './disks.ts'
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
  const { host, maxStopSeconds = Infinity, observed, uid, wanted } = input
  const isUnmanagedDomain = observed !== undefined && observed.metadata === undefined
  if (wanted === undefined) {
    if (observed === undefined || isUnmanagedDomain) return GONE

    const stopSeconds = Math.min(observed.metadata?.stopSeconds ?? 0, maxStopSeconds)
    if (observed.power.is !== 'Off') return planStop(input, stopSeconds)
    return { ...pending('Stopping', ''), step: { type: 'Undefine' } }
  }

  if (isUnmanagedDomain) {
    const message =
      'libvirt has a domain with this UUID that Keelson does not manage; it is left alone'

    return { phase: 'Failed', state: 'Failed', message }
  }

  // Define the domain if it is missing, or if its definition no longer matches the spec.
  const { metadata, xml } = renderDomain(uid, wanted, resolveDeviceLayout(wanted, input), host)
  if (
    observed?.metadata?.definition !== metadata.definition ||
    wouldStartOnOtherCopy(observed, wanted)
  ) {
    const state = observed && observed.power.is !== 'Off' ? 'Running' : 'Starting'
    return { ...pending(wanted.isRunning ? state : 'Stopped', ''), step: { type: 'Define', xml } }
  }

  if (observed.power.is === 'Off') {
    return wanted.isRunning ? planStart(input, wanted, observed) : planStopped(input)
  }

  if (!wanted.isRunning || isRestartRequested(input)) {
    return planStop(input, wanted.stopSeconds)
  }

  return planRunning(input, wanted, observed, metadata.compute)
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
    step: record.ended ? { type: 'SwitchOff' } : { type: 'NoteEnd', why, isFailure: true },
  }
}

/**
 * The VM's device addresses. For a running VM, libvirt's layout takes precedence. For a stopped VM
 * the spec's does, because the VM may have run on another node since.
 */
export function resolveDeviceLayout(wanted: VmSpec, { host, observed }: VmPlanInput): VmLayout {
  const layouts = [wanted.layout, observed?.layout].filter((layout) => layout !== undefined)
  const byPrecedence = observed?.power.is === 'Off' ? layouts : layouts.reverse()
  return assignLayout(wanted, byPrecedence, host.machineTypes)
}

/**
 * Plans to unpause a VM, or to thaw its file systems, once no snapshot needs that any more;
 * undefined if neither is due. This precedes other changes, because a frozen guest accepts no other
 * command.
 */
export function planThaw(input: VmPlanInput): VmPlan | undefined {
  const { isHeld: isFreezeRequested, record, observed } = input
  const needsThaw = record.isFrozen && !isFreezeRequested && observed?.power.is === 'Running'

  // A snapshot holds the VM's lock while it pauses the VM, so the planner sees `isPaused` only if
  // that snapshot was interrupted. A thaw may fail forever, so a due shutdown step goes first.
  const hasStep = record.isPaused || (needsThaw && !isStopDue(input))
  if (!hasStep) return undefined

  return {
    phase: 'Ready',
    state: 'Running',
    message: '',
    step: { type: record.isPaused ? 'Unpause' : 'Thaw' },
  }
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
  const { bootId, record, now, volumes } = input
  const starting = pending('Starting', '')

  // The restart policy does not apply after a node reboot, or a requested stop or restart.
  const isUnrequestedExit = record.bootId === bootId && !record.asked && !isRestartRequested(input)
  if (isUnrequestedExit && record.startedAt !== undefined && observed.power.is === 'Off') {
    const { ended } = record
    if (ended === undefined) return { ...starting, step: createExitRecord(observed.power.why) }

    const finalStatus = statusWithoutRestart(wanted.restarts, ended)
    if (finalStatus) return finalStatus

    const exitCount = record.ends ?? 1
    const backoffMs = restartBackoffMs(exitCount)
    const restartAt = ended.at + backoffMs
    const times = exitCount > 1 ? `, ${exitCount} times in a row` : ''
    const message = `${ended.why}${times}: restarting after a delay of ${backoffMs / 1_000} s`
    if (now < restartAt) return { ...starting, message, nextAt: restartAt }
  }

  const missing = volumesOf(wanted).find((volume) => !volumes.has(volume))
  if (missing) return { ...starting, message: `waits for volume ${missing}` }
  return planWait(input) ?? { ...starting, step: { type: 'Start' } }
}

/** Plans for a VM that is running as desired: handles faults, then applies live changes. */
function planRunning(
  input: VmPlanInput,
  wanted: VmSpec,
  observed: ObservedDomain,
  computeHash: string,
): VmPlan {
  const { bootId, firmwareStamp, host, record, now, volumes } = input
  const running: VmPlan = { phase: 'Ready', state: 'Running', message: '' }

  // Record the VM as running if that is missing, or to clear an old shutdown request that it
  // survived.
  const isStartRecorded =
    record.startedAt !== undefined && record.bootId === bootId && !record.ended

  const hasExpiredStopRequest =
    record.asked && now >= record.asked.firstAt + wanted.stopSeconds * 1_000
  if (!isStartRecorded || hasExpiredStopRequest) return { ...running, step: { type: 'NoteStart' } }

  // During a network partition, the majority replaced this node's replica of a disk, and the
  // partition ended before this node self-fenced. Quorum no longer protects the guest's writes to
  // that replica, so the VM is powered off.
  if (observed.disks.some(({ device }) => basename(device) === input.permission?.replaced)) {
    const why = 'powered off, because a replica was replaced while its node was unreachable'
    return { ...pending('Stopping', why), step: { type: 'Abandon', why } }
  }

  const { power } = observed
  if (power.is === 'Paused' && power.by === 'Person') {
    return pending('Running', 'paused outside Keelson')
  }

  if (power.is === 'Paused' && power.by === 'Disk') {
    return planDiskFault(input, wanted, observed)
  }

  // The TPM or UEFI files have changed since they were last saved to the firmware volume.
  if (firmwareStamp !== undefined && firmwareStamp !== record.firmware?.stamp) {
    return { ...running, step: { type: 'SaveFirmware' } }
  }

  if (wanted.keepsDevices) {
    const message = 'its devices differ from the restored spec, which applies at the next start'
    return { ...running, message }
  }

  const layout = resolveDeviceLayout(wanted, input)
  const { needsRestart, waitsFor, ...diskPlan } = planDisks(
    wanted.disks,
    observed.disks,
    volumes,
    layout,
    host,
  )

  const step = diskPlan.step ?? planHotplug(wanted, observed, layout, host)
  if (step) return { ...running, step }
  if (waitsFor !== '') return pending('Running', waitsFor)

  const isUpToDate =
    observed.compute === computeHash && hasDesiredSize(wanted, observed) && !needsRestart

  const remarks = [
    isUpToDate ? '' : 'pending changes take effect at the next start',
    power.is === 'Asleep' ? 'the guest has suspended itself' : '',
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
  const demoted = permission?.secondary
  if (observed.disks.some(({ device }) => basename(device) === demoted)) {
    const why = `powered off, because DRBD demoted volume ${demoted} on the VM's node`
    return { ...pending('Stopping', why), step: { type: 'Abandon', why } }
  }

  const message = describeDiskFault(observed, wanted.disks, host)
  return { ...pending('Running', message), step: { type: 'Resume' } }
}

function pending(state: VmState, message: string): VmPlan {
  return { phase: 'Pending', state, message }
}
