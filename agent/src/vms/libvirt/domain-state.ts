/** Parses virsh output into the observed state of a VM. */
import type { VmBinding, VmDiskSpec, VmLayout } from '@keelson/shared/node-items'
import { readBinding, readDiskDevice, readLayout } from './domain-hardware.ts'
import type { DomainDisk, DomainMetadata } from './domain-xml.ts'
import { attributeAt, findAll, parseRoot, textAt, type XmlElement } from './xml.ts'

/** A domain's state and its reason. */
export type DomainPowerState =
  | { readonly is: 'Running' }
  /** The guest has suspended itself. */
  | { readonly is: 'Asleep' }
  /** "Kvm" is an internal error, from which the guest cannot resume. */
  | { readonly is: 'Paused'; readonly by: 'Disk' | 'Person' | 'Libvirt' | 'Kvm' }
  | { readonly is: 'Off'; readonly why: ShutoffReason }

/** Why a domain stopped; "Unknown" after a libvirtd restart. */
export type ShutoffReason = 'Unknown' | 'ShutDown' | 'Destroyed' | 'Crashed' | 'Failed' | 'Moved'

/** A disk, with its size while the VM runs. */
export interface ObservedVmDisk extends DomainDisk {
  /** libvirt's bus name, such as "virtio". */
  readonly bus: string
  /** As the guest sees it. */
  readonly sizeBytes: number | undefined
  /** Absent for the default. */
  readonly sectorSizeBytes?: number | undefined
  readonly limits?: VmDiskSpec['limits']
  /** The state of its block copy or commit job, if it has one. */
  readonly mirror?: 'Copying' | 'Ready' | undefined
  /** A storage migration has put a temporary file on top of the device. */
  readonly hasOverlay?: true | undefined
}

/** A network interface of a domain. */
export interface ObservedVmNic {
  /** libvirt's interface type: "bridge" on a Linux bridge, "ethernet" on Open vSwitch. */
  readonly type: string
  readonly macAddress: string
  /** Empty if the agent that defined the interface set no alias. */
  readonly alias: string
  /** The name of the tap device. */
  readonly link: string
}

/** A VM's current CPUs and memory, and their hotplug limits. */
export interface ObservedVmSize {
  readonly vcpus: number
  readonly maxVcpus: number
  readonly memoryBytes: number
  /** Equals `memoryBytes` if no more memory can be hotplugged. */
  readonly maxMemoryBytes: number
}

/** A VM as libvirt reports it. */
export interface ObservedDomain {
  readonly power: DomainPowerState
  /** From the definition used at the next start; undefined for unmanaged VMs. */
  readonly metadata: DomainMetadata | undefined
  /** The `compute` hash of the live domain, or of the definition while the VM is off. */
  readonly compute: string | undefined
  /** The disks of the live domain, or of the definition while the VM is off. */
  readonly disks: readonly ObservedVmDisk[]
  /** The NICs of the live domain, or of the definition while the VM is off. */
  readonly nics: readonly ObservedVmNic[]
  readonly size: ObservedVmSize
  readonly layout: VmLayout
  /** Absent while the VM is off. */
  readonly binding?: VmBinding | undefined
  /** QEMU's VNC socket; absent if the VM is off or has no display. */
  readonly displaySocket?: string | undefined
  /** The I/O errors that paused the VM, by disk target. */
  readonly faults: ReadonlyMap<string, string>
  /** The VM's tap devices on Open vSwitch. */
  readonly links: readonly string[]
  /** The QEMU guest agent is connected. */
  readonly hasAgent: boolean
  /** The VM runs without KVM. */
  readonly isEmulated: boolean
}

/** Values of libvirt's virDomainState. The tables below map the reason codes of two states. */
const STATE = { paused: 3, off: 5, crashed: 6, asleep: 7 }
const SHUTOFF_REASONS: Readonly<Record<number, ShutoffReason>> = {
  1: 'ShutDown',
  2: 'Destroyed',
  3: 'Crashed',
  4: 'Moved',
  5: 'Destroyed',
  6: 'Failed',
}

const PAUSED_BY: Readonly<Record<number, 'Disk' | 'Person'>> = { 1: 'Person', 5: 'Disk' }

/**
 * Parses the output of `domstats --raw` into each domain's values, by domain name. The output has
 * one section per domain: the line "Domain: 'NAME'", followed by "key=value" lines.
 */
