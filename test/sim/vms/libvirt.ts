/** The libvirt client of a simulated agent: virsh commands that act on a simulated hypervisor. */

import { KeelsonError } from '@keelson/shared/errors'
import { type Clock, type Rng, sleep } from '@keelson/shared/runtime'
import { parseDomain } from '../../../agent/src/vms/libvirt/domain-state.ts'
import type {
  DomainPowerState,
  Libvirt,
  ObservedDomain,
} from '../../../agent/src/vms/libvirt/index.ts'
import { copyBlocks } from '../devices.ts'
import type { Journal } from '../journal.ts'
import type { Guest, GuestDisk, Hypervisor } from './hypervisor.ts'

/** What a client needs. */
export interface LibvirtOptions {
  readonly hypervisor: Hypervisor
  readonly clock: Clock
  readonly rng: Rng
  readonly journal: Journal
  /** Delays a call, and throws once the agent is dead. */
  readonly delay: () => Promise<void>
  readonly migrate: (guest: Guest, socket: string) => Promise<void>
  readonly report: (problem: string) => void
}

/** After this long, the real client kills virsh. */
const TIMEOUT_MS = 60_000
const MAX_SHUTDOWN_MS = 8_000
const MAX_COPY_MS = 5_000

/** Creates the client for one run of an agent. */
export function createLibvirt(options: LibvirtOptions): Libvirt {
  const { clock, delay, hypervisor, rng } = options
  const { domains, guests, listeners } = hypervisor

  async function run(args: readonly string[], xml = ''): Promise<void> {
    await delay()
    await withTimeout(clock, runCommand(options, args, xml))
    await delay()
  }

  return {
    virtualization: async () => 'kvm',
    machineTypes: async () => ['pc-q35-9.2'],
    async states() {
      const uids = [...domains.keys(), ...guests.keys()]
      return new Map(uids.map((uid) => [uid, powerOf(hypervisor, uid)]))
    },
    async inspect(uid) {
      await delay()
      return observe(hypervisor, uid)
    },
    addresses: async () => new Map(),
    async requestShutdown(uid) {
      await delay()
      const guest = guests.get(uid)

      clock.after(rng.next() * MAX_SHUTDOWN_MS, () => {
        if (!guest || !hypervisor.isAlive(guest) || guest.pausedBy) return

        // A guest cannot unmount a disk that hangs.
        if (guest.disks.every(({ device }) => device.acceptsWrites())) {
          hypervisor.stop(uid, 'ShutDown')
        }
      })
    },
    call: (_signal, ...args) => run(args),
    callWithXml: (_signal, xml, command) => run(command, xml),
    // Only CPU features and progress are queried, and neither is simulated.
    query: async () => '<domain/>',
    async migrate(uid, socket) {
      await delay()
      await options.migrate(requireGuest(hypervisor, uid), socket)
    },
    migrationProgress: async (uid) => guests.get(uid)?.migration && { doneBytes: 1, totalBytes: 2 },
    async abortMigration(uid) {
      await delay()
      guests.get(uid)?.migration?.abort()
    },
    async watchEvents(onEvent) {
      const ended = Promise.withResolvers<KeelsonError>()
      listeners.add(onEvent)

      return {
        ended: ended.promise,
        stop() {
          listeners.delete(onEvent)
          ended.resolve(new KeelsonError('CANCELLED', 'stopped'))
        },
      }
    },
    close: () => undefined,
  }
}

async function runCommand(
  options: LibvirtOptions,
  [command, uid = '', target = '', argument = '']: readonly string[],
  xml: string,
): Promise<void> {
  const { clock, hypervisor } = options
  const { domains } = hypervisor

  if (command === 'define') return define(hypervisor, xml)
  if (command === 'undefine') return void domains.delete(uid)

  if (command === 'start') {
    const domain = domains.get(uid)
    if (!domain) throw new KeelsonError('NOT_FOUND', 'failed to get domain')
    return void hypervisor.start(uid, domain)
  }

  const guest = requireGuest(hypervisor, uid)
  const disk = guest.disks.find(({ config }) => config.target === target)!

  switch (command) {
    case 'destroy':
      return hypervisor.stop(uid, 'Destroyed')
    case 'suspend':
      hypervisor.setPaused(guest, 'Person')
      while (guest.disks.some(({ isWriting }) => isWriting)) await sleep(clock, 100)
      return
    case 'resume':
      if (guest.migration) throw new KeelsonError('UNAVAILABLE', 'cannot acquire state change lock')
      return hypervisor.setPaused(guest, undefined)
    case 'attach-device':
      guest.disks.push(...parseDevices(xml).disks.map(hypervisor.openDisk))
      return
    case 'detach-device':
      return unplug(guest, parseDevices(xml).disks[0]!.device)
    case 'blockresize':
      disk.config = { ...disk.config, sizeBytes: Number.parseInt(argument, 10) }
      return
    case 'blockcopy':
      return startMirror(options, guest, disk, argument)
    case 'blockjob':
      return controlMirror(disk, argument)
    default:
      return options.report(`unexpected: virsh ${command} is not simulated`)
  }
}

