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

/** A guest that is starting up does not hear that it is asked. */
const ASK_AGAIN_MS = 10_000
const GONE: VmPlan = { phase: 'Absent', state: 'Stopped', message: '' }

/** Plans the next step for a VM. */
export function planVm(situation: VmPlanInput): VmPlan {
  const { host, maxStopSeconds = Infinity, observed, uid, wanted } = situation
  const isForeign = observed !== undefined && observed.metadata === undefined
  if (wanted === undefined) {
    if (observed === undefined || isForeign) return GONE

    const stopSeconds = Math.min(observed.metadata?.stopSeconds ?? 0, maxStopSeconds)
    if (observed.power.is !== 'Off') return planStop(situation, stopSeconds)
    return { ...pending('Stopping', ''), step: { type: 'Undefine' } }
  }

  if (isForeign) {
    const message =
      'libvirt has a domain with this UUID that Keelson does not manage; it is left alone'

    return { phase: 'Failed', state: 'Failed', message }
  }

  const { metadata, xml } = renderDomain(uid, wanted, resolveDeviceLayout(wanted, situation), host)
  if (
    observed?.metadata?.definition !== metadata.definition ||
    wouldStartOnOtherCopy(observed, wanted)
  ) {
    const state = observed && observed.power.is !== 'Off' ? 'Running' : 'Starting'
    return { ...pending(wanted.isRunning ? state : 'Stopped', ''), step: { type: 'Define', xml } }
  }

  if (observed.power.is === 'Off') {
    return wanted.isRunning ? planStart(situation, wanted, observed) : planRest(situation)
  }

  if (!wanted.isRunning || isOfEarlierStart(situation)) {
    return planStop(situation, wanted.stopSeconds)
  }

  return planRun(situation, wanted, observed, metadata.compute)
}

/** A block copy rewrites the disk in the definition, even if its migration fails afterwards. */
function wouldStartOnOtherCopy({ disks, power }: ObservedDomain, wanted: VmSpec): boolean {
  if (power.is === 'Off' && disks.some(({ hasOverlay }) => hasOverlay)) return true

  const copies = disks.map(({ device }) => basename(device)).filter(isStorageName)
  return power.is === 'Off' && copies.some((name) => !volumesOf(wanted).includes(name))
}

/** Powers off a guest that KVM has stopped, after which its run policy applies. */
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

/** A running guest has the last word. A stopped one may have run on another node since. */
export function resolveDeviceLayout(wanted: VmSpec, { host, observed }: VmPlanInput): VmLayout {
  const known = [wanted.layout, observed?.layout].filter((one) => one !== undefined)
  return assignLayout(
    wanted,
    observed?.power.is === 'Off' ? known : known.reverse(),
    host.machineTypes,
  )
}

/**
 * Thaws a guest whose freeze has no owner. This comes first, because a frozen guest accepts nothing
 * else.
 */
export function planThaw(situation: VmPlanInput): VmPlan | undefined {
  const { isHeld, record, observed } = situation
  const isFrozen = record.isFrozen && !isHeld && observed?.power.is === 'Running'
  // No plan is made during a snapshot's pause, so this one was left behind.
  if (!record.isPaused && (!isFrozen || isStopDue(situation))) return undefined
  return {
    phase: 'Ready',
    state: 'Running',
    message: '',
    step: { type: record.isPaused ? 'Unpause' : 'Thaw' },
  }
}

/** A hung guest agent fails every thaw. A shutdown must still begin, and end at its deadline. */
function isStopDue(situation: VmPlanInput): boolean {
  const { record, order, wanted } = situation
  if (order || (wanted?.isRunning && !isOfEarlierStart(situation))) return false
  return !record.asked || planVm(situation).step?.type === 'SwitchOff'
}

/** Whether a start has been requested since the recorded one. */
function isOfEarlierStart({ bootId, record, wanted }: VmPlanInput): boolean {
  const isNoted = record.startedAt !== undefined && record.bootId === bootId
  return isNoted && (wanted?.starts ?? 0) > (record.starts ?? 0)
}

/** It is on and should not be. */
function planStop({ record, now, permission, observed }: VmPlanInput, stopSeconds: number): VmPlan {
  const { asked } = record
  const plan = pending('Stopping', 'asked to shut down')

  // It could not write what it has.
  const isDemoted =
    observed?.power.is === 'Paused' && observed.power.by === 'Disk' && permission?.secondary
  if (permission?.peerVerdict === 'Refused' || isDemoted) {
    return { ...plan, message: '', step: { type: 'SwitchOff' } }
  }

  if (asked === undefined) return { ...plan, step: { type: 'AskToStop' } }

  const endsAt = asked.firstAt + stopSeconds * 1_000
  if (now >= endsAt) {
    const message = `did not shut down within ${stopSeconds} s: switched off`
    return { ...plan, message, step: { type: 'SwitchOff' } }
  }

  const againAt = asked.lastAt + ASK_AGAIN_MS
  if (now >= againAt) return { ...plan, step: { type: 'AskToStop' } }
  return { ...plan, nextAt: Math.min(endsAt, againAt) }
}