export function readStats(text: string): ReadonlyMap<string, ReadonlyMap<string, string>> {
  const [, ...sections] = text.split(/^Domain: /m)
  return new Map(
    sections.map((section) => {
      const [name = '', ...lines] = section.split('\n')
      const pairs = lines.map((line) => line.trim().split(/=(.*)/, 2) as [string, string])
      return [name.replace(/^'(.*)'$/, '$1'), new Map(pairs)]
    }),
  )
}

/**
 * Converts the numeric state and reason from `virsh domstats` to a power state, such as `{ is:
 * 'Paused', by: 'Disk' }`. A pause for an unlisted reason is attributed to libvirt itself.
 */
export function parsePowerState(stats: ReadonlyMap<string, string>): DomainPowerState {
  const state = Number(stats.get('state.state'))
  const reason = Number(stats.get('state.reason'))

  if (state === STATE.off) return { is: 'Off', why: SHUTOFF_REASONS[reason] ?? 'Unknown' }
  if (state === STATE.asleep) return { is: 'Asleep' }

  if (state === STATE.paused || state === STATE.crashed) {
    return { is: 'Paused', by: PAUSED_BY[reason] ?? 'Libvirt' }
  }

  return { is: 'Running' }
}

/**
 * Parses a domain's statistics, its live and persistent XML, which can differ, and the output of
 * `domblkerror`.
 */
export function parseDomain(
  stats: ReadonlyMap<string, string>,
  liveXml: string,
  definedXml: string,
  errors: string,
): ObservedDomain {
  const live = parseRoot(liveXml)
  const defined = parseRoot(definedXml)

  const sizeByTarget = readDiskSizes(stats)
  const disks = findAll(live, 'devices/disk').map((disk) => readDisk(disk, sizeByTarget))

  // `domblkerror` prints one line per failed disk, such as "vda: no space".
  const faults = new Map(errors.split('\n').map((line) => line.split(': ', 2) as [string, string]))

  const nics = readNics(live)

  // NICs on Open vSwitch have the libvirt type "ethernet". Their tap devices become `links`. Both
  // documents count, because a NIC that is being added or removed may be in only one of them.
  const openVswitchNics = [...nics, ...readNics(defined)].filter(({ type }) => type === 'ethernet')
  return {
    power: parsePowerState(stats),
    metadata: readMetadata(defined),
    // The hash of the settings that only a restart can change, as the live domain has them.
    compute: readMetadata(live)?.compute,
    disks,
    faults,
    nics,
    size: sizeOf(live),
    layout: readLayout(live),
    binding: parsePowerState(stats).is === 'Off' ? undefined : readBinding(live),
    displaySocket: attributeAt(live, 'devices/graphics/listen', 'socket') || undefined,
    links: [...new Set(openVswitchNics.map(({ link }) => link))],
    isEmulated: live.attributes.type === 'qemu',
    hasAgent: findAll(live, 'devices/channel/target').some(
      ({ attributes }) =>
        attributes.name === 'org.qemu.guest_agent.0' && attributes.state === 'connected',
    ),
  }
}

/** The known disk sizes in a domain's statistics, in bytes, by target name such as "vda". */
function readDiskSizes(
  stats: ReadonlyMap<string, string>,
): ReadonlyMap<string | undefined, number> {
  const sizes = new Map<string | undefined, number>()
  for (let index = 0; stats.has(`block.${index}.name`); index++) {
    const capacity = Number(stats.get(`block.${index}.capacity`))
    if (capacity > 0) sizes.set(stats.get(`block.${index}.name`), capacity)
  }

  return sizes
}

/** Parses a <disk> element of a domain. Settings that the element lacks are undefined. */
function readDisk(
  disk: XmlElement,
  sizeByTarget: ReadonlyMap<string | undefined, number>,
): ObservedVmDisk {
  const target = attributeAt(disk, 'target', 'dev')
  const iops = Number(textAt(disk, 'iotune/total_iops_sec'))
  const bytesPerSecond = Number(textAt(disk, 'iotune/total_bytes_sec'))
  const hasLimits = iops + bytesPerSecond > 0

  return {
    device: readDiskDevice(disk),
    target,
    bus: attributeAt(disk, 'target', 'bus'),
    sizeBytes: sizeByTarget.get(target),
    sectorSizeBytes: Number(attributeAt(disk, 'blockio', 'logical_block_size')) || undefined,
    limits: hasLimits ? { iops, bytesPerSecond } : undefined,
    mirror: mirrorOf(disk),
    // Volumes are raw, so qcow2 can only be the temporary overlay of a storage migration.
    hasOverlay: attributeAt(disk, 'driver', 'type') === 'qcow2' || undefined,
  }
}

