/** Performs a VM's planned steps. It makes no decisions, and is safe to repeat. */

import { basename } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { InterfaceSpec } from '@keelson/shared/node-items'
import { type Clock, sleep } from '@keelson/shared/runtime'
import { describeDiskFault } from './disks.ts'
import { LONG_RUN_MS } from './exits.ts'
import type { FirmwareStateStore } from './firmware-state.ts'
import type { DomainPowerState, Libvirt } from './libvirt/index.ts'
import type { OutgoingMigrations } from './migration/index.ts'
import { wasOomKilled } from './oom.ts'
import type { DomainAction, VmPlanInput } from './plan-context.ts'
import type { VmSwitchPorts } from './ports.ts'
import type { VmRecordStore, VmRunRecord } from './records.ts'
import type { VmSystem } from './system.ts'

/** What steps are carried out with. */
export interface PerformOptions {
  readonly libvirt: Libvirt
  readonly records: VmRecordStore
  readonly clock: Clock
  readonly plugs: VmSwitchPorts
  readonly departures: OutgoingMigrations
  readonly firmware: FirmwareStateStore
  readonly runner: CommandRunner
  readonly system: VmSystem
  /** Root of the host's file system; "/" except in tests. */
  readonly sysroot: string
}

/** A guest that still cannot write is paused again within this time. */
const RESUME_MS = 500
/** The guest agent lacks the command or is set to refuse it, so no retry can succeed. */
const NO_THAW = /guest-fsfreeze-thaw has (been disabled|not been found)/