function define({ domains }: Hypervisor, xml: string): void {
  const [, uid = '', name = ''] = /<uuid>(.*?)<\/uuid><title>(.*?)</.exec(xml)!
  // libvirt numbers the controllers, and converts memory sizes to KiB.
  const stored = xml
    .replaceAll('<controller ', "<controller index='0' ")
    .replace(/unit='b'>(\d+)/g, (_, bytes) => `unit='KiB'>${bytes / 1_024}`)

  const definition = parseDomain(new Map(), stored, stored, '')
  const shutoffReason = domains.get(uid)?.shutoffReason ?? 'Unknown'
  domains.set(uid, { name, definition, shutoffReason })
}

function parseDevices(xml: string): ObservedDomain {
  return parseDomain(new Map(), `<domain><devices>${xml}</devices></domain>`, '<domain/>', '')
}

function unplug(guest: Guest, path: string): void {
  const disk = guest.disks.find(({ config }) => config.device === path)
  disk?.device.setOpen(false)
  guest.disks = guest.disks.filter((one) => one !== disk)
}

function startMirror(options: LibvirtOptions, guest: Guest, disk: GuestDisk, path: string): void {
  const { clock, hypervisor, journal, rng } = options
  const mirror = { path, device: hypervisor.requireDevice(path), isReady: false }
  mirror.device.setOpen(true)
  disk.mirror = mirror
  journal.recordCopy(disk.device, mirror.device)

  clock.after(rng.next() * MAX_COPY_MS, async () => {
    if (disk.mirror !== mirror || !hypervisor.isAlive(guest)) return

    try {
      await copyBlocks(disk.device, mirror.device)
      mirror.isReady = true
    } catch {
      if (disk.mirror === mirror) await controlMirror(disk, '--abort')
    }

    hypervisor.emit(guest.uid)
  })
}

async function controlMirror(disk: GuestDisk, option: string): Promise<void> {
  const { mirror } = disk
  if (!mirror) throw new KeelsonError('FAILED_PRECONDITION', 'the disk has no active block job')

  if (option === '--abort') {
    mirror.device.setOpen(false)
    disk.mirror = undefined
  } else if (option === '--pivot') {
    await copyBlocks(disk.device, mirror.device)
    if (disk.mirror !== mirror) throw new KeelsonError('ABORTED', 'the block job has ended')

    disk.device.setOpen(false)
    disk.device = mirror.device
    disk.config = { ...disk.config, device: mirror.path }
    disk.mirror = undefined
  }
}

function requireGuest({ guests }: Hypervisor, uid: string): Guest {
  const guest = guests.get(uid)
  if (guest) return guest
  throw new KeelsonError('FAILED_PRECONDITION', 'domain is not running')
}

function powerOf({ domains, guests }: Hypervisor, uid: string): DomainPowerState {
  const guest = guests.get(uid)
  if (!guest) return { is: 'Off', why: domains.get(uid)?.shutoffReason ?? 'Unknown' }
  return guest.pausedBy ? { is: 'Paused', by: guest.pausedBy } : { is: 'Running' }
}

/** The domain as `virsh dumpxml` and `domstats` describe it. */
export function observe(hypervisor: Hypervisor, uid: string): ObservedDomain | undefined {
  const defined = hypervisor.domains.get(uid)?.definition
  const guest = hypervisor.guests.get(uid)
  const power = powerOf(hypervisor, uid)
  if (!guest) return defined && { ...defined, power }

  return {
    ...guest.definition,
    power,
    faults: new Map(
      guest.disks.filter(({ isFull }) => isFull).map(({ config }) => [config.target, 'no space']),
    ),
    metadata: (defined ?? guest.definition).metadata,
    disks: guest.disks.map(({ config, mirror }) => ({
      ...config,
      mirror: mirror && (mirror.isReady ? 'Ready' : 'Copying'),
    })),
  }
}

function withTimeout(clock: Clock, command: Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = clock.after(TIMEOUT_MS, () =>
      reject(new KeelsonError('DEADLINE_EXCEEDED', 'virsh timed out')),
    )

    command.then(resolve, reject).finally(() => timer.cancel())
  })
}
