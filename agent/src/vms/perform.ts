/** Performs a VM's planned steps. It makes no decisions, and is safe to repeat. */

import { basename } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { InterfaceSpec } from '@keelson/shared/node-items'
import { type Clock, sleep } from '@keelson/shared/runtime'
import { describeDiskFault, diskFaultOf } from './disks.ts'
import { LONG_RUN_MS } from './exits.ts'
import type { FirmwareStateStore } from './firmware-state.ts'
import type { DomainPowerState, Libvirt } from './libvirt/index.ts'
import type { OutgoingMigrations } from './migration/index.ts'
import { wasOomKilled } from './oom.ts'
import type { DomainAction, VmPlanInput } from './plan-context.ts'
import type { VmSwitchPorts } from './ports.ts'
import type { VmRecordStore, VmRunRecord } from './records.ts'
import type { VmSystem } from './system.ts'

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
const RESUME_CHECK_MS = 500
/** The guest agent lacks the command or is set to refuse it, so no retry can succeed. */
const THAW_UNSUPPORTED = /guest-fsfreeze-thaw has (been disabled|not been found)/

/**
 * Performs one planned step for a VM, given the input that it was planned from. Throws if it fails.
 * `wanted` is the VM's spec, `observed` its libvirt domain, and `record` its history on this node.
 *
 * "NoteStart" and "NoteEnd" only record a start or an exit, and "Forget" deletes the record.
 * "Abandon" powers the VM off as failed. "Depart" and "TakeOver" are the source's and the target's
 * step in a live migration.
 */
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
  {
    clock,
    departures: outgoingMigrations,
    firmware,
    libvirt,
    records,
    plugs: switchPorts,
    runner,
    system,
  }: PerformOptions,
  signal: AbortSignal,
): Promise<void> {
  const writeRecord = (next: VmRunRecord) => records.write(uid, next)

  /**
   * Replaces the VM's record with that of a running VM. Only the exit count, an unfinished disk
   * copy and, if the VM was already running ("NoteStart"), its file system freeze are carried over.
   */
  const recordStart = async (startedAt: number, starts = wanted?.starts ?? 0) => {
    const pid = await system.findProcess(uid)
    const frozen = step.type === 'NoteStart' && record.isFrozen && { isFrozen: true }
    return writeRecord({
      bootId,
      startedAt,
      starts,
      ends: record.ends ?? 0,
      ...(pid && { pid }),
      ...(record.diskCopy && { diskCopy: record.diskCopy }),
      ...frozen,
    })
  }

  /**
   * Saves unsaved TPM and UEFI changes to the VM's firmware volume. Skipped after a node reboot, a
   * migration or a loss of quorum: the VM may have run elsewhere and saved newer state since.
   */
  const saveFirmware = async () => {
    const { stamp, volume } = record.firmware ?? {}
    const ranHereLast =
      record.bootId === bootId && !record.leaving && permission?.peerVerdict !== 'Refused'
    if (!volume || !ranHereLast || stamp === (await firmware.stampOf(uid))) return

    const disk = { volume, isReadOnly: false }
    if ((await system.whyDiskUnusable(disk)) === undefined) await firmware.save(uid, volume)
  }

  // The seed must not outlive the VM's run, because cloud-init data can contain passwords.
  const removeCloudInitSeed = () => system.removeSeed(uid)
  const isOnOpenVswitch = ({ bridge }: InterfaceSpec) => !host.kernelBridges.has(bridge)

  /**
   * Starts or powers off the VM. An error is ignored if the VM is in the `expected` state anyway,
   * because libvirt refuses a repeated command.
   */
  const changePower = (command: 'start' | 'destroy', expected: DomainPowerState['is']) =>
    libvirt.call(signal, command, uid).catch(async (error) => {
      const domain = await libvirt.inspect(uid, signal)
      if (domain?.power.is !== expected) throw error
    })

  const now = clock.now()

  switch (step.type) {
    case 'Define':
      // Without a domain, local firmware files are left from an earlier run. The VM may have been
      // rolled back since, so the state on its firmware volume must take precedence.
      if (!observed && wanted?.firmwareVolume) await firmware.markStale(uid)
      return libvirt.callWithXml(signal, step.xml, ['define'])
    case 'Undefine': {
      // Without a firmware volume, the local UEFI variables are the only copy, so they stay until
      // the VM itself is deleted. "--nvram" removes them.
      const nvram = observed?.metadata?.keepsNvram && !isDeleted ? '--keep-nvram' : '--nvram'
      const flags = ['--managed-save', '--snapshots-metadata', '--checkpoints-metadata', nvram]

      await saveFirmware()
      await switchPorts.unplug(observed?.links ?? [], signal)
      await libvirt.call(signal, 'undefine', uid, ...flags)
      await removeCloudInitSeed()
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

      const interfaces = (wanted?.interfaces ?? []).filter(isOnOpenVswitch)
      await switchPorts.plug(interfaces, signal)
      await changePower('start', 'Running')
      await recordStart(clock.now())
      return switchPorts.setUp(interfaces, signal)
    }
    case 'AskToStop':
      // Recorded first, so that the VM is powered off at its deadline even if the request fails.
      await writeRecord({
        ...record,
        asked: { firstAt: record.asked?.firstAt ?? now, lastAt: now },
      })

      return wanted?.stopSeconds === 0
        ? changePower('destroy', 'Off')
        : libvirt.requestShutdown(uid, signal)
    case 'SwitchOff':
      return changePower('destroy', 'Off')
    case 'Abandon':
      await writeRecord({ ...record, ended: { at: now, why: step.why, isFailure: true } })
      return changePower('destroy', 'Off')
    case 'Unpause':
      if (observed?.power.is === 'Paused') await libvirt.call(signal, 'resume', uid)
      return writeRecord({ ...record, isPaused: false })
    case 'Thaw':
      await libvirt.call(signal, 'domfsthaw', uid).catch((error) => {
        // A restarted guest has no guest agent at first, and nothing frozen.
        const isWorthRetrying = observed?.hasAgent && !THAW_UNSUPPORTED.test(error.message)
        if (isWorthRetrying) throw error
      })

      return writeRecord({ ...record, isFrozen: false })
    case 'SaveFirmware': {
      const volume = wanted!.firmwareVolume!
      await firmware.save(uid, volume)
      return writeRecord({ ...record, firmware: { volume, stamp: firmwareStamp } })
    }
    case 'Forget': {
      await saveFirmware()

      // libvirt leaves the UEFI variables on the source of a migration.
      const hasMigratedAway = !observed && !wanted && record.leaving
      if (hasMigratedAway && record.firmware) await firmware.remove(uid)

      await switchPorts.unplug(observed?.links ?? record.links ?? [], signal)
      await removeCloudInitSeed()
      return records.remove(uid)
    }
    case 'NoteStart': {
      // Keep the recorded start time, unless the node has rebooted or the VM has exited since.
      const isSameRun = record.bootId === bootId && record.ended === undefined
      const hasStartTime = isSameRun && record.startedAt !== undefined
      return hasStartTime ? recordStart(record.startedAt, record.starts ?? 0) : recordStart(now)
    }
    case 'NoteEnd': {
      const { isFailure } = step
      const ranLong = now - (record.startedAt ?? now) > LONG_RUN_MS
      const consecutiveExits = ranLong ? 1 : (record.ends ?? 0) + 1

      const isOomKilled = isFailure && record.pid && (await wasOomKilled(record.pid, runner))
      const why = isOomKilled ? 'out of memory: killed by the kernel' : step.why
      return writeRecord({ ...record, ends: consecutiveExits, ended: { at: now, why, isFailure } })
    }
    case 'Depart':
      return outgoingMigrations.begin(uid, step.peer, step.id)
    case 'TakeOver':
      return libvirt.call(signal, 'resume', uid)
    case 'Resume': {
      await libvirt.call(signal, 'resume', uid)

      // A guest whose disk still fails is paused again almost at once.
      await sleep(clock, RESUME_CHECK_MS, signal)

      const domain = await libvirt.inspect(uid, signal)
      if (domain?.power.is !== 'Paused') return

      const fault = diskFaultOf(domain, wanted?.disks ?? [], host)
      throw new KeelsonError('UNAVAILABLE', describeDiskFault(fault, /* isResumed */ false))
    }
    case 'Plug':
      await system.removeStaleNode(uid, step.device)
      return libvirt.callWithXml(signal, step.xml, ['attach-device', uid], ['--live'])
    case 'AddMemory':
      return libvirt.callWithXml(signal, step.xml, ['attach-device', uid], ['--live'])
    case 'Unplug': {
      await libvirt.callWithXml(signal, step.xml, ['detach-device', uid], ['--live'])

      // libvirt reports success even if a booting guest has missed the unplug request.
      const domain = await libvirt.inspect(uid, signal)
      if (!domain?.disks.some(({ device }) => device === step.device)) return

      const message = `the guest has not released ${basename(step.device)} yet`
      throw new KeelsonError('UNAVAILABLE', message)
    }
    case 'Resize':
      return libvirt.call(signal, 'blockresize', uid, step.target, `${step.sizeBytes}B`)
    case 'Throttle': {
      // To libvirt, 0 means no limit.
      const { bytesPerSecond = 0, iops = 0 } = step.limits ?? {}
      const limits = [`--total-iops-sec=${iops}`, `--total-bytes-sec=${bytesPerSecond}`]
      return libvirt.call(signal, 'blkdeviotune', uid, step.target, ...limits, '--live')
    }
    case 'AddProcessors':
      return libvirt.call(signal, 'setvcpus', uid, String(step.vcpus), '--live')
    case 'PlugCard':
      await switchPorts.plug([step.card].filter(isOnOpenVswitch), signal)
      await libvirt.callWithXml(signal, step.xml, ['attach-device', uid], ['--live'])
      return switchPorts.setUp([step.card].filter(isOnOpenVswitch), signal)
    case 'UnplugCard': {
      const { link: tapDevice, macAddress, type } = step.card

      // Remove the switch port first, so that network access ends even if the guest keeps the NIC.
      const hasOpenVswitchPort = type === 'ethernet'
      if (hasOpenVswitchPort) await switchPorts.unplug([tapDevice], signal)

      await libvirt.callWithXml(signal, step.xml, ['detach-device', uid], ['--live'])

      const domain = await libvirt.inspect(uid, signal)
      if (!domain?.nics.some((card) => card.macAddress === macAddress)) return
      throw new KeelsonError(
        'UNAVAILABLE',
        `the guest has not released interface ${macAddress} yet`,
      )
    }
  }
}