/** It is off, as it should be. */
function planRest({ record }: VmPlanInput): VmPlan {
  const plan: VmPlan = { phase: 'Ready', state: 'Stopped', message: '' }
  return Object.keys(record).length > 0 ? { ...plan, step: { type: 'Forget' } } : plan
}

/** It is off and should run. */
function planStart(situation: VmPlanInput, wanted: VmSpec, observed: ObservedDomain): VmPlan {
  const { bootId, record, now, volumes } = situation
  const starting = pending('Starting', '')

  // A VM that stopped with its node or on request did not stop on its own.
  const isOwnEnd = record.bootId === bootId && !record.asked && !isOfEarlierStart(situation)
  if (isOwnEnd && record.startedAt !== undefined && observed.power.is === 'Off') {
    const { ended } = record
    if (ended === undefined) return { ...starting, step: createExitRecord(observed.power.why) }

    const stay = statusWithoutRestart(wanted.restarts, ended)
    if (stay) return stay

    const againAt = ended.at + restartBackoffMs(record.ends ?? 1)
    const times = (record.ends ?? 1) > 1 ? `, ${record.ends} times in a row` : ''
    const seconds = restartBackoffMs(record.ends ?? 1) / 1_000
    const message = `${ended.why}${times}: starts again after a pause of ${seconds} s`
    if (now < againAt) return { ...starting, message, nextAt: againAt }
  }

  const missing = volumesOf(wanted).find((volume) => !volumes.has(volume))
  if (missing) return { ...starting, message: `waits for volume ${missing}` }
  return planWait(situation) ?? { ...starting, step: { type: 'Start' } }
}

/** It is on, as it should be. */
function planRun(
  situation: VmPlanInput,
  wanted: VmSpec,
  observed: ObservedDomain,
  compute: string,
): VmPlan {
  const { bootId, firmwareStamp, host, record, now, volumes } = situation
  const running: VmPlan = { phase: 'Ready', state: 'Running', message: '' }
  const isNoted = record.startedAt !== undefined && record.bootId === bootId && !record.ended
  const wasAsked = record.asked && now >= record.asked.firstAt + wanted.stopSeconds * 1_000
  if (!isNoted || wasAsked) return { ...running, step: { type: 'NoteStart' } }

  // The node was outvoted, and returned before it self-fenced. Quorum no longer protects the guest.
  if (observed.disks.some(({ device }) => basename(device) === situation.permission?.replaced)) {
    const why = 'powered off, because a replica was replaced while its node was unreachable'
    return { ...pending('Stopping', why), step: { type: 'Abandon', why } }
  }

  const { power } = observed
  if (power.is === 'Paused' && power.by === 'Person') {
    return pending('Running', 'paused outside Keelson')
  }

  if (power.is === 'Paused' && power.by === 'Disk') {
    return planDiskFault(situation, wanted, observed)
  }

  if (firmwareStamp !== undefined && firmwareStamp !== record.firmware?.stamp) {
    return { ...running, step: { type: 'SaveFirmware' } }
  }

  if (wanted.keepsDevices) {
    const message = 'its devices differ from the restored spec, which applies at the next start'
    return { ...running, message }
  }

  const layout = resolveDeviceLayout(wanted, situation)
  const { isForStart, waitsFor, ...disks } = planDisks(
    wanted.disks,
    observed.disks,
    volumes,
    layout,
    host,
  )

  const step = disks.step ?? planHotplug(wanted, observed, layout, host)
  if (step) return { ...running, step }
  if (waitsFor !== '') return pending('Running', waitsFor)

  const remarks = [
    observed.compute === compute && hasDesiredSize(wanted, observed) && !isForStart
      ? ''
      : 'pending changes take effect at the next start',
    power.is === 'Asleep' ? 'the guest has suspended itself' : '',
    host.virtualization === 'kvm' ? '' : 'emulated, which is slow: its node offers no KVM',
  ]

  return { ...running, message: remarks.filter((remark) => remark !== '').join('; ') }
}

/** A guest that is paused by an I/O error resumes as soon as its disk works again. */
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