/** Carries out a step of the plan for `situation`. Raises what is against it. */
export async function performStep(
  step: DomainAction,
  {
    bootId,
    firmwareStamp = '',
    host,
    isDeleted,
    record,
    permission,
    observed,
    uid,
    wanted,
  }: VmPlanInput,
  { clock, departures, firmware, libvirt, records, plugs, runner, system }: PerformOptions,
  signal: AbortSignal,
): Promise<void> {
  const note = (next: VmRunRecord) => records.write(uid, next)

  const noteStart = async (startedAt: number, starts = wanted?.starts ?? 0) => {
    const pid = await system.findProcess(uid)
    const frozen = step.type === 'NoteStart' && record.isFrozen && { isFrozen: true }
    return note({
      bootId,
      startedAt,
      starts,
      ends: record.ends ?? 0,
      ...(pid && { pid }),
      ...(record.diskCopy && { diskCopy: record.diskCopy }),
      ...frozen,
    })
  }

  /** What a guest has written to its TPM last, unless it may have gone on elsewhere since. */
  const saveFirmware = async () => {
    const { stamp, volume } = record.firmware ?? {}
    const isOwn =
      record.bootId === bootId && !record.leaving && permission?.peerVerdict !== 'Refused'
    if (!volume || !isOwn || stamp === (await firmware.stampOf(uid))) return

    const disk = { volume, isReadOnly: false }
    if ((await system.whyDiskUnusable(disk)) === undefined) await firmware.save(uid, volume)
  }

  // Users write passwords into cloud-init data.
  const removeSeed = () => system.removeSeed(uid)
  const isOurs = ({ bridge }: InterfaceSpec) => !host.kernelBridges.has(bridge)

  /** What counts is the state: libvirt also refuses what it has just done. */
  const power = (command: 'start' | 'destroy', result: DomainPowerState['is']) =>
    libvirt.call(signal, command, uid).catch(async (error) => {
      const after = await libvirt.look(uid, signal)
      if (after?.power.is !== result) throw error
    })

  const now = clock.now()

  switch (step.type) {
    case 'Define':
      // Files without a domain are from an earlier run, and the VM may have been rolled back since.
      if (!observed && wanted?.firmwareVolume) await firmware.markStale(uid)
      return libvirt.give(signal, step.xml, ['define'])
    case 'Undefine': {
      const nvram = observed?.metadata?.keepsNvram && !isDeleted ? '--keep-nvram' : '--nvram'
      const extras = ['--managed-save', '--snapshots-metadata', '--checkpoints-metadata', nvram]
      await saveFirmware()
      await plugs.unplug(observed?.links ?? [], signal)
      await libvirt.call(signal, 'undefine', uid, ...extras)
      await removeSeed()
      return records.remove(uid)
    }
    case 'Start': {
      for (const disk of wanted?.disks ?? []) {
        const why = await system.whyDiskUnusable(disk)
        const message = `waits for volume ${disk.volume}, which cannot be used: ${why}`
        if (why !== undefined) throw new KeelsonError('UNAVAILABLE', message)
      }

      await system.createConsoleDirectory()

      if (wanted?.firmwareVolume) {
        await firmware.restore(uid, wanted.firmwareVolume, wanted.firmware)
      }

      const interfaces = (wanted?.interfaces ?? []).filter(isOurs)
      await plugs.plug(interfaces, signal)
      await power('start', 'Running')
      await noteStart(clock.now())
      return plugs.setUp(interfaces, signal)
    }
    case 'AskToStop':
      // Written first: a guest that cannot even be asked is switched off in time all the same.
      await note({ ...record, asked: { firstAt: record.asked?.firstAt ?? now, lastAt: now } })
      return wanted?.stopSeconds === 0 ? power('destroy', 'Off') : libvirt.askToStop(uid, signal)
    case 'SwitchOff':
      return power('destroy', 'Off')
    case 'Abandon':
      await note({ ...record, ended: { at: now, why: step.why, isFailure: true } })
      return power('destroy', 'Off')
    case 'Unpause':
      if (observed?.power.is === 'Paused') await libvirt.call(signal, 'resume', uid)
      return note({ ...record, isPaused: false })
    case 'Thaw':
      await libvirt.call(signal, 'domfsthaw', uid).catch((error) => {
        // A restarted guest has no guest agent at first, and nothing frozen.
        if (observed?.hasAgent && !NO_THAW.test(error.message)) throw error
      })

      return note({ ...record, isFrozen: false })
    case 'SaveFirmware': {
      const volume = wanted!.firmwareVolume!
      await firmware.save(uid, volume)
      return note({ ...record, firmware: { volume, stamp: firmwareStamp } })
    }
    case 'Forget':
      await saveFirmware()
      // libvirt leaves the UEFI variables on the source of a migration.
      if (!observed && !wanted && record.leaving && record.firmware) await firmware.remove(uid)

      await plugs.unplug(observed?.links ?? record.links ?? [], signal)
      await removeSeed()
      return records.remove(uid)
    case 'NoteStart': {
      const isSame = record.bootId === bootId && record.ended === undefined
      const isKnown = isSame && record.startedAt !== undefined
      return isKnown ? noteStart(record.startedAt, record.starts ?? 0) : noteStart(now)
    }
    case 'NoteEnd': {
      const { isFailure } = step
      const ranLong = now - (record.startedAt ?? now) > LONG_RUN_MS
      const ends = ranLong ? 1 : (record.ends ?? 0) + 1
      const isKilled = isFailure && record.pid && (await wasOomKilled(record.pid, runner))
      const why = isKilled ? 'out of memory: killed by the kernel' : step.why
      return note({ ...record, ends, ended: { at: now, why, isFailure } })
    }
    case 'Depart':
      return departures.begin(uid, step.peer, step.id)
    case 'TakeOver':
      return libvirt.call(signal, 'resume', uid)
    case 'Resume': {
      await libvirt.call(signal, 'resume', uid)
      await sleep(clock, RESUME_MS, signal)
      const after = await libvirt.look(uid, signal)
      if (after?.power.is !== 'Paused') return
      throw new KeelsonError('UNAVAILABLE', describeDiskFault(after, wanted?.disks ?? [], host))
    }
    case 'Plug':
      await system.removeStaleNode(uid, step.device)
      return libvirt.give(signal, step.xml, ['attach-device', uid], ['--live'])
    case 'AddMemory':
      return libvirt.give(signal, step.xml, ['attach-device', uid], ['--live'])
    case 'Unplug': {
      await libvirt.give(signal, step.xml, ['detach-device', uid], ['--live'])

      // libvirt calls it done although a guest that is starting up has not heard of it.
      const after = await libvirt.look(uid, signal)
      if (!after?.disks.some(({ device }) => device === step.device)) return

      const message = `the guest has not released ${basename(step.device)} yet`
      throw new KeelsonError('UNAVAILABLE', message)
    }
    case 'Resize':
      return libvirt.call(signal, 'blockresize', uid, step.target, `${step.sizeBytes}B`)
    case 'Throttle': {
      const { bytesPerSecond = 0, iops = 0 } = step.limits ?? {}
      const limits = [`--total-iops-sec=${iops}`, `--total-bytes-sec=${bytesPerSecond}`]
      return libvirt.call(signal, 'blkdeviotune', uid, step.target, ...limits, '--live')
    }
    case 'AddProcessors':
      return libvirt.call(signal, 'setvcpus', uid, String(step.vcpus), '--live')
    case 'PlugCard':
      await plugs.plug([step.card].filter(isOurs), signal)
      await libvirt.give(signal, step.xml, ['attach-device', uid], ['--live'])
      return plugs.setUp([step.card].filter(isOurs), signal)
    case 'UnplugCard': {
      const { link, macAddress, type } = step.card
      // First: what is not to reach a network any more does not, whatever the guest does.
      if (type === 'ethernet') await plugs.unplug([link], signal)

      await libvirt.give(signal, step.xml, ['detach-device', uid], ['--live'])

      const after = await libvirt.look(uid, signal)
      if (!after?.cards.some((card) => card.macAddress === macAddress)) return
      throw new KeelsonError(
        'UNAVAILABLE',
        `the guest has not released interface ${macAddress} yet`,
      )
    }
  }
}