/** The state of a disk's block copy or commit job; undefined if it has no such job. */
function mirrorOf(disk: XmlElement): ObservedVmDisk['mirror'] {
  if (attributeAt(disk, 'mirror', 'job') === '') return undefined
  return attributeAt(disk, 'mirror', 'ready') === 'yes' ? 'Ready' : 'Copying'
}

/** Parses a domain's <interface> elements. `link` is the name of the NIC's tap device. */
function readNics(domain: XmlElement): readonly ObservedVmNic[] {
  return findAll(domain, 'devices/interface').map((nic) => {
    const alias = attributeAt(nic, 'alias', 'name')
    return {
      type: nic.attributes.type ?? '',
      macAddress: attributeAt(nic, 'mac', 'address'),
      // Aliases without this prefix are generated by libvirt.
      alias: alias.startsWith('ua-') ? alias : '',
      link: attributeAt(nic, 'target', 'dev'),
    }
  })
}

/**
 * Reads a domain's current vCPUs and memory, and their hotplug limits. libvirt prints memory in
 * KiB, whatever unit the definition used.
 */
function sizeOf(domain: XmlElement): ObservedVmSize {
  const maxVcpus = Number(textAt(domain, 'vcpu'))
  const memoryBytes = 1_024 * Number(textAt(domain, 'memory'))
  const dimms = findAll(domain, 'devices/memory').filter(
    ({ attributes }) => attributes.model === 'dimm',
  )

  const hasFreeSlot = Number(attributeAt(domain, 'maxMemory', 'slots')) > dimms.length
  return {
    vcpus: Number(attributeAt(domain, 'vcpu', 'current')) || maxVcpus,
    maxVcpus,
    memoryBytes,
    maxMemoryBytes: hasFreeSlot ? 1_024 * Number(textAt(domain, 'maxMemory')) : memoryBytes,
  }
}

/** Reads Keelson's metadata element from a domain; undefined if Keelson did not define it. */
function readMetadata(domain: XmlElement): DomainMetadata | undefined {
  const [metadata] = findAll(domain, 'metadata/keelson:machine')
  if (metadata === undefined) return undefined

  const {
    definition: definitionHash = '',
    compute: computeHash = '',
    'stop-seconds': stopSeconds = '0',
  } = metadata.attributes

  const keepsNvram = metadata.attributes.nvram === 'keep'
  return {
    definition: definitionHash,
    compute: computeHash,
    stopSeconds: Number(stopSeconds),
    ...(keepsNvram && { keepsNvram }),
  }
}

/** Whether guests run on KVM or are emulated, from the output of `domcapabilities`. */
export function readVirtualization(xml: string): 'kvm' | 'qemu' {
  return textAt(parseRoot(xml), 'domain') === 'kvm' ? 'kvm' : 'qemu'
}

/** The Q35 machine types in the output of `capabilities`, with the default first. */
export function readMachineTypes(xml: string): readonly string[] {
  const machineTypes = findAll(parseRoot(xml), 'guest/arch')
    .filter(({ attributes }) => attributes.name === 'x86_64')
    .flatMap((arch) => findAll(arch, 'machine'))

  const defaultType = machineTypes.find(({ text }) => text === 'q35')?.attributes.canonical ?? 'q35'
  const q35Types = machineTypes.map(({ text }) => text).filter((name) => name.startsWith('pc-q35-'))
  return [...new Set([defaultType, ...q35Types])]
}

/** Addresses by MAC address, from the output of `guestinfo --interface`. */
export function readAddresses(text: string): ReadonlyMap<string, readonly string[]> {
  const fields = new Map(
    text.split('\n').map((line) => line.split(/\s*: (.*)/, 2) as [string, string]),
  )

  // Interfaces and their addresses are numbered from 0, as in "if.1.addr.0.addr : 10.0.0.5".
  const addressesByMac = new Map<string, string[]>()
  for (let nic = 0; fields.has(`if.${nic}.name`); nic++) {
    const addresses: string[] = []
    for (let index = 0; fields.has(`if.${nic}.addr.${index}.addr`); index++) {
      addresses.push(fields.get(`if.${nic}.addr.${index}.addr`)!)
    }

    addressesByMac.set(fields.get(`if.${nic}.hwaddr`)?.toLowerCase() ?? '', addresses)
  }

  return addressesByMac
}
