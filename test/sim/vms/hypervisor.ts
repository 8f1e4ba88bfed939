/** The domains and QEMU processes of a simulated node. They outlive its agent. */
import { basename } from 'node:path'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import type { Clock } from '@keelson/shared/runtime'
import type {
  ObservedDomain,
  ObservedVmDisk,
  ShutoffReason,
} from '../../../agent/src/vms/libvirt/index.ts'
import type { Device } from '../devices.ts'
import type { Journal } from '../journal.ts'

/** A persistent libvirt domain. */
export interface Domain {
  readonly name: string
  readonly definition: ObservedDomain
  shutoffReason: ShutoffReason
}

/** A disk that QEMU has open. */
export interface GuestDisk {
  config: ObservedVmDisk
  device: Device
  isWriting: boolean
  /** When a write last completed, in epoch milliseconds. */
  writtenAt: number
  /** Whether the last write found no space. */
  isFull?: boolean
  mirror?: { readonly path: string; readonly device: Device; isReady: boolean } | undefined
}

/** A QEMU process. */
export interface Guest {
  readonly uid: string
  readonly name: string
  readonly pid: number
  /** The definition with which it started. */
  readonly definition: ObservedDomain
  disks: GuestDisk[]
  pausedBy: 'Disk' | 'Person' | 'Libvirt' | undefined
  migration?: AbortController | undefined
  /** It changes its memory so fast that a live migration does not converge. */
  isBusy?: boolean
}

/** The VMs of a node, by UID. */
export interface Hypervisor {
  readonly domains: Map<string, Domain>
  readonly guests: ReadonlyMap<string, Guest>
  /** Subscribers to libvirt's events. */
  readonly listeners: Set<(uid: string) => void>
  emit(uid: string): void
  /** Throws unless the device exists and is writable. */
  requireDevice(path: string): Device
  openDisk(config: ObservedVmDisk): GuestDisk
  /** Starts QEMU, paused if it is the target of a migration. */
  start(uid: string, domain: Domain, pausedBy?: 'Libvirt'): Guest
  setPaused(guest: Guest, pausedBy: Guest['pausedBy']): void
  isAlive(guest: Guest): boolean
  /** Ends QEMU, if it runs. */
  stop(uid: string, reason: ShutoffReason): void
  /** Has each running guest write once to each disk whose last write has completed. */
  write(): void
}

/** What a hypervisor needs of its node and world. */
export interface HypervisorOptions {
  readonly name: string
  readonly clock: Clock
  readonly journal: Journal
  readonly findDevice: (name: string) => Device | undefined
  readonly note: (what: string) => void
}

/** Creates a hypervisor without domains. */
export function createHypervisor(options: HypervisorOptions): Hypervisor {
  const { clock, findDevice, journal, name: node, note } = options
  const domains = new Map<string, Domain>()
  const guests = new Map<string, Guest>()
  const listeners = new Set<(uid: string) => void>()
  let lastPid = 1_000

  const isAlive = (guest: Guest): boolean => guests.get(guest.uid) === guest

  function emit(uid: string): void {
    for (const listener of listeners) listener(uid)
  }

  function requireDevice(path: string): Device {
    const device = findDevice(basename(path))
    if (device?.isWritable()) return device
    throw new KeelsonError('FAILED_PRECONDITION', `cannot open ${path} for writing`)
  }

  function openDisk(config: ObservedVmDisk): GuestDisk {
    const device = requireDevice(config.device)
    device.setOpen(true)

    // A rescue system's own disk is temporary by design.
    if (device.name.includes('-rescue')) journal.deletable.add(device.uid)

    const sizeBytes = device.sizeBytes()
    return { config: { ...config, sizeBytes }, device, isWriting: false, writtenAt: 0 }
  }

  function setPaused(guest: Guest, pausedBy: Guest['pausedBy']): void {
    if (!isAlive(guest) || guest.pausedBy === pausedBy) return

    guest.pausedBy = pausedBy
    note(`guest ${guest.name} on ${node} ${pausedBy ? `is paused (${pausedBy})` : 'resumes'}`)
    emit(guest.uid)
  }

  async function writeOnce(guest: Guest, disk: GuestDisk): Promise<void> {
    disk.isWriting = true

    try {
      await journal.write(disk.device, () => isAlive(guest))
      disk.writtenAt = clock.now()
      disk.isFull = false
    } catch (error) {
      disk.isFull = isCode(error, 'RESOURCE_EXHAUSTED')

      // The disks have the error policy "stop".
      setPaused(guest, guest.pausedBy ?? 'Disk')
    }

    disk.isWriting = false
  }

  return {
    domains,
    guests,
    listeners,
    emit,
    requireDevice,
    openDisk,
    setPaused,
    isAlive,
    start(uid, { definition, name }, pausedBy) {
      if (guests.has(uid)) throw new KeelsonError('FAILED_PRECONDITION', 'domain is already active')

      // A cloud-init seed is a file, not a device.
      const configs = definition.disks.filter(({ device }) => device !== '')
      for (const { device } of configs) requireDevice(device)

      const disks = configs.map(openDisk)
      const guest: Guest = { uid, name, pid: ++lastPid, definition, disks, pausedBy }
      guests.set(uid, guest)
      note(`guest ${name} ${pausedBy ? 'is arriving' : 'starts'} on ${node}`)
      emit(uid)
      return guest
    },
    stop(uid, reason) {
      const guest = guests.get(uid)
      if (!guest) return

      guests.delete(uid)

      for (const { device, mirror } of guest.disks) {
        device.setOpen(false)
        mirror?.device.setOpen(false)
      }

      const domain = domains.get(uid)
      if (domain) domain.shutoffReason = reason

      note(`guest ${guest.name} on ${node} ends (${reason})`)
      emit(uid)
    },
    write() {
      for (const guest of guests.values()) {
        for (const disk of guest.disks) {
          if (!guest.pausedBy && !disk.isWriting) void writeOnce(guest, disk)
        }
      }
    },
  }
}
